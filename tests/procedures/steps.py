"""Faults, and the operator's procedures as docs/operations describes them. Each tells the model what it may lose."""

import contextlib
import dataclasses
import pathlib
import re
import shutil
import time

from harness.deletion import copy_drives
from harness.health import raised
from harness.network import Unavailable
from harness.server import FirnServer
from harness.sites import eventually
from procedures import checks
from procedures.clients import NO_RESPONSE, expect
from procedures.model import body_of, stored
from procedures.stores import FLAGS, VOLUME_SIZE, overwrite_in_place, resize, slowly


@dataclasses.dataclass
class Saved:
    """A backup or a snapshot. For each client, it has one of the states from `first` to before `end`."""

    path: pathlib.Path
    keys: list
    term: int
    first: dict
    end: dict
    was_kept: bool = False


def some_nodes(trial, store):
    return trial.rng.sample(store.nodes, trial.rng.randint(1, len(store.nodes)))


def kill_during_requests(trial, store):
    with trial.writing():
        time.sleep(trial.rng.uniform(0.05, 0.3))
        store.kill(some_nodes(trial, store))
    store.start()


def drive_outage(trial, store):
    """The three outages last until a later step or `Trial.check` ends them."""
    trial.await_health(store)
    # The other site reaches a cluster through its first node.
    drives = trial.rng.sample(trial.rng.choice(store.nodes[1:] or store.nodes).drives, trial.rng.choice((1, 2, 2)))
    trial.note(f"  {[drive.name for drive in drives]}")
    store.change_drives(drives, store.take_out)


def tier_outage(trial, _):
    trial.tier.stop()
    raised(trial.writer.server, "tier_unavailable", seconds=180)


def replica_outage(trial, _):
    trial.replica.kill()


def end_drive_outage(trial, store):
    drives, how = list(store.out), trial.rng.choice(("put back", "put back", "replace", "replace-drive"))
    trial.note(f"  {how} at {store.name}")
    if how == "replace-drive" and not store.is_cluster:
        problems = checks.status_of(store.server)["problems"]
        numbers = [each["subject"] for each in problems if each["code"] == "drive_out"]
        for number, drive in zip(numbers, drives, strict=True):
            store.replace(drive)
            store.firn.text("replace-drive", number, drive)
    else:
        store.change_drives(drives, store.put_back if how == "put back" else store.replace)


def stale_drive(trial, store):
    """One drive is put back from a snapshot."""
    trial.await_health(store)
    drives, old = [trial.rng.choice(store.drives)], [store.server.root / "stale-drive"]
    store.change_drives(drives, lambda _: copy_drives(drives, old))
    trial.write()
    store.change_drives(drives, lambda _: copy_drives(old, drives))
    slowly(lambda: all(drive["state"] == "in" for drive in checks.status_of(store.server)["drives"]))
    slowly(lambda: store.firn.run("fsck").returncode in (0, 3))


@contextlib.contextmanager
def saving(trial, store, name):
    first = {client: client.timeline.floor for client in trial.clients} if store is trial.writer else store.oldest
    saved = Saved(store.server.root / f"{name}-{len(trial.log)}", list(store.keys), trial.term, dict(first), {})
    with trial.writing():
        time.sleep(trial.rng.uniform(0, 0.3))
        yield saved
    saved.end = {client: len(client.timeline.states) for client in trial.clients}
    # Until the sites are in sync, a replica may have an abandoned history.
    if store is trial.replica and (trial.synced_term != trial.term or store.went_back_to):
        saved.term = None


def backup(trial, store):
    with saving(trial, store, "backup") as store.backup:
        store.insist("metadata", "backup", store.backup.path)


def snapshot(trial, store):
    with saving(trial, store, "snapshot") as store.snapshot:
        store.kill()
    copy_drives(map(store.location, store.drives), [store.snapshot.path / drive.name for drive in store.drives])
    store.start()


def stop_to_go_back(trial, store, save):
    if store is trial.writer and trial.replica.went_back_to:
        trial.check()
    if not getattr(store, save.__name__):
        save(trial, store)
        trial.observe()
    trial.age()
    store.kill()


def lose_metadata(trial, store, endings):
    stop_to_go_back(trial, store, backup)
    for drive in list(store.out):
        trial.rng.choice(endings)(drive)
    for drive in store.drives:
        shutil.rmtree(drive / "meta", ignore_errors=True)


def restore(trial, store):
    lose_metadata(trial, store, (store.put_back, store.replace))
    store.run_offline("metadata", "restore", store.backup.path)
    recover(trial, store, store.backup)


