"""What is left when most nodes, or all metadata, are gone: forcing the membership, and a backup."""

import json
import shutil
import subprocess
import time

import pytest

from harness.deletion import reasons
from harness.server import find_binary

# Two data shards of six: any two of four nodes have enough, so that two may be destroyed with their drives.
SPARE = ["--erasure", "2+4"]


def firn(node, *arguments):
    return subprocess.run([find_binary("firn"), "metadata", *map(str, arguments), "--drives", *map(str, node.drives)],
                          capture_output=True, text=True, env=node.full_environment())


def fill(cluster, rng, count=20, others=()):
    """One bucket with objects; others, of other metadata groups, with one each."""
    s3 = cluster.nodes[0].client(retries=5)
    s3.create_bucket(Bucket="bucket")
    for other in others:
        s3.create_bucket(Bucket=other)
        s3.put_object(Bucket=other, Key="key", Body=f"of {other}".encode())
    bodies = {f"{number}": rng.randbytes(rng.choice([100, 30_000, 700_000])) for number in range(count)}
    for key, body in bodies.items():
        s3.put_object(Bucket="bucket", Key=key, Body=body)
    return bodies


def names(node):
    return [entry["Key"] for entry in node.client(retries=8).list_objects_v2(Bucket="bucket")["Contents"]]


def holds(node, bodies):
    s3 = node.client(retries=8)
    assert names(node) == sorted(bodies)
    for key, body in bodies.items():
        assert s3.get_object(Bucket="bucket", Key=key)["Body"].read() == body, f"{key} on node {node.number}"


def holds_others(node, others):
    """The one object of each of these buckets."""
    s3 = node.client(retries=8)
    for other in others:
        assert s3.get_object(Bucket=other, Key="key")["Body"].read() == f"of {other}".encode()


def forget_metadata(node):
    for drive in node.drives:
        if (drive / "meta").exists():
            (drive / "meta").rename(drive.parent / f"{drive.name}-meta-of-before")


def destroy(node):
    node.kill()
    for drive in node.drives:
        shutil.rmtree(drive)


def refused_status(node):
    """What `firn status` is told by a node that does not serve."""
    answer = node.wire().get("/firn/admin/v1/status")
    assert answer.status == 503, str(answer)
    return answer.text("Message")


def groups_of(cluster):
    return cluster.living()[0].status()["metadata_groups"]


def await_idle_groups(cluster):
    """Waits for the end of the background work after a restore. Returns each group's applied index."""
    samples = []

    def is_idle():
        time.sleep(1)
        samples.append([group["applied_index"] for group in groups_of(cluster)])
        # Most jobs run at least every 5 s.
        return len(samples) > 6 and sum(samples[-1]) - sum(samples[-7]) < 10

    cluster.wait_until(lambda: cluster.living()[0].status()["reconciliation"]["state"] == "done", 120)
    cluster.wait_until(is_idle, 120)
    return samples[-1]


