"""The catalog on the drives of release 0.1.0."""

import shutil
import subprocess

from harness.catalog import Rest, failure
from upgrade.contents import BUCKET, FOLDER, server_at
from upgrade.test_feature_level import raise_level


def test_the_catalog_starts_to_work_when_the_level_is_raised(request, tmp_path):
    subprocess.run(["tar", "-xJf", FOLDER / "0.1.0.tar.xz"], cwd=tmp_path, check=True)
    server = server_at(tmp_path)
    request.addfinalizer(lambda: shutil.rmtree(tmp_path, ignore_errors=True))
    request.addfinalizer(server.kill)
    rest = Rest(server.start(), BUCKET)
    for response in (
        rest.session.get(f"{rest.base}/config?warehouse={BUCKET}"),
        rest.send("POST", "namespaces", {"namespace": ["db"]}),
    ):
        assert failure(response) == (503, "ServiceUnavailableException")
        assert "firn raise-level" in response.text
    assert raise_level(server).returncode == 0
    rest.create_namespace("db")
    assert rest.create_table("t")["metadata"]["format-version"] == 2