def restore_by_one_command(trial, store):
    lose_metadata(trial, store, (store.put_back,))
    if store.is_cluster:
        store.keys = list(dict.fromkeys(store.keys + store.backup.keys))
        store.launch()
    words = ("recover", "--backup", store.backup.path, "--drives", *store.server.drives)

    def accept():
        plan = re.search(r"--accept-loss (\w+)", store.firn.run(*words).stdout)
        done = plan and store.firn.run(*words, "--accept-loss", plan[1], seconds=600)
        return done and "not the current one" not in done.stderr and done  # A node that comes up changes the plan.

    said = slowly(accept)
    assert "The metadata is recovered" in said.stdout or "Start firnd" in said.stdout, said
    recover(trial, store, store.backup)
    store.insist("recover", "--finish")


def lose_quorum(trial, store):
    """Only the first node keeps its metadata. It may have missed the last writes."""
    if not store.is_cluster:
        return restore(trial, store)
    trial.check()
    with saving(trial, store, "survivor") as survivor:
        store.kill([store.server])
    if trial.rng.random() < 0.5 and store is trial.writer:
        trial.observe()
        trial.age()
    store.kill()
    for node in store.nodes[1:]:
        for drive in node.drives:
            shutil.rmtree(drive / "meta", ignore_errors=True)
    store.run_offline("metadata", "force-membership", "--accept-loss")
    recover(trial, store, survivor)


def roll_back(trial, store):
    stop_to_go_back(trial, store, snapshot)
    for drive in list(store.out):
        store.put_back(drive)
    sources = [store.snapshot.path / drive.name for drive in store.drives]
    if trial.rng.random() < 0.5:
        copy_drives(sources, store.drives)
    else:
        trial.note("  a block-level snapshot")
        for source, drive in zip(sources, store.drives, strict=True):
            overwrite_in_place(source, drive)
    recover(trial, store, store.snapshot)


def await_reconciliation(store):
    def state():
        time.sleep(0.6)
        return checks.status_of(store.server)["reconciliation"]["state"]

    slowly(lambda: state() in ("done", "waiting_for_nodes"), state)
    # An extent whose deletion was interrupted lacks shards, so the leader waits for --rebuild-after, at most 600 s.
    eventually(lambda: state() == "done", 780, state)


def recover(trial, store, saved):
    store.keys = list(dict.fromkeys(trial.rng.choice((saved.keys + store.keys, store.keys + saved.keys))))
    store.oldest, store.went_back_to = dict(saved.first), saved
    removed = {client: client.timeline.removed_since(saved.first[client]) for client in trial.object_clients}
    store.start()
    if saved.term == trial.term:
        checks.check_if_healthy(trial, store, removed)
    trial.reconnect()
    await_reconciliation(store)
    slowly(lambda: any("no packs are kept" in firn.run("jobs").stdout for firn in store.each_firn()),
           lambda: store.firn.run("jobs").stdout)
    store.insist("tier", "recover", trial.tier.name)
    store.insist("deletion", "resume")
    if store is not trial.writer:
        if trial.has_kept_a_restore and (saved.was_kept or saved.term != trial.term):
            slowly(lambda: follows_after_resync(trial), trial.writer.status)
        return
    if saved.term != trial.term or trial.rng.random() < 0.4:
        trial.note("  keep the replica's state")
        is_before_a_restore = saved.was_kept or saved.term != trial.term
        promote(trial)
        if is_before_a_restore:
            slowly(lambda: follows_after_resync(trial), trial.writer.status)
        return
    trial.note("  keep the restored state")
    for client in trial.clients:
        client.timeline.go_back(saved.first[client], saved.end[client])
    for action in trial.rng.sample((lambda: delete_again(store, removed), lambda: resync(trial)), 2):
        action()
    # The other backups and snapshots may have a history that is now abandoned.
    saved.term = trial.term = trial.term + 1
    saved.was_kept = trial.has_kept_a_restore = True


def follows_after_resync(trial):
    states = {bucket: row["state"] for bucket in trial.buckets for row in trial.writer.replicas(bucket=bucket)}
    for bucket, state in states.items():
        if state == "diverged":
            trial.replica.firn.run("site", "resync", "--bucket", bucket)
    return set(states.values()) == {"in_sync"}


def resync(trial):
    for bucket in trial.buckets:
        trial.replica.insist("site", "resync", "--bucket", bucket)


def delete_again(store, removed):
    """Only the versions that were deleted in the lost time may be unreadable, and `firn verify` must name them.

    It does not read the tier, which keeps deleted data for only seconds here.
    """
    wire, named = store.server.wire(), store.unreadable_objects()
    for client, allowed in removed.items():
        rows = checks.observe(wire, client, f"{store.name} (gone back)")
        for position, row in reversed(list(enumerate(rows))):
            if (row.key, row.size) in allowed and checks.read_failure(wire, client.bucket, row):
                assert row.is_tiered or row.is_among(client.bucket, named), f"verify has not named {row}: {named}"
                index = sum(each.key == row.key for each in rows[:position])
                client.remove(wire, client.timeline.state, row.key, index, row.version_id)
                client.timeline.acknowledge()


