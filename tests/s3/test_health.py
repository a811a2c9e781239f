"""MinIO's health probes on a single machine."""

import pytest

from harness.firn import Firn
from harness.server import lose

PROBES = ["/minio/health/live", "/minio/health/ready", "/minio/health/cluster", "/minio/health/cluster/read"]


@pytest.mark.parametrize("method", ["get", "head"])
@pytest.mark.parametrize("path, header, shards", [("/minio/health/cluster", "x-minio-write-quorum", "5"),
                                                  ("/minio/health/cluster/read", "x-minio-read-quorum", "4")])
def test_a_single_machine_is_healthy_and_always_needed(wire, method, path, header, shards):
    for query, status in [([], 200), ([("distributed", "true")], 200), ([("maintenance", "true")], 412)]:
        response = getattr(wire, method)(path, query=query, sign=False)
        assert (response.status, response.headers[header], response.body) == (status, shards, b"")


def test_probes_work_under_a_bucket_host_name_and_signed_requests_still_reach_the_object(make_server):
    wire = make_server(environment={"MINIO_DOMAIN": "s3.example.com"}).start().wire()
    host = "hosted.s3.example.com"
    assert wire.put("/hosted").status == 200
    for path in PROBES:
        assert wire.put(path, body=b"an object", host=host).status == 200
        probe = wire.get(path, host=host, sign=False)
        assert (probe.status, probe.body) == (200, b"")
        assert wire.get(path, host=host).body == b"an object"
        assert wire.head(path, host="no-such-bucket.s3.example.com", sign=False).status == 200


def test_the_read_probe_fails_when_more_drives_are_out_than_parity(make_server):
    server = make_server().start()
    wire = server.wire()
    assert wire.put("/bkt").status == 200
    assert wire.put("/bkt/key", body=bytes(120_000)).status == 200
    server.stop()
    for place in (3, 4):
        lose(server, place)
    wire = server.start().wire()
    assert server.health("/minio/health/cluster/read") == 200
    lose(server, 5)

    def third_drive_is_out(status):
        wire.put("/bkt/more", body=bytes(120_000))  # A failed write marks it out.
        return status["drives"][5]["state"] == "out"

    status = Firn(server).status_when(third_drive_is_out)
    assert status["objects_unreadable"] >= 1 and status["objects_lost"] == 0
    assert (server.health("/minio/health/cluster/read"), server.health("/minio/health/live")) == (503, 200)