@pytest.mark.parametrize("groups", [1, 3])
def test_the_last_voter_goes_on_with_all_that_it_had(make_cluster, rng, groups):
    cluster = make_cluster(flags=[*SPARE, "--metadata-groups", str(groups)]).start()
    others = [f"other-{number}" for number in range(1, groups)]
    bodies = fill(cluster, rng, others=others)
    voters = [cluster.nodes[number - 1] for number in cluster.voters()]
    assert len(voters) == 3
    survivor = rng.choice(voters)
    refused = firn(survivor, "force-membership")
    assert refused.returncode == 2 and "firnd is running on these drives" in refused.stderr
    lost = [node for node in voters if node is not survivor]
    # What was acknowledged is on two of three: a read through this one waits until it has all of it too.
    assert names(survivor) == sorted(bodies)
    holds_others(survivor, others)
    for node in lost:
        destroy(node)
    for node in cluster.nodes:
        node.kill()
    follower = next(node for node in cluster.nodes if node not in voters)

    looked = firn(survivor, "force-membership")
    assert looked.returncode == 0 and "DRY RUN" in looked.stdout
    found = json.loads(firn(survivor, "force-membership", "--json").stdout)
    assert found["node"] == survivor.number and len(found["metadata_groups"]) == groups
    assert sorted(found["metadata_groups"][0]["voters_before"]) == sorted(n.number for n in voters)
    forced = firn(survivor, "force-membership", "--accept-loss")
    assert forced.returncode == 0, forced.stderr
    assert f"NODE {survivor.number} IS NOW THE ONLY VOTER" in forced.stdout

    survivor.start(60)
    assert names(survivor) == sorted(bodies), "it has all of the metadata"
    assert reasons(survivor) == ["restore"]
    forget_metadata(follower)
    follower.start(120)
    # A read needs both: before the survivor has reached the other one's drives it breaks off.
    cluster.wait_until(lambda: cluster.drives_in() == len(survivor.drives) + len(follower.drives), 60)
    holds(survivor, bodies)
    for node in lost:
        node.start(120)
    cluster.wait_until(lambda: len(cluster.voters()) == 3, 60)
    cluster.wait_until_whole(180)
    bodies["after"] = rng.randbytes(500_000)
    lost[0].client(retries=8).put_object(Bucket="bucket", Key="after", Body=bodies["after"])
    cluster.wait_until(lambda: all(len(group["voters"]) == 3 for group in groups_of(cluster)), 60)
    # Others vote again: the survivor is not needed any more.
    survivor.kill()
    holds(lost[1], bodies)
    holds_others(lost[1], others)


def test_lost_nodes_that_start_again_change_nothing(make_cluster, rng):
    cluster = make_cluster(flags=SPARE).start()
    bodies = fill(cluster, rng)
    lost = [cluster.nodes[number - 1] for number in cluster.voters()]
    survivor = lost.pop(rng.randrange(len(lost)))
    follower = next(node for node in cluster.nodes if node is not survivor and node not in lost)
    assert names(survivor) == sorted(bodies), "all that was acknowledged has come to it"
    cluster.kill()
    forced = firn(survivor, "force-membership", "--accept-loss")
    assert forced.returncode == 0, forced.stderr
    survivor.start(60)
    forget_metadata(follower)
    follower.start(120)
    bodies["after"] = b"written after the forcing"
    survivor.client(retries=8).put_object(Bucket="bucket", Key="after", Body=bodies["after"])

    for node in lost:  # Two of three that voted: as systemd does when their machines are there again.
        node.launch()
    cluster.wait_until(lambda: all("this node's metadata is stale" in node.log_text() for node in lost), 60)
    assert all(node.health("/firn/health/ready") == 503 for node in lost)
    cluster.wait_until(lambda: all("this node's metadata is stale" in refused_status(node) for node in lost), 10)
    for node in (survivor, follower):
        assert names(node) == sorted(bodies)
    survivor.restart()
    assert names(survivor) == sorted(bodies)
    assert all(node.is_running() for node in lost), "they wait for the operator"

    for node in lost:
        node.stop()
        forget_metadata(node)
        node.start(120)
    cluster.wait_until(lambda: len(cluster.voters()) == 3, 60)
    cluster.wait_until_whole(180)
    holds(lost[0], bodies)


def test_a_node_that_is_forced_by_mistake_removes_nothing_of_the_others(make_cluster, rng):
    cluster = make_cluster().start()
    bodies = fill(cluster, rng)
    mistaken = cluster.nodes[cluster.voters()[0] - 1]
    others = [node for node in cluster.nodes if node is not mistaken]
    mistaken.kill()
    for number in range(10):
        bodies[f"late-{number}"] = rng.randbytes(300_000)
        others[0].client(retries=8).put_object(Bucket="bucket", Key=f"late-{number}", Body=bodies[f"late-{number}"])
    for node in others:  # What was written under leases that are closed is anybody's to sweep.
        node.restart()
    holds(others[0], bodies)

    forced = firn(mistaken, "force-membership", "--accept-loss")
    assert forced.returncode == 0, forced.stderr
    mistaken.launch()
    cluster.wait_until(lambda: all("this node's metadata is stale" in node.log_text() for node in others), 60)
    time.sleep(10)  # Its sweep of drives that it takes for its own would begin within three seconds.
    assert "orphaned extents" not in mistaken.log_text()

    cluster.kill()  # As disaster-recovery.md has it: that one joins anew, and the others start again.
    forget_metadata(mistaken)
    cluster.start()
    cluster.wait_until_whole(120)
    holds(mistaken, bodies)