def run_a_copy(trial, store):
    """A rehearsal on a copy of the drives, which reaches the tier while the original continues."""
    if store.is_cluster:  # The manual forbids a copy that can reach the original's nodes.
        return snapshot(trial, store)
    store.kill()
    copy = FirnServer(store.server.root / "copy", flags=FLAGS, environment=store.server.environment)
    copy_drives(map(store.location, store.drives), copy.drives)
    store.start()
    try:
        copy.start()
        trial.reconnect()
        if trial.rng.random() < 0.5:
            copy.wire().post("/firn/admin/v1/deletion/resume")
        trial.write()
        time.sleep(7)
    finally:
        copy.kill()
    store.insist("tier", "recover", trial.tier.name)
    store.insist("deletion", "resume")


def switchover(trial, _):
    trial.reconnect()
    with trial.writing():
        time.sleep(trial.rng.uniform(0, 0.2))
        trial.writer.insist("site", "switchover", trial.replica.name)
    trial.swap_roles()


def promote(trial):
    replica = trial.replica
    replica.insist("site", "promote", "--force")
    trial.swap_roles()
    removed = {client: client.timeline.removed_since(replica.oldest[client]) for client in trial.object_clients}
    for client in trial.clients:
        client.timeline.go_back(replica.oldest[client], None)
    if replica.went_back_to:
        trial.start_tier()
        delete_again(replica, removed)
    checks.check_contents(trial, replica, "promoted")
    replica.insist("site", "resume")


def failover(trial, _):
    """Includes the failback, but for its switchover."""
    former, replica = trial.writer, trial.replica
    # A failback waits for the sync. Before it, the site has an abandoned history.
    if replica.went_back_to and replica.went_back_to.term != trial.term:
        trial.check()
    if trial.rng.random() < 0.5:
        replica.kill()
    with trial.writing():
        time.sleep(trial.rng.uniform(0.1, 0.3))
        former.kill()
    replica.start()
    acknowledged = {client: set.intersection(*map(stored, client.timeline.states[client.timeline.floor:]))
                    for client in trial.object_clients if trial.synced_term == trial.term}
    promote(trial)
    lost = {(client.bucket, *version) for client, versions in acknowledged.items()
            for version in versions - stored(client.timeline.state)}
    trial.write()
    trial.reconnect()
    checks.check_returned(former, lost)


def rotate(trial, store):
    store.rotations += 1
    old, store.keys = store.keys, [f"key-{store.rotations}", *store.keys]
    store.restart()
    with trial.writing() as writing:
        for name in old:
            store.insist("kms", "rotate", "--from", name)
        writing.finish()
    store.keys = store.keys[:1]
    store.restart()


def wrong_key(trial, store):
    nodes = some_nodes(trial, store)
    store.restart(nodes, wrong_key=True)
    checks.check_if_healthy(trial, store)
    trial.write()
    store.restart(nodes)


def wrong_clock(trial, store):
    nodes, clock = some_nodes(trial, store), trial.rng.choice(("+400d", "+400d", "+2d", "-400d"))
    trial.note(f"  {clock} on {len(nodes)} nodes")
    with contextlib.suppress(Unavailable):  # No libfaketime.
        store.kill(nodes)
        store.launch(nodes, clock=clock)
        trial.write()
        time.sleep(4)
    store.restart(nodes)


def full_volume(trial, store):
    """Other data takes the free space, and large objects what the drives have left. The operator adds space."""
    restarts, wire, ballast = trial.rng.random() < 0.5, trial.writer.server.wire(), []
    if not store.volumes:
        return
    store.fill(store.volumes)
    with trial.writing():
        with contextlib.suppress(*NO_RESPONSE):
            while len(ballast) < 6:
                ballast.append(f"/plain/ballast/{len(ballast)}")
                expect(wire.put(ballast[-1], body_of(4 << 20)))
        if restarts:
            store.kill()
            store.launch()
        time.sleep(1.5)
        for volume in store.volumes:
            resize(volume, VOLUME_SIZE)
    store.start()
    for path in ballast:
        checks.patiently(lambda path=path: expect(wire.delete(path)))


OUTAGES = (drive_outage, tier_outage, replica_outage)
STEPS = (*OUTAGES, drive_outage, kill_during_requests, stale_drive, backup, snapshot, restore, lose_quorum,
         roll_back, run_a_copy, switchover, failover, rotate, wrong_key, wrong_clock, full_volume,
         restore_by_one_command)
