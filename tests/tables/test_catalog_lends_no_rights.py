"""No location, commit, registration or purge gives a caller data that it could not reach before."""

import uuid

import pytest

from harness.catalog import SCHEMA, catalog_uri, failure, pyiceberg_catalog, set_property, table_path
from harness.identities import allow, deny, document, error_code, make_account, root
from harness.table_rights import VEND, catalog_arn, catalog_user, prefix_of, prefix_rights, table_rights, vended
from harness.tables import rows

FORBIDDEN = (403, "ForbiddenException")
TABLES = "namespaces/db/tables"


def create(user, name, location, staged=False):
    request = {"name": name, "schema": SCHEMA, "location": f"s3://{user.warehouse}/{location}", "stage-create": staged}
    return user.send("POST", TABLES, request, headers=VEND)


def update(*updates, requirements=()):
    return {"requirements": requirements, "updates": updates}


def completion(metadata):
    """The commit that completes a staged creation."""
    return update({"action": "assign-uuid", "uuid": metadata["table-uuid"]},
                  {"action": "add-schema", "schema": SCHEMA}, {"action": "set-current-schema", "schema-id": -1},
                  {"action": "add-spec", "spec": {"fields": []}}, {"action": "set-default-spec", "spec-id": -1},
                  {"action": "add-sort-order", "sort-order": {"order-id": 0, "fields": []}},
                  {"action": "set-default-sort-order", "sort-order-id": -1},
                  {"action": "set-location", "location": metadata["location"]},
                  requirements=[{"type": "assert-create"}])


def move(warehouse, location):
    return update({"action": "set-location", "location": f"s3://{warehouse}/{location}"})


def as_user(server, table, user):
    """The PyIceberg table with the user's catalog rights. It writes files with the root's key."""
    return pyiceberg_catalog(server, user.warehouse, {
        "credential": f"{user.user.access_key}:{user.user.secret_key}",
        "oauth2-server-uri": f"{catalog_uri(server)}/v1/oauth/tokens",
        "header.X-Iceberg-Access-Delegation": "none",
        "s3.access-key-id": server.access_key,
        "s3.secret-access-key": server.secret_key,
    }).load_table(table.name())


def data_file(table):
    return next(iter(table.scan().plan_files())).file.file_path


@pytest.fixture
def user(server, warehouse):
    """Has all rights to tables named m…, and all S3 rights below home/."""
    return catalog_user(server, warehouse, table_rights(warehouse, "m*") + prefix_rights(warehouse, "home/"))


@pytest.fixture
def catalog(server, warehouse):
    """With the root key, whose S3 rights are not narrowed by vended credentials."""
    return pyiceberg_catalog(server.administrator, warehouse)


@pytest.fixture
def secret(catalog):
    table = catalog.create_table("db.secret", schema=rows(1).schema)
    table.append(rows(3))
    return table


@pytest.mark.parametrize("staged", [False, True])
def test_a_chosen_location_needs_s3_rights_or_must_be_new(user, rest, warehouse, s3, staged):
    used, nested = f"db/mine-{uuid.uuid4()}", f"mine-{uuid.uuid4()}"
    s3.put_object(Bucket=warehouse, Key=f"{used}/a", Body=b"secret")
    rest.create_namespace("db", nested)
    for location in ("", "hr", "db", "db/mine", used, f"db/{nested}", f"hr/mine-{uuid.uuid4()}", "homes",
                     f"db/other-{uuid.uuid4()}", f"{used}/mine-{uuid.uuid4()}"):
        assert failure(create(user, "mine", location, staged)) == FORBIDDEN, location
    assert create(user, "mine", "home/a", staged).status_code == 200
    assert create(user, "my2", f"db/my2-{uuid.uuid4().hex}", staged).status_code == 200  # As Trino chooses.


def test_s3_rights_must_cover_the_whole_location(server, warehouse):
    inner = f"arn:aws:s3:::{warehouse}/home/a/payroll/*"
    listing = allow("s3:ListBucket")
    for statements in (
        [*prefix_rights(warehouse, "home/"), deny("s3:GetObject", inner)],
        [{"Effect": "Allow", "Action": "s3:*", "NotResource": inner}],
        [listing, allow("s3:*", [f"arn:aws:s3:::{warehouse}/home/a/{end}" for end in ("", "*.json", "?")])],
        prefix_rights(warehouse, "home/", ["s3:GetObject", "s3:PutObject"]),
        prefix_rights(warehouse, "home/", ["s3:PutObject", "s3:DeleteObject"]),
    ):
        user = catalog_user(server, warehouse, table_rights(warehouse) + statements)
        assert failure(create(user, "t", "home/a")) == FORBIDDEN, statements


def test_no_table_is_staged_within_another(user, rest, warehouse):
    """The other table's location is empty, as its metadata files are elsewhere."""
    location = f"db/mine-{uuid.uuid4()}"
    rest.create_table("other", location=f"s3://{warehouse}/{location}",
                      properties={"write.metadata.path": f"s3://{warehouse}/elsewhere"})
    assert failure(create(user, "mine", location, staged=True)) == FORBIDDEN


