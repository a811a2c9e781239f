"""The REST API, request by request."""

import gzip
import json
import uuid

import pytest

from harness.catalog import SCHEMA, Rest, append_commit, failure, set_property, table_path

VIEW_VERSION = {
    "version-id": 1,
    "schema-id": 0,
    "timestamp-ms": 1,
    "summary": {},
    "default-namespace": ["db"],
    "representations": [{"type": "sql", "sql": "select 1", "dialect": "spark"}],
}


def keys(s3, bucket):
    return [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def identifier(name):
    return {"namespace": ["db"], "name": name}


def test_every_listed_endpoint_is_served_and_no_other(rest):
    config = rest.session.get(f"{rest.base}/config", params={"warehouse": f"s3://{rest.warehouse}/"}).json()
    assert config["overrides"] == {"prefix": rest.warehouse}
    assert len(config["endpoints"]) == 32
    for endpoint in config["endpoints"]:
        method, path = endpoint.split()
        url = rest.base + path.removeprefix("/v1").format(prefix=rest.warehouse, namespace="n", table="t", view="v",
                                                          **{"plan-id": "p"})
        assert rest.session.request(method, url).status_code in (200, 400, 404), endpoint
    assert failure(rest.send("POST", table_path("t") + "/unregister", {})) == (501, "UnsupportedOperationException")
    assert rest.send("PUT", "namespaces").status_code == 405


def test_a_warehouse_must_be_a_bucket(rest):
    assert failure(rest.session.get(f"{rest.base}/config?warehouse=no-such-bucket")) == (
        404,
        "NoSuchWarehouseException",
    )
    assert rest.session.get(f"{rest.base}/config").status_code == 400


def test_namespaces_nest(rest):
    rest.create_namespace("a", "b/c.d", "é", owner="me")
    assert rest.ok("GET", "namespaces")["namespaces"] == [["a"], ["db"]]
    assert rest.ok("GET", "namespaces", params={"parent": "a\x1fb/c.d"})["namespaces"] == [["a", "b/c.d", "é"]]
    path = "namespaces/a%1Fb%2Fc.d%1F%C3%A9"
    changed = rest.ok("POST", f"{path}/properties", {"updates": {"x": "1"}, "removals": ["owner", "other"]})
    assert changed == {"updated": ["x"], "removed": ["owner"], "missing": ["other"]}
    location = f"s3://{rest.warehouse}/a/b_c_d.f696bf622bf50e7c/__.4a99557e4033c353"
    assert rest.ok("GET", path)["properties"] == {"x": "1", "location": location}
    assert rest.send("POST", f"{path}/properties", {"updates": {"x": "1"}, "removals": ["x"]}).status_code == 422
    assert failure(rest.send("DELETE", "namespaces/a")) == (409, "NamespaceNotEmptyException")
    rest.ok("DELETE", path)
    assert failure(rest.send("GET", path)) == (404, "NoSuchNamespaceException")


def test_a_namespace_reports_the_location_of_its_tables(rest):
    """Trino cannot create a table in a namespace that has no location."""
    default, chosen = (f"s3://{rest.warehouse}/{folder}" for folder in ("db", "chosen"))
    assert rest.ok("GET", "namespaces/db")["properties"] == {"location": default}
    assert rest.create_table("a")["metadata"]["location"].startswith(f"{default}/a-")
    rest.ok("POST", "namespaces/db/properties", {"updates": {"location": chosen}})
    assert rest.ok("GET", "namespaces/db")["properties"] == {"location": chosen}
    assert rest.create_table("b")["metadata"]["location"].startswith(f"{chosen}/b-")


def test_listings_page_only_when_asked(rest):
    names = [f"t{i}" for i in range(5)]
    for name in names:
        rest.create_table(name)
    pages, token = [], ""
    while token is not None:
        page = rest.ok("GET", "namespaces/db/tables", params={"pageToken": token, "pageSize": 2})
        pages.append([entry["name"] for entry in page["identifiers"]])
        token = page["next-page-token"]
    assert pages == [names[:2], names[2:4], names[4:]]
    assert len(rest.ok("GET", "namespaces/db/tables", params={"pageSize": 2})["identifiers"]) == 5
    assert rest.send("GET", "namespaces/db/tables", params={"pageToken": "?"}).status_code == 400


def test_an_unchanged_table_is_not_sent_again(rest):
    rest.create_table("t")
    rest.append("t", 1)
    tag = rest.append("t", 2).headers["ETag"]
    assert rest.send("GET", table_path("t"), headers={"If-None-Match": tag}).status_code == 304
    reduced = rest.send("GET", table_path("t"), params={"snapshots": "refs"}, headers={"If-None-Match": tag})
    assert [snapshot["snapshot-id"] for snapshot in reduced.json()["metadata"]["snapshots"]] == [2]
    rest.append("t", 3)
    assert rest.send("GET", table_path("t"), headers={"If-None-Match": tag}).status_code == 200


def test_a_transaction_changes_all_tables_or_none(rest, s3):
    stale = append_commit(rest.create_table("b")["metadata"], 7) | {"identifier": identifier("b")}
    first = set_property("x") | {"identifier": identifier("a")}
    rest.create_table("a")
    rest.append("b", 1)
    before = keys(s3, rest.warehouse)
    assert failure(rest.send("POST", "transactions/commit", {"table-changes": [first, stale]})) == (
        409,
        "CommitFailedException",
    )
    assert "x" not in rest.metadata("a")["properties"]
    assert keys(s3, rest.warehouse) == before

    fresh = append_commit(rest.metadata("b"), 7) | {"identifier": identifier("b")}
    rest.ok("POST", "transactions/commit", {"table-changes": [first, fresh]})
    assert (rest.metadata("a")["properties"]["x"], rest.metadata("b")["current-snapshot-id"]) == ("1", 7)
    assert rest.send("POST", "transactions/commit", {"table-changes": [first, first]}).status_code == 400


def test_expiry_does_not_drop_a_tag_made_meanwhile(rest):
    rest.create_table("t")
    rest.append("t", 1)
    rest.append("t", 2)
    tag = {"action": "set-snapshot-ref", "ref-name": "keep", "type": "tag", "snapshot-id": 1}
    rest.ok("POST", table_path("t"), {"requirements": [], "updates": [tag]})
    expiry = {"requirements": [], "updates": [{"action": "remove-snapshots", "snapshot-ids": [1]}]}
    assert failure(rest.send("POST", table_path("t"), expiry)) == (409, "CommitFailedException")
    assert rest.metadata("t")["refs"]["keep"]["snapshot-id"] == 1


def test_locations_stay_in_the_warehouse_and_apart(rest, s3):
    rest.create_table("t", location=f"s3://{rest.warehouse}/a/b")
    before = keys(s3, rest.warehouse)
    for location in ("a", "a/b/", "a/b/c", "x/../a/b"):
        request = {"name": "u", "schema": SCHEMA, "location": f"s3a://{rest.warehouse}/{location}"}
        assert rest.send("POST", "namespaces/db/tables", request).status_code == 400, location
    for request in ({"location": "s3://other/u"}, {"properties": {"write.metadata.path": "s3://other/u"}}):
        assert rest.send("POST", "namespaces/db/tables", {"name": "u", "schema": SCHEMA} | request).status_code == 400
    assert keys(s3, rest.warehouse) == before
    rest.create_table("u", location=f"s3://{rest.warehouse}/a/bb")


def test_old_metadata_files_are_deleted_on_request(rest, s3):
    rest.create_table(
        "t",
        properties={"write.metadata.delete-after-commit.enabled": "true", "write.metadata.previous-versions-max": "2"},
    )
    for snapshot_id in range(1, 6):
        rest.append("t", snapshot_id)
    assert [key.rpartition("/")[2][:5] for key in keys(s3, rest.warehouse)] == ["00003", "00004", "00005"]


def test_early_format_1_is_registered_from_gzip(rest, s3):
    document = {
        "format-version": 1,
        "location": f"s3://{rest.warehouse}/old",
        "last-updated-ms": 1,
        "last-column-id": 1,
        "schema": SCHEMA,
        "partition-spec": [],
        "vendor": {"kept": True},
    }
    s3.put_object(
        Bucket=rest.warehouse, Key="old/metadata/v3.gz.metadata.json", Body=gzip.compress(json.dumps(document).encode())
    )
    request = {"name": "t", "metadata-location": f"s3://{rest.warehouse}/old/metadata/v3.gz.metadata.json"}
    assert uuid.UUID(rest.ok("POST", "namespaces/db/register", request)["metadata"]["table-uuid"])
    assert rest.ok("POST", table_path("t"), set_property("x"))["metadata"]["vendor"] == {"kept": True}
    assert failure(rest.send("POST", "namespaces/db/register", request)) == (409, "AlreadyExistsException")
    assert "x" not in rest.ok("POST", "namespaces/db/register", request | {"overwrite": True})["metadata"]["properties"]


def test_metadata_files_are_compressed_on_request(rest, s3):
    rest.create_table("t", properties={"write.metadata.compression-codec": "gzip"})
    location = rest.ok("POST", table_path("t"), set_property("x"))["metadata-location"]
    assert location.endswith(".gz.metadata.json")
    body = s3.get_object(Bucket=rest.warehouse, Key=location.split("/", 3)[3])["Body"].read()
    assert json.loads(gzip.decompress(body))["properties"]["x"] == "1"
    plain = rest.ok("POST", table_path("t"), set_property("write.metadata.compression-codec", "none"))
    assert ".gz" not in plain["metadata-location"] and "/00002-" in plain["metadata-location"]


def test_views_share_their_names_with_tables(rest):
    rest.create_table("t")
    view = {"schema": SCHEMA, "view-version": VIEW_VERSION, "properties": {}}
    assert failure(rest.send("POST", "namespaces/db/views", view | {"name": "t"})) == (409, "AlreadyExistsException")
    rest.ok("POST", "namespaces/db/views", view | {"name": "v"})
    assert failure(rest.send("GET", table_path("v"))) == (404, "NoSuchTableException")
    assert failure(rest.send("DELETE", table_path("t", kind="views"))) == (404, "NoSuchViewException")
    rest.ok("POST", "views/rename", {"source": identifier("v"), "destination": identifier("w")})
    assert rest.ok("POST", table_path("w", kind="views"), set_property("x"))["metadata"]["properties"] == {"x": "1"}
    assert rest.ok("GET", "namespaces/db/views")["identifiers"] == [identifier("w")]


def once(rest, *request):
    """Sends a request twice under one key; returns both responses."""
    headers = {"Idempotency-Key": str(uuid.uuid4())}
    return rest.send(*request, headers=headers), rest.send(*request, headers=headers)


def test_a_repeat_with_the_same_key_gets_the_same_response(rest):
    for request in [
        ("POST", "namespaces", {"namespace": ["n"], "properties": {"a": "1"}}),
        ("POST", "namespaces/n/properties", {"removals": ["b", "a"]}),
        ("DELETE", "namespaces/n"),
        ("POST", "namespaces/db/tables", {"name": "t", "schema": SCHEMA}),
        ("POST", table_path("t"), append_commit({"refs": {}, "last-sequence-number": 0}, 1)),
        ("POST", "tables/rename", {"source": identifier("t"), "destination": identifier("u")}),
        ("DELETE", table_path("u")),
    ]:
        first, second = once(rest, *request)
        assert first.status_code in (200, 204), first.text
        assert (second.status_code, second.text) == (first.status_code, first.text)


def test_a_repeat_changes_nothing_and_repeats_an_error(rest):
    key = {"Idempotency-Key": str(uuid.uuid4())}
    assert failure(rest.send("DELETE", table_path("t"), headers=key)) == (404, "NoSuchTableException")
    rest.create_table("t")
    assert failure(rest.send("DELETE", table_path("t"), headers=key)) == (404, "NoSuchTableException")
    assert rest.send("DELETE", table_path("other"), headers=key).status_code == 422

    key = {"Idempotency-Key": str(uuid.uuid4())}
    rest.ok("POST", table_path("t"), set_property("x", "old"), headers=key)
    rest.ok("POST", table_path("t"), set_property("x", "new"))
    rest.ok("POST", table_path("t"), set_property("x", "old"), headers=key)
    assert rest.metadata("t")["properties"]["x"] == "new"


MALFORMED = {
    "empty": b"",
    "cut": b'{"updates":[',
    "list": b"[]",
    "latin-1": b'{"a":"\xe9"}',
    "deep": b'{"a":' + b"[" * 100_000,
    "no requirements": b'{"updates":[]}',
    "updates as text": b'{"requirements":[],"updates":"x"}',
    "unknown update": b'{"requirements":[],"updates":[{"action":"x"}]}',
    "unknown requirement": b'{"requirements":[{"type":"x"}],"updates":[]}',
    "format 4": b'{"requirements":[],"updates":[{"action":"upgrade-format-version","format-version":4}]}',
    "huge id": b'{"requirements":[],"updates":[{"action":"set-current-schema","schema-id":1e99}]}',
}


@pytest.mark.parametrize("case", MALFORMED)
def test_a_malformed_commit_changes_nothing(rest, case):
    created = rest.create_table("t")
    assert failure(rest.send("POST", table_path("t"), data=MALFORMED[case])) == (400, "IllegalArgumentException")
    assert rest.ok("GET", table_path("t")) == created


def test_oversized_requests_are_rejected(server, rest):
    created = rest.create_table("t")
    assert failure(rest.send("POST", table_path("t"), set_property("x", "v" * (16 << 20))))[0] == 413
    rest = Rest(server, rest.warehouse)
    assert rest.send("POST", "namespaces", {"namespace": ["n"], "properties": {"a": "v" * 70_000}}).status_code == 400
    for levels in ([], [""], ["a\x00"], ["a" * 256], ["a"] * 17):
        assert rest.send("POST", "namespaces", {"namespace": levels}).status_code == 400, levels
    assert failure(rest.send("GET", "namespaces?parent=%FF"))[0] == 400
    assert rest.ok("GET", table_path("t")) == created


def test_metadata_never_grows_beyond_what_can_be_read(rest):
    rest.create_table("t")
    statuses = [
        rest.send("POST", table_path("t"), set_property(name, "v" * (14 << 20))).status_code for name in "abcde"
    ]
    assert statuses == [200, 200, 200, 200, 400]
    assert set("abcde") & set(rest.metadata("t")["properties"]) == set("abcd")


@pytest.mark.parametrize("content", [None, b"", b"PAR1", b'{"format-version":2}', b"\x1f\x8b\x08"])
def test_a_file_that_is_no_metadata_is_not_registered(rest, s3, content):
    if content is not None:
        s3.put_object(Bucket=rest.warehouse, Key="file", Body=content)
    request = {"name": "t", "metadata-location": f"s3://{rest.warehouse}/file"}
    assert failure(rest.send("POST", "namespaces/db/register", request)) == (400, "IllegalArgumentException")
    assert rest.send("HEAD", table_path("t")).status_code == 404


def test_a_plus_in_a_path_means_what_the_client_means_by_it(rest):
    for name in ("a+b", "a b"):
        rest.create_namespace(name)
    for agent, meant in [("Apache-HttpClient/5.4", "a b"), ("iceberg-rs/0.7.0", "a+b"), ("GoIceberg/0.4.0", "a+b")]:
        assert rest.ok("GET", "namespaces/a+b", headers={"User-Agent": agent})["namespace"] == [meant]
