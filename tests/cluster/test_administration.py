"""What `firn` does on all nodes, and what it still tells when most of them are gone."""

from harness.firn import Firn
from harness.records import flip, records_of


def fill(cluster, rng):
    s3 = cluster.nodes[0].client(retries=5)
    s3.create_bucket(Bucket="bucket")
    for number in range(12):
        s3.put_object(Bucket="bucket", Key=f"{number}", Body=rng.randbytes(300_000))


def test_scrub_reads_the_drives_of_every_node_and_names_one_that_does_not_answer(make_cluster, rng):
    cluster = make_cluster().start()
    fill(cluster, rng)
    firn = Firn(cluster.nodes[0])
    found = firn.json("scrub")
    assert [(row["node"], row["drive"]) for row in found["drives"]] == [(1 + i // 2, 1 + i) for i in range(8)]
    assert (found["damaged"], found["unchecked_nodes"]) == (0, [])
    assert "No damage found.\n" in firn.text("scrub")

    cluster.nodes[2].kill()
    partial = firn.json("scrub", code=1)
    assert [row["node"] for row in partial["unchecked_nodes"]] == [3]
    shown = firn.run("scrub")
    assert shown.returncode == 1 and "NODE 3 WAS NOT SCRUBBED" in shown.stdout and "No damage found.\n" not in shown.stdout

    record = next(record for drive in cluster.nodes[3].drives for record in records_of(drive) if record.stored_bytes)
    flip(record.path, record.regions()["first payload byte"])
    found = firn.json("scrub", code=3)
    assert [row["node"] for row in found["drives"] if row["damaged"]] == [4]


def test_jobs_lists_the_jobs_of_every_node_and_names_an_unreachable_one(make_cluster):
    cluster = make_cluster().start()
    firn = Firn(cluster.nodes[0])

    def nodes_running(name, *flags, code=0):
        jobs = firn.json("jobs", *flags, code=code)["jobs"]
        return [job["node"] for job in jobs if job["name"] == name and job["state"] != "standby"]

    assert nodes_running("repair") == [1, 2, 3, 4]
    assert nodes_running("repair", "--local") == [1]
    cluster.wait_until(lambda: len(nodes_running("reclaim")) == 1, 60)

    cluster.nodes[2].kill()
    assert nodes_running("repair", code=1) == [1, 2, 4]
    assert "Could not query node 3: no response from" in firn.run("jobs").stdout


def test_status_tells_what_is_known_when_most_voters_are_lost(make_cluster):
    cluster = make_cluster().start()
    left, *lost = [cluster.nodes[number - 1] for number in cluster.voters()]
    for node in lost:
        node.kill()
    firn = Firn(left)
    status = firn.status_when(lambda status: "why_unknown" in status)
    assert (status["objects_below_full_redundancy"], status["repair"]["extents_owed"]) == (None, None)
    assert not status["write_quorum"] and not any(row["leads"] for row in status["nodes"])
    assert [row["node"] for row in status["nodes"] if row["state"] == "lost"] == sorted(node.number for node in lost)
    assert "NO LEADER" in firn.text("status")


def test_status_marks_a_node_whose_clock_is_wrong(make_cluster):
    cluster = make_cluster().start()
    node = cluster.nodes[2]
    node.kill()
    node.set_clock(-3600)
    node.launch()
    for asked in (cluster.nodes[0], cluster.nodes[1]):
        firn = Firn(asked)
        firn.status_when(lambda status: status["nodes"][2].get("clock_ahead_seconds", 0) < -3500)
        assert firn.text("status").count("CLOCK SKEW") == 1


def test_a_node_that_waits_tells_administrators_for_what(make_cluster):
    cluster = make_cluster()
    first, odd = cluster.nodes[:2]
    odd.environment["FIRN_CLUSTER_KEY"] = "another-cluster-key-of-this-test"
    first.launch()
    odd.launch()
    cluster.wait_until(lambda: "node 2 has a different cluster key" in Firn(first).run("status").stderr, 30)
    assert "node 3 is not responding" in Firn(first).refused("status")
    stranger = Firn(first, {"FIRN_ROOT_USER": first.access_key, "FIRN_ROOT_PASSWORD": "not-the-password"})
    assert "node" not in stranger.refused("status"), "it is for nobody else"
