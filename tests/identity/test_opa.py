"""Open Policy Agent as an external authoriser."""

import re

import pytest

from harness import events, security_programs
from harness.identities import allow, error_code, make_user
from harness.server import REPOSITORY

make_webhook = events.make_webhook


def start(make_server, url):
    server = make_server(flags=["--opa-url", url]).start()
    server.client().create_bucket(Bucket="lake")
    server.client().put_object(Bucket="lake", Key="shared", Body=b"rows")
    return server


def test_anything_but_a_positive_decision_stops_the_request(make_server, make_webhook):
    silent = make_webhook()  # It returns 200 without a decision.
    server = start(make_server, silent.url)
    assert silent.requests == 0
    s3 = make_user(server, allow("s3:*")).s3
    assert error_code(s3.delete_object, Bucket="lake", Key="shared") == "AccessDenied"
    silent.status = lambda _: 500
    assert error_code(s3.delete_object, Bucket="lake", Key="shared") == "ServiceUnavailable"
    silent.stop()
    assert error_code(s3.delete_object, Bucket="lake", Key="shared") == "ServiceUnavailable"
    assert server.client().get_object(Bucket="lake", Key="shared")["Body"].read() == b"rows"


@pytest.mark.engines
def test_opa_decides_by_the_policy_of_the_manual(make_server, tmp_path):
    rego = re.search(r"```rego\n(.*?)```", (REPOSITORY / "docs/operations/opa.md").read_text(), re.S)[1]
    with security_programs.opa(tmp_path, rego) as opa:
        server = start(make_server, f"{opa.url}/v1/data/firn/allow")
        s3 = make_user(server, allow("s3:*"), name="ana").s3
        assert s3.get_object(Bucket="lake", Key="shared")["Body"].read() == b"rows"
        s3.copy_object(Bucket="lake", Key="home/ana/copy", CopySource="lake/shared")
        assert error_code(s3.put_object, Bucket="lake", Key="home/ben/file") == "AccessDenied"
        assert error_code(make_user(server).s3.get_object, Bucket="lake", Key="shared") == "AccessDenied"
        deleted = s3.delete_objects(Bucket="lake", Delete={"Objects": [{"Key": "home/ana/copy"}, {"Key": "shared"}]})
        assert [each["Key"] for each in deleted["Deleted"]] == ["home/ana/copy"]
        assert [each["Key"] for each in deleted["Errors"]] == ["shared"]
    assert error_code(s3.get_object, Bucket="lake", Key="shared") == "ServiceUnavailable"