def test_a_cluster_gets_more_metadata_groups_by_a_restore(make_cluster, rng, tmp_path):
    cluster = make_cluster().start()
    bodies = fill(cluster, rng)
    backup = tmp_path / "backup"
    done = subprocess.run([find_binary("firn"), "--endpoint", cluster.nodes[0].endpoint, "metadata", "backup", str(backup)],
                          capture_output=True, text=True, env=cluster.nodes[0].full_environment())
    assert done.returncode == 0, done.stderr
    assert cluster.stop() == [0, 0, 0, 0]
    for node in cluster.nodes:
        forget_metadata(node)
        node.flags += ["--metadata-groups", "3"]
    restored = firn(cluster.nodes[0], "restore", backup, "--metadata-groups", "3")
    assert restored.returncode == 0, restored.stderr
    cluster.start()
    cluster.wait_until_whole(120)
    assert len(groups_of(cluster)) == 3
    for node in cluster.nodes:
        holds(node, bodies)
    before = await_idle_groups(cluster)
    s3 = cluster.nodes[3].client(retries=8)
    s3.create_bucket(Bucket="new")
    for number in range(100):
        s3.put_object(Bucket="new", Key=f"{number}", Body=b"x")
    grown = [group["applied_index"] - seen for group, seen in zip(groups_of(cluster), before)]
    assert max(grown) == grown[1] >= 80, f"a new bucket goes to a new group: {grown}"


@pytest.mark.parametrize("drives", ["with their data", "empty"])
def test_a_backup_brings_a_cluster_back_whose_metadata_is_gone(make_cluster, rng, tmp_path, drives):
    cluster = make_cluster().start()
    bodies = fill(cluster, rng)
    small = {key: body for key, body in bodies.items() if len(body) == 100}
    backup = tmp_path / "backup"
    done = subprocess.run([find_binary("firn"), "--endpoint", cluster.nodes[1].endpoint, "metadata", "backup", str(backup)],
                          capture_output=True, text=True, env=cluster.nodes[1].full_environment())
    assert done.returncode == 0, done.stderr
    late = cluster.nodes[0].client(retries=5)
    late.put_object(Bucket="bucket", Key="later", Body=b"not in the backup")
    assert cluster.stop() == [0, 0, 0, 0]
    for node in cluster.nodes:
        if drives == "empty":
            destroy(node)
        else:
            forget_metadata(node)

    first = cluster.nodes[2]
    if drives == "empty":
        unknown = firn(first, "restore", backup)
        assert unknown.returncode == 2 and "use --node to specify which" in unknown.stderr
    else:
        wrong = firn(first, "restore", backup, "--node", "1")
        assert wrong.returncode == 2 and "is a drive of node 3" in wrong.stderr
    began = time.monotonic()
    restored = firn(first, "restore", backup, *(["--node", "3"] if drives == "empty" else []))
    assert restored.returncode == 0, restored.stderr
    assert "Start node 3 now" in restored.stdout
    assert "holds metadata" in firn(first, "restore", backup).stderr, "a restore replaces nothing"
    first.start(60)
    for node in cluster.nodes:
        if node is not first:
            node.start(120)
    cluster.wait_until(lambda: len(cluster.voters()) == 3, 60)
    print(f"drives {drives}: serves again {time.monotonic() - began:.1f} s after the restore began")
    if drives == "empty":  # Small objects lie in the metadata.
        s3 = cluster.nodes[0].client(retries=8)
        assert names(cluster.nodes[0]) == sorted(bodies)
        for key, body in small.items():
            assert s3.get_object(Bucket="bucket", Key=key)["Body"].read() == body
    else:
        cluster.wait_until_whole(120)
        for node in cluster.nodes:
            holds(node, bodies)
        first.kill()
        cluster.leader()
        s3 = cluster.nodes[3].client(retries=8)
        s3.put_object(Bucket="bucket", Key="after", Body=b"goes on")
        assert s3.get_object(Bucket="bucket", Key="after")["Body"].read() == b"goes on"
