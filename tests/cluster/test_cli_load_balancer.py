"""Every `firn` command that needs no drive, through the production profile's load balancer.

The client cannot reach the nodes' own addresses. A script has a command on each line, and after " => " a part of its
output. A line that starts with "!" must fail.
"""

import contextlib
import copy
import json
import re
import shlex
import shutil
import signal
import subprocess
import zipfile

import pytest

from harness import events
from harness.bucket_replication import Link
from harness.catalog import Rest
from harness.catalog_proxy import CatalogProxy
from harness.certificates import Authority
from harness.compaction import rows
from harness.firn import Firn
from harness.identities import allow, document, make_user, trust
from harness.ldap import Slapd
from harness.oidc import Provider
from harness.production import ProductionSite
from harness.server import ACCESS_KEY, SECRET_KEY, FirnServer, find_binary
from harness.sites import eventually
from harness.small_catalog import SmallCatalog
from harness.table_writer import TableWriter

make_webhook = events.make_webhook

NEED_DRIVES = {"add-drive", "replace-drive", "recover", "metadata restore", "metadata force-membership",
               "metadata become-cluster"}
SCRIPTS = {
    "health": """
        status => 8 of 8 in
        usage => neighbour
        jobs => repair
        init => already
        raise-level => level
        erasure plan => current
        erasure set 6+3 --force => instead of 4+2
        erasure set 4+2 --force => instead of 6+3
        prepare --pool * --members *
        deletion resume --dry-run
        deletion resume
        kms status => main
        kms rotate
        kms dismiss
        version => firn
        help scrub => --attach
        manual => .TH
        completion bash => complete
    """,
    "checks": """
        scrub => No damage found.
        scrub --attach => No damage found.
        verify => No problems found.
        verify --attach => No problems found.
        fsck => No problems found.
        fsck --attach => No problems found.
        check => No problems found.
        top => REQUESTS/S
    """,
    "backups": """
        metadata backup {folder}/one.backup => Wrote
        metadata backup s3://backups/firn --url {remote} => Wrote
        metadata list-backups s3://backups/firn --url {remote} => .backup
    """,
    "bucket-backups": """
        bucket create plain
        backup add plain --url {remote} --wait => newest point
        backup list => plain
        backup verify plain --deep => The point is whole.
        backup restore plain => Restored.
        backup remove plain
    """,
    "buckets": """
        bucket create media --versioning
        bucket list => media
        bucket set media --dialect minio
        bucket set media --delta protect
        bucket show media => minio
        quota set media 1GiB
        quota show media => 1.0 GiB
        quota clear media
        limit set media --requests 1000
        limit list => 1000
        limit clear media
        lifecycle check media
        bucket delete media
        ! bucket show media
    """,
    "identities": """
        account add analytics
        account list => analytics
        account show analytics => analytics
        account remove analytics
        policy add sales {folder}/policy.json
        policy list => sales
        policy show sales => s3:GetObject
        user add spark
        user list => spark
        policy attach sales --user spark
        user show spark => sales
        policy explain s3:GetObject lake/a --user spark => sales
        policy detach sales --user spark
        policy remove sales
        grant write lake/sales --user spark
        grants --user spark => lake/sales
        revoke lake/sales --user spark
        user disable spark
        user enable spark
        user end-sessions spark
        group add analysts
        group add-member analysts spark
        group list => analysts
        group show analysts => spark
        group disable analysts
        group enable analysts
        group remove-member analysts spark
        group remove analysts
        user remove spark
        role add etl --trust-file {folder}/trust.json
        role list => etl
        role set etl --max-session 4h
        role show etl => etl
        role disable etl
        role enable etl
        role end-sessions etl
        role remove etl
        key add {user}
        key list {user} => {key}
        key set {key} --expires-in 30d
        key disable {key}
        key show {key} => {user}
        key enable {key}
        key remove {key}
        iam import {folder}/iam.zip
        policy show imported => s3:GetObject
        oidc add {provider} --client-id firn
        oidc list => {provider}
        oidc show {provider} => firn
        oidc end-sessions {provider} ann
        oidc remove {provider}
        ldap check ann => uid=ann
        ldap add-user ann
        ldap add-group {group}
        ldap confirm-removals => No removal
    """,
    "tables": """
        table list {warehouse} => {table}
        table show {table}
        table snapshots {table} => {snapshot}
        table access {table}
        table policy {warehouse} --managed
        table hold {table} --for 1h --name nightly => No compaction
        table hold {table} --release --name nightly
        table compact {table}
        table history {table} => compact
        table rollback {table} --to-snapshot {snapshot} --force
        table expire {table} --older-than 0s --retain-last 1
        table policy {table} --expire off
        table undo-expiry {table}
        table retain {table} => Row retention is off
        table orphans {table} --dry-run
        table trash {table}
        table tier {table} --dry-run
        table repair-times {warehouse}
        table guard {table} off
        table drop {table} --force
        table dropped {warehouse} => {table}
        table undrop {table}
        table drop {table} --force
        table forget {table}
    """,
    "targets": """
        tier add COLD --url {remote} --bucket cold
        tier list => COLD
        tier check COLD
        tier recover COLD
        tier remove COLD
        replication-target add copy --url {remote} --bucket copies
        replication-target list => copies
        replication-target remove copy
    """,
    "events": """
        event-target add hook --url {webhook}
        event-target list => hook
        event-target check hook
        event-target remove hook
    """,
    "resync": "replication-target resync {target}",
    "catalogs": """
        catalog add other --url {catalog}
        catalog list => other
        catalog remove other
    """,
    "import": """
        import --url {remote} --bucket small => No differences found.
        import --status => No differences found.
    """,
    "writer": """
        site add west --url {west} --own-url {east} --own-name east --remote-ca-file {ca} --own-ca-file {ca} --wait
        site set west --bandwidth 100MiB
        site status => west
        site verify --deep
    """,
    "replica": """
        site resync --bucket neighbour --wait
        ! site skip --bucket neighbour => not stuck
        site block --key {key}
        site block --key {key} --undo
        site switchover west
    """,
    "replica of a lost writer": """
        site promote --force
        site resume
        site remove east --force
    """,
    "shrinking": """
        drain-drive 8 --wait
        retire-drive 8
        drain-node 4 --wait
        retire-node 4
    """,
}
# These have tests of their own below.
STREAMS = {"trace", "support-bundle"}


