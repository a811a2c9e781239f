"""Who may use the catalog, and what remote signing allows."""

import base64
import hashlib

import pytest
import requests
from pyiceberg.exceptions import OAuthError

from harness.catalog import Rest, failure, oauth_settings, pyiceberg_catalog, set_property, table_path


@pytest.mark.parametrize("authorization", [None, "Bearer nonsense", "altered", "Basic YTpi"])
def test_without_valid_credentials_nothing_is_read_or_changed(rest, authorization):
    created = rest.create_table("t")
    if authorization == "altered":
        valid = rest.session.headers["Authorization"]
        authorization = valid[:20] + ("A" if valid[20] != "A" else "B") + valid[21:]
    for request in [
        ("GET", "namespaces"),
        ("GET", table_path("t")),
        ("POST", table_path("t"), set_property("x")),
        ("DELETE", table_path("t")),
        ("POST", table_path("t") + "/sign", {}),
        ("GET", "unknown"),
    ]:
        assert failure(rest.send(*request, headers={"Authorization": authorization})) == (401, "NotAuthorizedException")
    assert rest.ok("GET", table_path("t")) == created


def test_a_wrong_secret_gets_no_token(server, warehouse):
    with pytest.raises(OAuthError, match="invalid_client"):
        pyiceberg_catalog(server, warehouse, oauth_settings(server) | {"credential": f"{server.access_key}:wrong"})


def test_no_response_carries_the_root_credential(server, warehouse):
    server = server.administrator
    rest = Rest(server, warehouse)
    rest.create_table("t")
    asked = {"X-Iceberg-Access-Delegation": "vended-credentials,remote-signing"}
    for response in (
        rest.send("GET", table_path("t"), headers=asked),
        rest.session.get(f"{rest.base}/config?warehouse={rest.warehouse}", headers=asked),
    ):
        assert response.status_code == 200
        assert server.secret_key not in response.text and server.access_key not in response.text


@pytest.fixture
def sign(server, rest):
    """Has a request signed for the table at `t/`."""
    rest.create_table("t", location=f"s3://{rest.warehouse}/t")

    def ask(method, target, headers=None, table="t", **more):
        return rest.send(
            "POST",
            table_path(table) + "/sign",
            {
                "method": method,
                "uri": server.endpoint + target.format(rest.warehouse),
                "region": "us-east-1",
                "headers": {name: [value.format(rest.warehouse)] for name, value in (headers or {}).items()},
            }
            | more,
        )

    return ask


def send(method, signed, body=b""):
    assert signed.status_code == 200, signed.text
    headers = {name: ",".join(values) for name, values in signed.json()["headers"].items()}
    return requests.request(method, signed.json()["uri"], headers=headers, data=body, timeout=60)


def deletion(*keys):
    return "<Delete>" + "".join(f"<Object><Key>{key}</Key></Object>" for key in keys) + "</Delete>"


def test_requests_within_the_table_are_signed(sign):
    assert send("PUT", sign("PUT", "/{}/t/data/a%20b"), b"rows").status_code == 200
    assert send("GET", sign("GET", "/{}/t/data/a%20b")).content == b"rows"
    assert "t/data/a b" in send("GET", sign("GET", "/{}?list-type=2&prefix=t%2F")).text
    body = deletion("t/data/a b")
    md5 = {"Content-MD5": base64.b64encode(hashlib.md5(body.encode()).digest()).decode()}
    assert send("POST", sign("POST", "/{}?delete", md5, body=body), body).status_code == 200
    assert send("GET", sign("GET", "/{}/t/data/a%20b")).status_code == 404


@pytest.mark.parametrize("table", ["t", "absent"])
def test_requests_outside_the_location_are_signed(sign, table):
    """Engines need this for write.data.path, for a staged table with its own location, and after a drop."""
    assert send("PUT", sign("PUT", "/{}/elsewhere/a", table=table), b"rows").status_code == 200
    assert send("GET", sign("GET", "/{}/elsewhere/a", table=table)).content == b"rows"
    assert send("DELETE", sign("DELETE", "/{}/elsewhere/a", table=table)).status_code == 204


def test_requests_beyond_the_objects_of_the_warehouse_are_not_signed(sign):
    for request in [
        ("GET", "/other/t/x"),
        ("GET", "/other?list-type=2"),
        ("POST", "/other?delete"),
        ("DELETE", "/{}"),
        ("PUT", "/{}"),
        ("PUT", "/{}/t/x", {"x-amz-copy-source": "/other/t/x"}),
    ]:
        assert failure(sign(*request)) == (403, "ForbiddenException"), request
    assert sign("GET", "/firn/admin/v1/status").status_code == 400


def test_a_signed_deletion_cannot_be_given_other_keys(sign, s3, warehouse):
    s3.put_object(Bucket=warehouse, Key="secret", Body=b"x")
    other = deletion("secret")
    md5 = {"Content-MD5": base64.b64encode(hashlib.md5(other.encode()).digest()).decode()}
    signed = sign("POST", "/{}?delete", md5 | {"X-Amz-Content-Sha256": "UNSIGNED-PAYLOAD"}, body=deletion("t/x"))
    assert "XAmzContentSHA256Mismatch" in send("POST", signed, other).text
    assert s3.head_object(Bucket=warehouse, Key="secret")["ContentLength"] == 1
