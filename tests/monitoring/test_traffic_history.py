"""GET /firn/admin/v1/traffic: the recent S3 traffic of one node."""

import json

from harness.sites import eventually

PATH = "/firn/admin/v1/traffic"


def test_the_history_counts_s3_requests_and_nothing_else(make_server):
    server = make_server(flags=["--metrics-public"]).start()
    wire = server.wire()
    assert wire.put("/lake").status == 200
    assert wire.put("/lake/a", body=b"x" * 50_000).status == 200
    assert len(wire.get("/lake/a").body) == 50_000
    assert wire.head("/lake/missing").status == 404

    def history(**query):
        server.metrics()
        server.status()
        assert server.health("/firn/health/ready") == 200
        return json.loads(wire.get(PATH, query=list(query.items())).body)

    def total(field):
        return sum(sample[field] for sample in history()["samples"])

    eventually(lambda: total("requests") >= 4)
    assert {field: total(field) for field in ("requests", "client_errors", "server_errors", "received_bytes", "sent_bytes")} \
        == {"requests": 4, "client_errors": 1, "server_errors": 0, "received_bytes": 50_000, "sent_bytes": 50_000}
    found = history()
    assert (found["node"], found["interval_ms"]) == (None, 10_000)
    sample = next(sample for sample in found["samples"] if sample["requests"])
    assert 0 < sample["latency_ms"]["p50"] <= sample["latency_ms"]["p90"] <= sample["latency_ms"]["p99"]
    assert sample in history(after_ms=str(sample["end_ms"] - 1))["samples"]
    assert sample not in history(after_ms=str(sample["end_ms"]))["samples"]
    assert wire.get(PATH, query=[("after_ms", "soon")]).status == 400
