"""A server with an audit log, which trusts 127.0.0.1 as a proxy."""

import json
import shutil

import pytest

from harness.events import eventually
from harness.server import FirnServer


class AuditFile:
    """Follows the file."""

    def __init__(self, path):
        self.path, self.offset, self.records = path, 0, {}

    def read(self):
        with open(self.path, "rb") as file:
            file.seek(self.offset)
            text = file.read()
        whole = text[:text.rfind(b"\n") + 1]
        self.offset += len(whole)
        for line in whole.splitlines():
            record = json.loads(line)
            assert record["request_id"] not in self.records, "a request has two lines"
            self.records[record["request_id"]] = record
        return self.records

    def of(self, response):
        """The record of a Wire response, or of a boto3 response."""
        headers = response["ResponseMetadata"]["HTTPHeaders"] if isinstance(response, dict) else response.headers
        request_id = headers["x-amz-request-id"]
        return self.records.get(request_id) or eventually(lambda: self.read().get(request_id))


@pytest.fixture(scope="module")
def audited(tmp_path_factory):
    root = tmp_path_factory.mktemp("audited")
    server = FirnServer(root, flags=["--audit-log", str(root / "audit.log"), "--trusted-proxies", "127.0.0.1"])
    server.audit = AuditFile(root / "audit.log")
    yield server.start()
    server.kill()
    shutil.rmtree(root, ignore_errors=True)
