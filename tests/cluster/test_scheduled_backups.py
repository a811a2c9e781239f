"""Scheduled metadata backups of a cluster with several metadata groups."""

from harness.backups import (
    STORE_KEYS,
    Bucket,
    await_backup,
    backup_failure,
    last_backup,
    lose_metadata,
    number_of,
    restore,
)


def test_one_backup_per_period_across_leaders_and_a_restore_of_all_groups(make_cluster, make_server, rng):
    vault = Bucket(make_server("store", credentials=STORE_KEYS).start())
    cluster = make_cluster(nodes=3, flags=["--metadata-groups", "3"])
    for node in cluster.nodes:
        vault.schedule(node, "1h")
    first = await_backup(cluster.start().nodes[0])
    s3, bodies = cluster.nodes[0].client(retries=5), {f"bucket-{i}": rng.randbytes(100_000) for i in range(4)}
    for bucket, body in bodies.items():
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="key", Body=body)

    leader = cluster.leader()
    leader.kill()
    cluster.wait_until(lambda: any(b"no backup is due" in node.wire().get("/firn/admin/v1/jobs").body
                                   for node in cluster.living()), 30)
    leader.start()
    cluster.wait_until(lambda: [last_backup(node) for node in cluster.nodes] == [first] * 3, 60)
    assert vault.backups() == [first]

    cluster.stop()
    for node in cluster.nodes:
        vault.schedule(node, "1s")
    cluster.start()
    cluster.wait_until(lambda: number_of(last_backup(cluster.nodes[0])) >= 3 and len(vault.backups()) == 2, 60)
    vault.store.stop()
    cluster.wait_until(lambda: any(backup_failure(node) for node in cluster.nodes), 60)
    lose_metadata(*cluster.nodes)
    vault.store.start()
    done = restore(cluster.nodes[1], vault.location, environment=vault.settings)
    assert done.returncode == 0, done
    s3 = cluster.start().nodes[2].client(retries=5)
    assert {bucket: s3.get_object(Bucket=bucket, Key="key")["Body"].read() for bucket in bodies} == bodies
    cluster.wait_until(lambda: all(not backup_failure(node) for node in cluster.nodes), 60)
