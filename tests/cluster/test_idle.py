"""An idle cluster stops polling its metadata, and still reacts to changes and failures."""

import time

from harness.sites import eventually

POLLING_JOBS = ("events", "bucket-replication", "site-buckets", "site-retirement", "table-jobs", "deletion-pause")


def steps(cluster):
    names = tuple(f'firn_job_run_seconds_count{{job_name="{job}"' for job in POLLING_JOBS)
    return sum(value for node in cluster.nodes for name, value in node.metrics().items() if name.startswith(names))


def await_rest(cluster):
    """Jobs that poll would take 30 steps in this time, and an awake group would have gone to rest."""

    def has_no_steps():
        before = steps(cluster)
        time.sleep(3)
        return steps(cluster) == before

    eventually(has_no_steps)


def test_jobs_wait_for_a_change_and_a_frozen_leader_is_replaced(make_cluster):
    cluster = make_cluster(flags=["--metrics-public"]).start()
    leader = cluster.leader()
    s3 = next(node for node in cluster.nodes if node is not leader).client(retries=5)
    s3.create_bucket(Bucket="lake")
    await_rest(cluster)
    before = steps(cluster)
    s3.put_object(Bucket="lake", Key="key", Body=b"first")
    eventually(lambda: steps(cluster) > before)

    await_rest(cluster)
    leader.freeze()
    s3.put_object(Bucket="lake", Key="key", Body=b"second")
    leader.thaw()
    assert leader.client(retries=5).get_object(Bucket="lake", Key="key")["Body"].read() == b"second"
