"""A request in a cluster waits for the leader once."""

import time

import pytest

READS = 200


@pytest.mark.faults
def test_a_read_waits_for_one_barrier_in_any_group(make_cluster):
    cluster = make_cluster(flags=["--metadata-groups", "2", "--metrics-public"]).start()
    node = cluster.nodes[3]
    s3 = node.client(retries=5)
    for bucket in ("first", "second"):
        s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        version = s3.put_object(Bucket=bucket, Key="k", Body=b"body")["VersionId"]
        wire = node.wire()
        for method, path, query in [("GET", "/k", {}), ("HEAD", "/k", {}), ("GET", "/k", {"versionId": version}),
                                    ("GET", "", {"list-type": "2"}), ("GET", "", {"versions": ""})]:
            before = node.metrics()["firn_metadata_read_barriers_total"]
            for _ in range(READS):
                assert wire.request(method, f"/{bucket}{path}", query=query).status == 200
            # Background jobs take some too.
            assert READS <= node.metrics()["firn_metadata_read_barriers_total"] - before < 1.8 * READS, (bucket, query)


@pytest.mark.faults_only
def test_a_node_without_a_leader_names_that_cause(make_cluster):
    first, *others = make_cluster(nodes=3).start().nodes
    first.client().create_bucket(Bucket="bucket")
    for node in others:
        node.kill()
    time.sleep(2)
    response = first.wire(timeout=60).get("/bucket/key")
    assert response.status == 503 and b"cannot reach a majority of the metadata nodes" in response.body
