"""Compares what a site serves with the model."""

import itertools
import json

from harness.metadata_drives import drives_with_copy, number_of
from harness.steady_clients import default_client
from harness.table_reader import TableReader
from procedures.clients import NO_RESPONSE, expect, list_versions
from procedures.model import MARKER, WAREHOUSE, Version, body_of
from procedures.stores import slowly


def patiently(call):
    """For requests that a cluster rejects during an election."""
    results, failures = [], []

    def succeeds():
        try:
            results.append(call())
        except NO_RESPONSE as failure:
            failures.append(failure)
        return results

    return slowly(succeeds, lambda: repr(failures[-1]))[0]


def observe(wire, client, where):
    """Compares the listing and the tags with the client's timeline. Returns the listing."""
    def listed():
        rows, state = list_versions(wire, client.bucket, client.prefix), {}
        for row in rows:
            version = MARKER
            if row.size:
                tags = expect(wire.get(client.path(row.key), query={"tagging": None, "versionId": row.version_id}))
                version = Version(row.size, tags.text(".//Value") or "")
            state[row.key] = (*state.get(row.key, ()), version)
        return rows, state

    rows, state = patiently(listed)
    client.timeline.observe(state, where)
    return rows


def read_failure(wire, bucket, row):
    """None if the version has its bytes. Wrong bytes are never allowed."""
    try:
        response = expect(wire.get(f"/{bucket}/{row.key}", query={"versionId": row.version_id}))
    except NO_RESPONSE as failure:
        return f"{bucket} {row}: {failure!r}"
    is_right = response.body == body_of(row.size)
    assert is_right, f"{bucket} {row} has wrong bytes"
    return None


def check_table(server, timeline, where):
    table = TableReader(server, WAREHOUSE)
    ids = sorted(row["id"] for row in table.rows())
    assert ids == list(range(len(ids))), f"the table at {where} has the rows {ids}"
    timeline.observe(len(ids), where)
    appends = [each for each in table.metadata.get("snapshots", []) if each["summary"]["operation"] == "append"]
    assert len(appends) == len(ids), f"the table at {where} has lost snapshots"


def check_contents(trial, store, why, nodes=None):
    """Reads every version and every row, once. While the tier is down, it only lists the versions."""
    server, where = trial.rng_of_checks.choice(nodes or store.running()), f"{store.name} ({why})"
    wire, failures = server.wire(), []
    for client in trial.object_clients:
        rows = observe(wire, client, where)
        if trial.tier.remote.is_running():
            failures += filter(None, (read_failure(wire, client.bucket, row) for row in rows if row.size))
    assert not failures, f"unreadable at {where}:\n" + "\n".join(failures)
    check_table(server, trial.table_client.timeline, where)


def check_serving(trial, store, nodes):
    """These nodes read everything, and store new objects: from boto3 with its default retries, or from the writer."""
    is_writer = store is trial.writer
    with trial.writing(nodes=nodes if is_writer else None) as writing:
        s3 = default_client(trial.rng_of_checks.choice(nodes if is_writer else trial.writer.nodes))
        for size in (200_000, 200_000, 2_000_000):
            s3.put_object(Bucket="plain", Key="probe", Body=body_of(size))
        s3.delete_object(Bucket="plain", Key="probe")
        writing.finish()
    if not is_writer:
        trial.observe()
        trial.await_replica()
    check_contents(trial, store, "during a step", nodes)


def check_if_healthy(trial, store, removed=None):
    """In the middle of a fault or a procedure, an empty health list still promises every version but those removed."""
    server = trial.rng_of_checks.choice(store.running())
    if store is not trial.writer or problems_of(store, server):
        return
    wire = server.wire()
    for client in trial.object_clients:
        for row in patiently(lambda client=client: list_versions(wire, client.bucket, client.prefix)):
            if row.size and not (removed and (row.key, row.size) in removed[client]):
                failure = read_failure(wire, client.bucket, row)
                assert not failure, f"the health list of {store.name} was empty: {failure}"


def check_metadata_copies(nodes):
    """Two failed drives must cost at most one node its metadata. So each has two copies, or says that it has not."""
    for node in nodes:
        before, listed = drives_with_copy(node), status_of(node)["problems"]
        is_listed = any(each["code"] == "metadata_degraded" and each["subject"] for each in listed)
        copies = max(before, drives_with_copy(node), key=len)  # A copy may have been finished or lost meanwhile.
        assert len(copies) >= 2 or is_listed, f"node {node.number} has its metadata on {copies}, and lists {listed}"


def check_without_two_drives(trial, store):
    """Takes away the pair that holds the most shards of one set, or any pair if they are all alike."""
    pairs = list(itertools.combinations(range(len(store.drives)), 2))
    trial.rng_of_checks.shuffle(pairs)
    sets = [each["drives"] for each in status_of(store.server)["sets"]]
    numbers = [number_of(drive) for drive in store.drives]
    pair = max(pairs, key=lambda pair: max(sum(each.count(numbers[index]) for index in pair) for each in sets))
    drives = [store.drives[index] for index in pair]
    trial.note(f"  check {store.name} without {[drive.name for drive in drives]}")
    store.change_drives(drives, store.take_out)
    check_contents(trial, store, "the health list was empty, and two drives are out")
    store.change_drives(drives, store.put_back)


def status_of(server):
    return patiently(lambda: json.loads(expect(server.wire().get("/firn/admin/v1/status")).body))


def problems_of(store, server):
    """After a full volume, `backup_not_whole` rightly stays until the next scheduled backup, which is hours away."""
    listed = status_of(server)["problems"]
    return [each for each in listed if not (store.was_full and each["code"] == "backup_not_whole")]


def returned_buckets(wire):
    return [name for name in expect(wire.get("/")).texts(".//Name") if "-returned-" in name]


def check_returned(store, lost):
    """The former writer must keep each of `lost`, which are triples of bucket, key and size."""
    wire = store.server.wire()

    def missing():
        rows = [(name, row) for name in returned_buckets(wire) for row in list_versions(wire, name, "c")]
        return lost - {kept for name, row in rows if (kept := (name.split("-")[0], row.key, row.size)) in lost
                       and not read_failure(wire, name, row)}

    slowly(lambda: not patiently(missing), lambda: f"{store.name} has not kept {missing()}")