def lines_of(script):
    return [line.strip() for line in SCRIPTS[script].strip().splitlines()]


def run_script(firn, script, **values):
    failures = []
    for line in lines_of(script):
        command, _, expected = line.format(**values).partition(" => ")
        done = firn.run(*shlex.split(command.removeprefix("!")), seconds=300)
        if done.returncode != command.startswith("!") or expected not in done.stdout + done.stderr:
            failures.append(f"{line}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
    assert not failures, "\n".join(failures)


def with_remote_key(site):
    keys = {"FIRN_REMOTE_ACCESS_KEY": ACCESS_KEY, "FIRN_REMOTE_SECRET_KEY": SECRET_KEY}
    return Firn(site.administrator, site.firn.environment | keys)


@pytest.fixture(scope="module")
def slapd(tmp_path_factory):
    with Slapd(tmp_path_factory.mktemp("slapd")) as running:
        yield running


@pytest.fixture(scope="module")
def site(request, tmp_path_factory, private_ca, slapd):
    root = tmp_path_factory.mktemp("balanced")
    nodes = Authority(root / "ca", "nodes")
    site = ProductionSite(root, private_ca, environment=slapd.settings(), node_authority=nodes)
    request.session.servers = [*getattr(request.session, "servers", []), *site.cluster.nodes]
    try:
        yield site.start()
    finally:
        site.close()
        shutil.rmtree(root, ignore_errors=True)


@pytest.fixture(scope="module")
def remote(tmp_path_factory):
    server = FirnServer(tmp_path_factory.mktemp("remote")).start()
    s3 = server.client()
    for bucket in ("backups", "plain", "cold", "copies", "small", "large"):
        s3.create_bucket(Bucket=bucket)
    s3.put_bucket_versioning(Bucket="copies", VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket="small", Key="k", Body=b"body")
    s3.put_object(Bucket="large", Key="k", Body=bytes(4 << 20))
    yield server
    server.kill()
    shutil.rmtree(server.root, ignore_errors=True)


def test_the_scripts_have_every_command():
    completion = subprocess.check_output([find_binary("firn"), "completion", "bash"], text=True)
    names = set(re.findall(r"'([^']+)'", re.search(r"case \$next in (.*)\) typed=", completion)[1]))
    commands = names - {name.split()[0] for name in names if " " in name}
    lines = [line.removeprefix("! ") + " " for script in SCRIPTS for line in lines_of(script)]
    missing = {name for name in commands if not any(line.startswith(name + " ") for line in lines)}
    assert missing == NEED_DRIVES | STREAMS


def test_successive_requests_reach_all_nodes_and_no_other_way_does(site):
    assert {site.firn.json("jobs", "--local")["jobs"][0]["node"] for _ in range(16)} == {1, 2, 3, 4}
    node = copy.copy(site.cluster.nodes[0])
    node.ca_file = site.authority.file
    direct = Firn(node).run("status")
    assert direct.returncode == 1 and "certificate verify failed" in direct.stderr


def test_a_node_does_not_execute_a_request_for_another(site):
    first = site.cluster.nodes[0].wire()
    before = first.get("/firn/admin/v1/jobs/fsck").body
    response = first.post("/firn/admin/v1/jobs/fsck", query={"on-node": "2"})
    assert (response.status, json.loads(response.body)["served_by"]["node"]) == (421, 1)
    assert first.get("/firn/admin/v1/jobs/fsck").body == before


@pytest.mark.parametrize("script", ["health", "checks", "backups", "bucket-backups", "buckets", "targets", "import"])
def test_commands(site, remote, tmp_path, script):
    run_script(with_remote_key(site), script, folder=tmp_path, remote=remote.endpoint)


def test_event_target_commands(site, make_webhook):
    run_script(site.firn, "events", webhook=make_webhook().url)


def test_a_replication_target_is_resynced(site, remote):
    link = Link(site.administrator, remote).configure(existing=True)
    run_script(site.firn, "resync", target=link.name)


def test_identity_commands(site, slapd, tmp_path):
    policy, user = document(allow("s3:GetObject", "arn:aws:s3:::lake/*")), make_user(site.administrator)
    (tmp_path / "policy.json").write_text(policy)
    (tmp_path / "trust.json").write_text(trust(user.arn))
    with zipfile.ZipFile(tmp_path / "iam.zip", "w") as archive:
        archive.writestr("iam-assets/policies.json", json.dumps({"imported": json.loads(policy)}))
    key = site.firn.json("key", "add", user.name, "--service-account")["access_key"]
    group = slapd.add_group("data", slapd.add_user("ann"))
    with Provider() as provider:
        run_script(site.firn, "identities", folder=tmp_path, user=user.name, key=key, provider=provider.url,
                   group=group)


def test_table_commands(site, remote):
    warehouse = site.make_bucket(managed=False)
    Rest(site.administrator, warehouse).create_namespace("db")
    table = TableWriter(site.administrator, warehouse).create(2)
    for first in range(0, 60, 10):
        table.append(rows(range(first, first + 10)))
    run_script(site.firn, "tables", warehouse=table.warehouse, table=table.full_name,
               snapshot=table.snapshot()["snapshot-id"])
    with contextlib.closing(CatalogProxy(SmallCatalog(remote))) as catalog:
        run_script(site.firn, "catalogs", catalog=catalog.url)


def test_a_scrub_and_the_jobs_cover_each_node_once(site):
    assert sorted(row["drive"] for row in site.firn.json("scrub")["drives"]) == list(range(1, 9))
    jobs = [(row["node"], row["name"], row["group"]) for row in site.firn.json("jobs")["jobs"]]
    assert len(jobs) == len(set(jobs)) and {node for node, *_ in jobs} == {1, 2, 3, 4}


def test_attach_shows_the_last_run_of_any_node(site):
    for node in site.cluster.nodes:
        site.s3.put_object(Bucket="neighbour", Key=f"more-{node.number}", Body=b"")
        last = Firn(node).json("verify")
        assert site.firn.json("verify", "--attach") == last
    assert "This run began at 20" in site.firn.run("verify", "--attach").stderr


def test_a_job_is_not_reported_as_absent_without_the_right_to_find_it(site):
    user = make_user(site.administrator, allow(["firn:*Import", "firn:GetJob"]))
    firn = Firn(site.administrator, {"FIRN_ROOT_USER": user.access_key, "FIRN_ROOT_PASSWORD": user.secret_key})
    for words in (("import", "--cancel"), ("import", "--status"), ("verify", "--attach")):
        assert "firn:ListJobs" in firn.refused(*words)


def test_an_older_run_is_not_shown_while_a_node_is_down(make_production_site):
    site = make_production_site()
    Firn(site.cluster.nodes[0]).text("verify")
    site.cluster.nodes[3].stop()
    assert "The job may be on a node that could not be asked" in site.firn.run("verify", "--attach").stderr
    assert site.firn.json("verify")["problems"] == 0


def test_a_backup_is_downloaded_from_the_node_that_made_it(site):
    done = subprocess.run(site.firn.command("metadata", "backup", "-"), env=site.firn.full_environment(),
                          capture_output=True, timeout=300, check=False)
    assert (done.returncode, done.stderr) == (0, b"") and done.stdout


def test_a_repeated_import_finds_the_running_one_and_any_node_cancels_it(site, remote):
    firn, words = with_remote_key(site), ("import", "--url", remote.endpoint, "--bucket", "large", "--bandwidth", 1000)

    def running():
        states = [json.loads(node.wire().get("/firn/admin/v1/imports").body)["state"] for node in site.cluster.nodes]
        return states.count("running")

    with firn.start(*words) as first:
        eventually(running)
        first.send_signal(signal.SIGINT)
    for _ in site.cluster.nodes:
        assert firn.json("import", "--status")["state"] == "running"
        assert "An import with other options is running" in firn.run(*words, "--refresh").stderr
    assert running() == 1
    assert firn.json("import", "--cancel")["state"] == "cancelled" and running() == 0


def test_a_trace_shows_the_requests_of_every_node(site, tmp_path):
    output, expected = tmp_path / "trace", {(node.number, f"/absent-{node.number}") for node in site.cluster.nodes}

    def traced():
        for node in site.cluster.nodes:
            node.wire().get(f"/absent-{node.number}")
        return {(row["node"], row["path"]) for row in map(json.loads, output.read_text().split("\n")[:-1])}

    with output.open("w") as file:
        trace = subprocess.Popen(site.firn.command("trace", "--errors", "--json"), env=site.firn.full_environment(),
                                 stdout=file, stderr=subprocess.PIPE)
    try:
        eventually(lambda: traced() >= expected, explain=output.read_text)
    finally:
        trace.kill()
    assert trace.communicate()[1] == b""


def test_a_support_bundle_has_each_nodes_own_files(site, tmp_path):
    assert site.firn.json("support-bundle", tmp_path / "bundle.zip")["missing"] == []
    with zipfile.ZipFile(tmp_path / "bundle.zip") as bundle:
        for node in site.cluster.nodes:
            assert f"{node.host}:{node.port}" in bundle.read(f"node-{node.number}/settings.json").decode()
            assert json.loads(bundle.read(f"node-{node.number}/jobs.json"))["jobs"][0]["node"] == node.number


@pytest.fixture
def west(tmp_path, private_ca):
    """A site without buckets and users, which can join another."""
    site = ProductionSite(tmp_path / "west", private_ca, node_authority=Authority(tmp_path / "west-ca", "west"))
    try:
        site.cluster.start(seconds=180)
        site.start_load_balancer()
        yield site
    finally:
        site.close()
        shutil.rmtree(site.root, ignore_errors=True)


def test_site_commands(make_production_site, west, private_ca, tmp_path):
    east = make_production_site("east", node_authority=Authority(tmp_path / "east-ca", "east"))
    values = {"east": east.administrator.endpoint, "west": west.administrator.endpoint, "ca": private_ca.file,
              "key": east.user.access_key}
    run_script(with_remote_key(east), "writer", **values)
    run_script(west.firn, "replica", **values)
    west.close()
    run_script(east.firn, "replica of a lost writer")


def test_a_node_is_drained_and_retired(make_production_site, tmp_path):
    shrinking = make_production_site(node_authority=Authority(tmp_path / "ca", "nodes"))
    run_script(shrinking.firn, "shrinking")
    survivor = shrinking.cluster.nodes[0].client()
    assert survivor.get_object(Bucket="neighbour", Key="secret")["Body"].read() == b"the neighbour's"
