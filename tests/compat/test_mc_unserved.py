"""Each mc command that Firn does not serve ends at once, with the name of the command to use.

Commands that contact MinIO's own hosts are left out, or run with --airgap.
"""

import pytest

from harness.identities import unique
from harness.minio_admin import Mc

pytestmark = pytest.mark.engines

COMMANDS = {
    "firn status": [
        "admin service restart it --json", "admin service stop it", "admin service freeze it",
        "admin service unfreeze it", "admin heal it", "admin rebalance start it", "admin rebalance status it",
        "admin rebalance stop it", "admin logs it"],
    "firn scrub": ["admin heal it/BUCKET --recursive --force"],
    "firn jobs": ["admin scanner status it --bucket BUCKET"],
    "firn drain-node": [
        "admin decommission start it /data", "admin decommission status it", "admin decommission cancel it /data"],
    "firnd --help": [
        "admin config set it api requests_max=1", "admin config reset it api",
        "admin config restore it ID", "admin config export it", "admin config import it"],
    "firn kms": ["admin kms key create it main", "admin kms key status it", "admin kms key list it"],
    "firn user show": ["admin user sts info it KEY"],
    "firn site set": ["admin replicate update it --deployment-id ID --mode sync"],
    "firn site remove": ["admin replicate rm it --all --force"],
    "firn site verify": ["admin replicate status it --bucket BUCKET"],
    "firn replication-target": [
        "replicate backlog it/BUCKET --nodes other --json",
        "replicate resync start it/BUCKET --remote-bucket ARN --older-than 3d"],
    "firn tier": [
        "ilm tier add azure it BLOB --endpoint ENDPOINT --account-name a --account-key b --bucket c",
        "ilm tier update it COLD --use-aws-role", "ilm tier rm it COLD --force --dangerous"],
    "firn import": [
        "admin cluster bucket import it empty.zip", "batch start it job.yaml", "batch list it", "batch describe it ID",
        "batch status it ID --json", "batch cancel it ID", "batch generate it expire"],
    "firn oidc": [
        "idp openid add it client_id=a", "idp openid update it client_id=a", "idp openid rm it", "idp openid ls it",
        "idp openid info it", "idp openid enable it", "idp openid disable it", "idp openid accesskey ls it"],
    "firn ldap check": [
        "idp ldap add it server_addr=a", "idp ldap update it server_addr=a", "idp ldap rm it", "idp ldap ls it",
        "idp ldap info it", "idp ldap enable it", "idp ldap disable it"],
}
SUPPORT = ["diag it", "perf it", "inspect it/BUCKET/key", "profile it", "callhome status it", "top api it",
           "top drive it", "top locks it", "top net it", "top rpc it"]
# mc closes these responses before it reads the message.
UNREAD = ["admin scanner trace it", "admin scanner status it", "admin cluster iam export it",
          "admin cluster bucket export it"]


@pytest.fixture(scope="module")
def mc(server, tmp_path_factory):
    folder = tmp_path_factory.mktemp("mc")
    (folder / "job.yaml").write_text("expire:\n  apiVersion: v1\n")
    (folder / "empty.zip").write_bytes(b"PK\5\6" + bytes(18))
    return Mc(server, folder)


@pytest.fixture(scope="module")
def name(server):
    return server.add_bucket(unique("mc").lower())


@pytest.mark.parametrize(("words", "advice"), [(words, advice) for advice in COMMANDS for words in COMMANDS[advice]])
def test_the_error_names_the_command_to_use(mc, server, name, words, advice):
    done = mc.run(words.replace("BUCKET", name).replace("ENDPOINT", server.endpoint), stdin="api\n")
    output = done.stdout + done.stderr
    assert advice in output and "panic" not in output, done
    assert done.returncode != 0, done


@pytest.mark.parametrize("words", SUPPORT)
def test_a_support_command_stops_at_the_missing_registration(mc, name, words):
    done = mc.run(f"support {words.replace('BUCKET', name)} --airgap")
    assert done.returncode != 0 and "register the cluster first" in done.stderr, done


@pytest.mark.parametrize("words", UNREAD)
def test_a_command_that_drops_the_message_still_fails(mc, words):
    done = mc.run(words, "--json")
    assert done.returncode != 0 and "501 Not Implemented" in done.stdout, done


def test_a_full_backlog_reports_the_error_in_its_only_row(mc, name):
    assert "firn replication-target list" in mc.text(f"replicate backlog it/{name} --full --json")
