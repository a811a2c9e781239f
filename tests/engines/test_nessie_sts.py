"""Nessie gets credentials from Firn's STS and vends them to engines that have no keys of their own."""

import pytest
from pyiceberg.catalog.rest import RestCatalog

from engines.catalog_servers import NessieServer
from harness import identities
from harness.identities import allow, error_code
from harness.tables import rows

pytestmark = pytest.mark.engines


class VendingNessie(NessieServer):
    def __init__(self, folder, user, bucket, role_arn):
        super().__init__(folder, user.server, bucket)
        self.user, self.role_arn = user, role_arn

    def java_arguments(self):
        s3 = "nessie.catalog.service.s3.default-options"
        settings = {"firn.s3.name": self.user.access_key, "firn.s3.secret": self.user.secret_key,
                    f"{s3}.client-iam.enabled": "true", f"{s3}.client-iam.assume-role": self.role_arn,
                    f"{s3}.sts-endpoint": self.storage.endpoint}
        kept = [word for word in super().java_arguments() if not word.startswith("-Dfirn.s3.")]
        return [*(f"-D{name}={value}" for name, value in settings.items()), *kept]


@pytest.fixture(params=["role", "placeholder"])
def nessie(request, server, bucket, tmp_path):
    rights = allow("s3:*", [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"])
    user = identities.make_user(server, rights)
    role_arn = "arn:aws:iam::123456789012:role/x"
    if request.param == "role":
        role_arn = identities.make_role(server, rights, identities.trust(user.arn))
    nessie = VendingNessie(tmp_path, user, bucket, role_arn)
    try:
        nessie.start()
        yield nessie
    finally:
        nessie.kill()


def test_pyiceberg_and_trino_work_with_vended_credentials_alone(nessie, trino_server):
    name = nessie.catalog.name
    catalog = RestCatalog(name, uri=nessie.catalog.uri, warehouse=nessie.catalog.warehouse)
    catalog.create_namespace("db")
    table, other = (catalog.create_table(f"db.{each}", rows(1).schema) for each in ("t", "other"))
    table.append(rows(10))

    properties = {key: value for key, value in nessie.catalog.trino_properties().items() if "s3.aws-" not in key}
    trino_server.add_catalog(name, "iceberg", properties | {"iceberg.rest-catalog.vended-credentials-enabled": "true"})
    trino_server.query(f"insert into {name}.db.t select id + 10, day, region, amount, note from {name}.db.t")
    assert trino_server.query(f"select count(*), max(id) from {name}.db.t") == [(20, 19)]
    assert sorted(catalog.load_table("db.t").scan().to_arrow()["id"].to_pylist()) == list(range(20))

    keys = (table.io.properties[f"s3.{key}"] for key in ("access-key-id", "secret-access-key", "session-token"))
    vended = identities.Identity(nessie.storage, *keys)
    for target, code in [(table, None), (other, "AccessDenied")]:
        key = target.location().split("/", 3)[3] + "/data/probe"
        assert error_code(vended.s3.put_object, Bucket=nessie.bucket, Key=key, Body=b"") == code