def test_a_staged_commit_cannot_adopt_the_files_of_a_dropped_table(user, rest):
    dropped = rest.create_table("mine")["metadata"]
    rest.ok("DELETE", table_path("mine"))
    assert failure(user.send("POST", table_path("mine"), completion(dropped))) == FORBIDDEN
    asked = {"staged": dropped["table-uuid"], "location": dropped["location"]}
    for route in ("/credentials", ""):
        assert "session-token" not in user.send("GET", table_path("mine") + route, params=asked, headers=VEND).text


def test_a_staged_location_serves_one_name_once(server, user, rest):
    made = user.ok("POST", TABLES, {"name": "mine", "schema": SCHEMA, "stage-create": True}, headers=VEND)
    staged = made["metadata"]
    assert failure(create(user, "mine", prefix_of(staged), staged=True)) == FORBIDDEN
    assert failure(user.send("POST", table_path("my2"), completion(staged))) == FORBIDDEN
    user.ok("POST", table_path("mine"), completion(staged))
    rest.ok("POST", "tables/rename", {"source": {"namespace": ["db"], "name": "mine"},
                                      "destination": {"namespace": ["db"], "name": "secret"}})
    rest.ok("DELETE", table_path("secret"))
    refresh = f"{catalog_uri(server)}/{made['config']['client.refresh-credentials-endpoint']}"
    assert failure(user.session.get(refresh)) == FORBIDDEN
    assert failure(user.send("POST", table_path("mine"), completion(staged))) == FORBIDDEN


def test_a_failed_staged_commit_can_be_retried_until_it_succeeds(server, user, rest, warehouse):
    made = user.ok("POST", TABLES, {"name": "mine", "schema": SCHEMA, "stage-create": True}, headers=VEND)
    commit = completion(made["metadata"])
    commit["updates"] += tuple(set_property("write.metadata.path", f"s3://{warehouse}/hr")["updates"])
    refresh = f"{catalog_uri(server)}/{made['config']['client.refresh-credentials-endpoint']}"
    for _ in range(2):
        assert "needs s3:PutObject" in user.send("POST", table_path("mine"), commit).text
    assert user.session.get(refresh).status_code == 200
    root(server).iam.put_user_policy(UserName=user.user.name, PolicyName="more",
                                     PolicyDocument=document(*prefix_rights(warehouse, "hr/")))
    user.ok("POST", table_path("mine"), commit)
    rest.ok("DELETE", table_path("mine"))
    assert failure(user.send("POST", table_path("mine"), commit)) == FORBIDDEN
    assert failure(user.session.get(refresh)) == FORBIDDEN


@pytest.fixture
def writer(server, warehouse, s3):
    """Another account. It may use the catalog and write objects, which it then owns, but not read those of others."""
    other = make_account(server)
    s3.put_bucket_ownership_controls(Bucket=warehouse,
                                     OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})
    to_other, arn = {"Principal": {"AWS": other.arn}}, f"arn:aws:s3:::{warehouse}"
    s3.put_bucket_policy(Bucket=warehouse, Policy=document(
        allow(["s3:PutObject", "s3:DeleteObject", "s3:ListBucket"], [arn, f"{arn}/*"], **to_other),
        allow("s3tables:*", [catalog_arn(warehouse), catalog_arn(warehouse, "*")], **to_other)))
    return other


def test_a_folder_marker_gives_no_rights_to_the_folder(server, warehouse, s3, writer):
    s3.put_object(Bucket=warehouse, Key="hr/salaries", Body=b"secret")
    user = catalog_user(server, warehouse, allow("*"), writer)
    user.create_table("usual")
    writer.s3.put_object(Bucket=warehouse, Key="hr/")
    assert failure(create(user, "mine", "hr")) == FORBIDDEN
    s3.put_object(Bucket=warehouse, Key="hr/", ACL="public-read")
    assert failure(create(user, "mine", "hr")) == FORBIDDEN


def test_a_location_does_not_reach_objects_of_other_owners(server, user, warehouse, s3, writer):
    for key in ("home/a/", "home/a/theirs"):
        writer.s3.put_object(Bucket=warehouse, Key=key)
    s3.put_object(Bucket=warehouse, Key="home/a/ours")
    created = create(user, "mine", "home/a")
    assert created.status_code == 200, created.text
    reader = vended(server, created.json()).s3
    assert error_code(reader.get_object, Bucket=warehouse, Key="home/a/ours") is None
    assert error_code(reader.get_object, Bucket=warehouse, Key="home/a/theirs") == "AccessDenied"
    statistics = {"snapshot-id": 1, "statistics-path": f"s3://{warehouse}/home/a/theirs", "file-size-in-bytes": 1}
    change = update({"action": "set-partition-statistics", "partition-statistics": statistics})
    assert failure(user.send("POST", table_path("mine"), change)) == FORBIDDEN


