"""Measurements that are not rows of the table: each returns what goes under its name in the result."""

import time

from . import figures, workloads
from .bench import Bench
from .measure import difference_of_counters, measured, settle, wait_until_quiet
from .processes import Usage
from .workloads import LARGE, MEGA, MIB, MIDDLE, SMALL, Row

IDLE_WARM_S = 5
IDLE_S = 10
LOST_DRIVES = 2  # As many as 4+2 allows.
DEGRADED_ROWS = ("get-4k", "get-64k", "get-1m", "get-64m", "range-64k", "range-1m")

CONNECTIONS = 256
CONNECTION_RETRIES = 50  # A server may refuse a body for the moment: 503 SlowDown is an answer, not a failure.
CONNECTION_LOAD = {"op": "put", "size": 16 * MIB, "count": CONNECTIONS, "conc": CONNECTIONS, "prefix": "many/",
                   "retries": CONNECTION_RETRIES}

SETTLED = (  # A quick server writes 100 MB and more, beside which what it writes in any case is little.
    Row("put-4k", "settled", SMALL, "put", 5000, 16, quick_count=25_600, writes=True, new_keys=True),
    Row("put-64k", "settled", MIDDLE, "put", 1600, 16, writes=True, new_keys=True),
    Row("put-1m", "settled", MEGA, "put", 208, 16, writes=True, new_keys=True),
    Row("put-64m", "settled", LARGE, "put", 8, 2, writes=True, new_keys=True),
)

GROWTH_PREFIX = "grow/"
GROWTH_REST_S = 10  # A server may flush what it was loaded with some seconds later.


def start_idle(bench):
    """Start on empty drives, rest, start again: time, memory and CPU."""
    def measure(server, run):
        first_start_s = server.start_s if server.owned else None
        time.sleep(IDLE_WARM_S)
        before = Usage(server.pid)
        time.sleep(IDLE_S)
        after = Usage(server.pid)
        result = {"start_s": first_start_s, "idle_rss_bytes": after.rss_bytes,
                  "idle_cpu_share": (after.cpu_s - before.cpu_s) / IDLE_S}
        if server.owned:
            server.stop()
            server.start()
            result["restart_s"] = server.start_s
        bench.say("start-idle", server.name, run, result)
        return result
    return bench.by_run(measure)


def many_connections(bench):
    """Peak memory under 256 connections that all send a large body."""
    def measure(server, run):
        result = measured(server, bench.generator, "bench", {**CONNECTION_LOAD, "seed": run + 1})
        bench.say("many-connections", server.name, run, result)
        return result
    return bench.by_run(measure)


def settled_writes(bench):
    """Bytes on the drives per byte of payload up to and with an orderly stop, which flushes what was held back."""
    def one(row):
        def measure(server, run):
            settle(server)
            before = server.drives.counters()
            load = workloads.options_of(row, run, server.quick, bench.scale)
            summary = bench.generator.must(server, "bench", **load)
            result = {key: summary[key] for key in ("operations", "bytes", "errors")}
            result |= settled_figures(server, before, summary)
            bench.say(f"settled {row.name}", server.name, run, result)
            return result
        return bench.by_run(measure)
    for server in bench.servers:
        if not server.owned:
            bench.note(f"settled-writes: {server.name} is not ours to stop: what it holds back at rest is not counted")
    return {row.name: one(row) for row in SETTLED}


def settled_figures(server, before, summary):
    """Stops the server, if it is ours, and counts what its drives were told since `before`."""
    if server.owned:
        server.stop()
    else:
        wait_until_quiet(server)
    flushes = server.drives.counters()["flushes"]  # The sync that follows is ours, not the server's.
    server.drives.sync()
    if not server.drives.devices:
        return {}
    device = difference_of_counters(server.drives.counters(), before)
    return {"device_bytes_per_payload_byte": figures.divided(device["written_bytes"], summary["bytes"]),
            "flushes_per_op": figures.divided(flushes - before["flushes"], summary["operations"])}


def degraded(bench):
    """The GET rows with all drives, beside the same server with two gone."""
    if not all(server.owned for server in bench.servers):
        bench.note("degraded: left out, it takes drives away, and one server is not ours")
        return {}
    rows = [row for row in workloads.ROWS if row.name in DEGRADED_ROWS]
    results = {row.name: {"healthy": {}, "two_gone": {}} for row in rows}
    for server in bench.servers:
        short = server.twin(f"{server.name}-two-gone")
        both = Bench([server, short], bench.generator, bench.runs, bench.scale, bench.say)
        try:
            both.start_family("bench-degraded")
            both.load_datasets("bench-degraded", rows)
            short.stop()
            short.drives.lose(LOST_DRIVES)
            both.restart_uncached(both.servers)  # A read from the cache would decode nothing.
            for row in rows:
                found = both.run_row("bench-degraded", row)
                results[row.name]["healthy"][server.name] = found[server.name]
                results[row.name]["two_gone"][server.name] = found[short.name]
        finally:
            for one in both.servers:
                one.remove()
    return results


def list_growth(bench, sizes, servers, size):
    """Costs at so many keys: LIST per key, and HEAD, GET and PUT of small objects; then the start after a kill."""
    results = {}
    bucket = "bench-growth"
    for server in servers:
        server.fresh()
        bench.generator.must(server, bucket, op="bucket", count=1, conc=1)
        present, steps = 0, {}
        for keys in sizes:
            bench.generator.must(server, bucket, op="put", size=size, count=keys - present, base=present, conc=64,
                                 prefix=GROWTH_PREFIX)
            present = keys
            steps[str(keys)] = growth_step(bench, server, bucket, keys, size)
        if server.owned:
            server.stop(kill=True)
            server.start()
            steps["start_after_kill_s"] = server.start_s
            bench.say("list-growth", server.name, 0, {"start_after_kill_s": server.start_s})
        server.remove()
        results[server.name] = steps
    return results


def growth_step(bench, server, bucket, keys, size):
    small = {"size": size, "prefix": GROWTH_PREFIX, "conc": 16, "count": 2000, "objects": keys}
    loads = {
        "list_flat": {"op": "list", "prefix": GROWTH_PREFIX, "count": 1, "conc": 1},
        "list_delimiter": {"op": "list", "prefix": GROWTH_PREFIX, "count": 20, "conc": 1, "delimiter": "/"},
        "head": {**small, "op": "head"},
        "get": {**small, "op": "get", "verify": True, "count": 20_000},
        "put": {**small, "op": "put", "prefix": "grow-beside/"},
    }
    bench.generator.must(server, bucket, **loads["list_flat"])  # Warms up, and gives what the loading left behind its time.
    time.sleep(GROWTH_REST_S)
    # Fills the caches. The seed differs from those of the measured runs.
    bench.generator.must(server, bucket, **{**loads["get"], "count": min(keys, 200_000), "pick-seed": 1000})
    step = {name: [] for name in loads}
    for run in range(bench.runs):
        for name, load in loads.items():
            result = measured(server, bench.generator, bucket, {**load, "pick-seed": run + 1})
            if name == "list_flat" and result["keys"] != keys and not result["errors"]:
                result.update(errors=1, error=f"{result['keys']} keys, expected {keys}")
            step[name].append(result)
            bench.say(f"{keys} keys: {name}", server.name, run, result)
    return step
