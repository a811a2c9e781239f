"""The guides for operators. A test itself does what they ask of the host, such as mounting a disk."""

import shutil

import pytest

from deploy.test_kubernetes import document_faults, documents_of, render
from harness import tiers
from harness.firn import Firn
from harness.guide import GUIDES, shows, steps_of
from harness.minio_admin import Mc
from harness.operator_guide import KUBERNETES, OperatorGuide, check_filled, fill
from harness.own_network import own_network  # noqa: F401
from harness.server import find_binary, lose
from harness.sites import contents, eventually, make_site  # noqa: F401

CHECK = "Check that it worked"


def test_add_a_second_site(make_site, tmp_path):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    fill(east.server)
    with OperatorGuide("add-a-second-site", tmp_path, [east.server]) as guide:
        guide.aliases = {f"https://{site.name}.example.com:9000": site.url for site in (east, west)}
        guide.run("Prepare the new site")
        guide.run("Pair the sites")
        check_filled(west.server)
        guide.run(CHECK, 2, seconds=60)
        guide.run(CHECK)
        guide.run("Rehearse a switchover", 1)
        guide.run("Rehearse a switchover", 1, fails=True)
        guide.run("Rehearse a switchover")
    assert contents(east.s3, "lake") == contents(west.s3, "lake")


def test_replace_a_drive_or_node(make_cluster, tmp_path):
    cluster = make_cluster(room=5).start()
    first, last = cluster.nodes[0], cluster.nodes[3]
    fill(first)
    with OperatorGuide("replace-a-drive-or-node", tmp_path, cluster.nodes, [KUBERNETES]) as guide:
        guide.aliases["/data3"] = str(first.root / "drive3")
        # The election decides the roles.
        guide.replacements |= {f"  {role}  ": " … " for role in ("leader", "voter", "non-voter")}
        lose(first, 1)
        first.client(retries=8).put_object(Bucket="lake", Key="later")
        cluster.wait_until(lambda: cluster.drives_in() == 7, 60)
        guide.run("Find the failed drive", seconds=60, any_counts=True)
        first.drives[1].mkdir()
        guide.run("Replace a failed drive", any_counts=True)
        cluster.wait_until(lambda: not first.status()["problems"], 120)

        last.kill()
        cluster.wait_until(lambda: cluster.drives_in() == 6, 60)
        guide.run("Replace a failed node", seconds=60, any_counts=True)
        for drive in last.drives:
            shutil.rmtree(drive)
        last.start()
        guide.run(CHECK, 1, seconds=120)
        guide.run(CHECK)

        (first.root / "drive3").mkdir()
        guide.run("A working drive", any_counts=True)
        shutil.rmtree(first.drives[1])
        added = cluster.add_node().await_ready()
        cluster.wait_until(lambda: cluster.drives_in() == 10, 60)
        guide.run("A working node", any_counts=True)
    assert last.process.wait(60) == 0
    check_filled(added)
    assert added.below_full_redundancy() == 0


def follow_upgrade(cluster, old_firnd, folder):
    for node in cluster.nodes:
        node.binary = old_firnd
    fill(cluster.start().nodes[0])
    with OperatorGuide("upgrade", folder, cluster.nodes, [KUBERNETES]) as guide:
        guide.run("Check the cluster", seconds=60)
        guide.run("Back up the metadata")
        backup = (folder / "terminal" / "before-upgrade.backup").stat()
        assert backup.st_size > 0 and backup.st_mode & 0o077 == 0
        remaining = guide.pending
        for node in cluster.nodes:
            guide.pending, guide.servers = list(remaining), [node]
            guide.run("Upgrade each node", 1, seconds=30)
            assert "systemctl restart firnd" in guide.take("Upgrade each node", "sh")
            assert node.stop() == 0
            node.binary = find_binary()
            node.launch()
            guide.run("Upgrade each node")
        guide.run(CHECK, seconds=30)
        guide.run("Raise the feature level")
    check_filled(cluster.nodes[0])


def test_upgrade_from_the_previous_release(make_cluster, earlier, tmp_path):
    follow_upgrade(make_cluster(), earlier, tmp_path)


def test_upgrade_within_one_release(make_cluster, tmp_path):
    follow_upgrade(make_cluster(), find_binary(), tmp_path)


@pytest.fixture(scope="module")
def minio_program():
    """The wider scope installs it before the test leaves the network."""
    return tiers.find_minio() or pytest.skip(tiers.NO_MINIO)


@pytest.mark.engines
def test_move_from_minio(minio_program, own_network, make_server, tmp_path, request):  # noqa: F811
    old = tiers.MinioServer(tmp_path / "minio", minio_program, credentials=("admin", "trial-password"))
    request.addfinalizer(old.kill)
    mc = Mc(old.start(), tmp_path)
    mc.text("admin user add it webshop webshop-secret")
    mc.text("admin policy attach it readwrite --user webshop")
    fill(old)
    old.client().create_bucket(Bucket="media")
    new = make_server(credentials=("admin", "trial-password"))
    new.port = 9000
    with OperatorGuide("move-from-minio", tmp_path, [new]) as guide:
        guide.aliases["http://minio.example.com:9000"] = old.endpoint
        guide.shell(f"PATH=$PATH:{minio_program.parent}")
        start = guide.take("Start Firn", "sh").replace("/data", str(new.root / "data"))
        guide.shell(f"({start}) >{new.log_path} 2>&1 &")
        eventually(lambda: new.health("/firn/health/ready") == 200, 120)
        guide.run("Start Firn")
        guide.run("Copy the users")
        guide.run("Copy the data")
        guide.run("Measure the downtime")
        old.client().put_object(Bucket="media", Key="hello.txt", Body=b"Hello, MinIO\n")
        guide.run("Cut over")
        old.kill()
        guide.run(CHECK)
        check_filled(new)


@pytest.mark.engines
def test_the_values_of_the_kubernetes_guide_fit_the_chart_and_the_shown_status(make_cluster, tmp_path):
    """tests/kubernetes runs the guide's commands."""
    steps = steps_of((GUIDES / "deploy-on-kubernetes.md").read_text())
    (values,) = [step.text for step in steps if step.language == "yaml"]
    (shown,) = [step.output for step in steps if step.heading == CHECK]
    (tmp_path / "values.yaml").write_text(values)
    done = render(f"--values={tmp_path / 'values.yaml'}", "--set=generateSecretsOffline=true", name="firn")
    assert done.returncode == 0, done.stderr
    documents = {(each["kind"], each["metadata"]["name"]): each for each in documents_of(done.stdout)}
    assert [fault for document in documents.values() for fault in document_faults(document)] == []
    assert "spark" in documents["Secret", "firn-users"]["data"]
    pods = documents["StatefulSet", "firn"]["spec"]
    cluster = make_cluster(nodes=pods["replicas"], drives=len(pods["volumeClaimTemplates"])).start()
    eventually(lambda: shows(shown, Firn(cluster.nodes[0]).text("status")), 60)
