"""Clusters whose clients are judged."""

import contextlib
import itertools

import pytest

from harness.cluster_trial import Trial, build_checker
from harness.failing_drives import DriveSet, Unavailable


@pytest.fixture(scope="session")
def checker(tmp_path_factory):
    return build_checker(tmp_path_factory.mktemp("linearizability"))


@pytest.fixture
def make_trial(make_network_cluster, checker, tmp_path, seed):
    """Makes a cluster under load. With `mib` each of its drives is a file system of that size, which can run full and
    fail as the model says."""
    with contextlib.ExitStack() as stack:

        def make(nodes=4, each=2, mib=None, model="log", **options):
            drives, of_nodes = each, []
            if mib:
                made = DriveSet(tmp_path, model, "xfs", mib=mib, count=nodes * each)
                stack.callback(made.remove)
                stack.callback(made.close)
                of_nodes = [made.drives[at:at + each] for at in range(0, nodes * each, each)]
                drives = [[drive.directory for drive in mine] for mine in of_nodes]
            cluster = make_network_cluster(nodes=nodes, drives=drives, **options)
            stack.callback(cluster.kill)
            for node, mine in zip(cluster.nodes, of_nodes):
                node.file_systems = mine
            trial = Trial(cluster, checker, tmp_path, seed).start()
            stack.callback(trial.abandon)
            return trial

        yield make


@pytest.fixture
def make_drives(tmp_path):
    """Makes drives of so many MiB, a list of them for each node; returns their directories likewise. Named before
    `make_cluster`, it unmounts them after the cluster has ended."""
    made = []

    def make(sizes):
        root = tmp_path / f"drives{len(made)}"
        root.mkdir()
        try:
            made.append(DriveSet(root, "log", "ext4", mib=list(itertools.chain(*sizes))))
        except Unavailable as cause:
            pytest.skip(str(cause))
        directories = iter(made[-1].directories)
        return [list(itertools.islice(directories, len(node))) for node in sizes]

    yield make
    for drives in made:
        drives.close()
        drives.remove()
