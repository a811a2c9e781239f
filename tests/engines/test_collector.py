"""The OpenTelemetry Collector receives the traces of a cluster."""

import contextlib
import json

import pytest

from harness.events import eventually
from harness.firn import Firn
from harness.traces import CALLER, Collector, Lines, SpanReceiver, traceparent

pytestmark = pytest.mark.engines


def test_a_trace_spans_the_nodes_that_store_the_shards(make_cluster, tmp_path):
    with contextlib.closing(SpanReceiver()) as receiver, contextlib.closing(Collector(tmp_path, receiver)) as collector:
        cluster = make_cluster(flags=["--trace-url", collector.url]).start()
        first, second = cluster.nodes[:2]
        first.client(retries=5).create_bucket(Bucket="raw")
        assert first.wire().put("/raw/k", bytes(300_000), headers=traceparent()).status == 200
        eventually(lambda: len({span["instance"] for span in receiver.trace_with("PutObject")}) == 4)
        spans = {span["spanId"]: span for span in receiver.trace_with("PutObject")}
        for span in spans.values():
            if span["instance"] != "node-1":
                call = spans[span["parentSpanId"]]
                assert (span["name"], call["name"], call["instance"]) == ("shard request", "shard write", "node-1")
                assert spans[call["parentSpanId"]]["parentSpanId"] == CALLER

        with Lines(Firn(first).start("trace", "--json")) as lines:
            row = json.loads(lines.until("/raw/k", lambda: second.wire().head("/raw/k"))[-1])
        assert row["node"] == 2 and receiver.trace_with("HeadObject", row["trace_id"])