def test_a_table_moves_only_where_its_reader_has_rights(server, user, warehouse):
    user.create_table("mine")
    assert failure(user.send("POST", table_path("mine"), move(warehouse, "hr"))) == FORBIDDEN
    blind = catalog_user(server, warehouse, [*table_rights(warehouse), *prefix_rights(warehouse, "home/"),
                                             deny("s3tables:GetTableData")])
    assert failure(blind.send("POST", table_path("mine"), move(warehouse, "home/a"))) == FORBIDDEN
    assert prefix_of(user.ok("POST", table_path("mine"), move(warehouse, "home/a"))["metadata"]) == "home/a/"


def test_metadata_files_go_only_where_the_caller_may_write(user, warehouse, s3):
    user.create_table("mine")
    outside = set_property("write.metadata.path", f"s3://{warehouse}/hr")
    assert failure(user.send("POST", table_path("mine"), outside)) == FORBIDDEN
    assert s3.list_objects_v2(Bucket=warehouse, Prefix="hr")["KeyCount"] == 0
    user.ok("POST", table_path("mine"), set_property("write.metadata.path", f"s3://{warehouse}/home"))


def test_a_namespace_location_needs_s3_rights(server, warehouse):
    user = catalog_user(server, warehouse, [allow("s3tables:*", catalog_arn(warehouse, "*")),
                                            *prefix_rights(warehouse, "home/")])
    properties = {"location": f"s3://{warehouse}/hr"}
    assert failure(user.send("POST", "namespaces", {"namespace": ["n"], "properties": properties})) == FORBIDDEN
    assert failure(user.send("POST", "namespaces/db/properties", {"updates": properties})) == FORBIDDEN
    user.create_namespace("n", location=f"s3://{warehouse}/n")
    user.ok("POST", "namespaces/db/properties", {"updates": {"location": f"s3://{warehouse}/home"}})
    assert prefix_of(user.create_table("t")["metadata"]).startswith("home/t-")


def test_a_commit_names_only_files_that_the_caller_can_read(server, user, warehouse, catalog, secret, s3):
    table = catalog.create_table("db.mine", schema=rows(1).schema)
    mine, stolen = as_user(server, table, user), data_file(secret)
    with pytest.raises(Exception, match="needs s3:GetObject"):
        mine.add_files([stolen])
    snapshot = {"snapshot-id": 1, "timestamp-ms": table.metadata.last_updated_ms, "sequence-number": 1,
                "summary": {"operation": "append"}, "manifest-list": secret.current_snapshot().manifest_list}
    statistics = {"snapshot-id": 1, "statistics-path": stolen, "file-size-in-bytes": 1}
    for change in ({"action": "add-snapshot", "snapshot": snapshot},
                   {"action": "set-partition-statistics", "partition-statistics": statistics}):
        assert failure(user.send("POST", table_path("mine"), update(change))) == FORBIDDEN, change
    assert catalog.load_table("db.mine").snapshots() == []

    denied = prefix_of({"location": table.location()}) + "denied.parquet"
    for key in ("home/a.parquet", denied):
        s3.copy_object(Bucket=warehouse, Key=key, CopySource=stolen.removeprefix("s3://"))
    mine.add_files([f"s3://{warehouse}/home/a.parquet"])
    limited = catalog_user(server, warehouse, [*table_rights(warehouse), deny("s3:Get*", "arn:aws:s3:::*/denied*")])
    with pytest.raises(Exception, match="needs s3:GetObject"):
        as_user(server, table, limited).add_files([f"s3://{warehouse}/{denied}"])


def test_a_registration_needs_the_location_and_each_file(server, user, warehouse, catalog, secret, s3):
    def register(caller, table):
        request = {"name": "mine", "metadata-location": table.metadata_location}
        return caller.send("POST", "namespaces/db/register", request)

    thief, honest = (catalog.create_table(f"db.{name}", schema=rows(1).schema, location=f"s3://{warehouse}/home/{name}")
                     for name in ("thief", "honest"))
    thief.add_files([data_file(secret)])
    honest.append(rows(2))
    for table in (secret, thief, honest):
        catalog.drop_table(table.name())
    reader = catalog_user(server, warehouse, [*table_rights(warehouse), allow(["s3:Get*", "s3:List*"])])
    for caller, table in ((user, secret), (user, thief), (reader, secret)):
        assert failure(register(caller, table)) == FORBIDDEN, table.name()

    s3.put_object(Bucket=warehouse, Key="home/honest/_delta_log/0.json")
    assert register(user, honest).status_code == 200
    assert len(catalog.load_table("db.mine").scan().to_arrow()) == 2
    with pytest.raises(Exception, match="AccessDenied"):  # The guard stays on, whatever else the location holds.
        s3.delete_object(Bucket=warehouse, Key=data_file(honest).split("/", 3)[3])


def test_a_purge_needs_the_right_to_delete_every_file(server, warehouse, rest):
    prefix = prefix_of(rest.create_table("t")["metadata"])
    for statements in ([deny("s3tables:PutTableData")],
                       [deny("s3:DeleteObject", f"arn:aws:s3:::{warehouse}/{prefix}data/kept/*")]):
        user = catalog_user(server, warehouse, table_rights(warehouse) + statements)
        assert failure(user.send("DELETE", table_path("t"), params={"purgeRequested": "true"})) == FORBIDDEN
    user.ok("DELETE", table_path("t"))
