"""Every command in mc's help, on MinIO and on Firn."""

import json
import re
import shlex

import pytest

from harness import client_comparison, mc_cases
from harness.client_comparison import (
    AWS_POLICIES,
    INFO_FIELDS,
    RESYNC_FIELDS,
    RULE_FIELDS,
    SITE_FIELDS,
    SITE_STATUS_FIELDS,
    Case,
    Comparison,
    fetch,
    post_form,
)
from harness.client_store import QUEUE

pytestmark = pytest.mark.engines
stores = client_comparison.stores
# They only work with MinIO's download server or its support service, and the tests contact neither.
NOT_RUN = {"update", "license update", "support upload"}
LAKE, DATA, KEY = "it/lake", "it/lake/data.csv", "it alice-key"
DN = "uid=alice,dc=example,dc=org"
OPENID = ("it corp config_url=$provider/.well-known/openid-configuration client_id=firn client_secret=$first "
          "role_policy=readonly")
REMOTE_KEYS = "--access-key $access --secret-key $secret"
REPLICATE = "it/lake --remote-bucket other/copy --id first --priority 1"
RULES = ('{"Rules": [{"ID": "imported", "Status": "Enabled", "Priority": 2, "Destination": {"Bucket": "$arn"}, '
         '"DeleteMarkerReplication": {"Status": "Enabled"}, "DeleteReplication": {"Status": "Disabled"}, '
         '"Filter": {"Prefix": "logs/"}}]}')


def post_as_curl(lines):
    words = shlex.split(lines[0]["share"])
    return post_form(words[1], dict(word.split("=", 1) for word in words[2:] if "=" in word and "<FILE>" not in word))


def health_metric(lines):
    return re.search(r'"(minio_cluster_health_status)".*?"value\W+(\d+)', json.dumps(lines).replace("\\", "")).groups()


def by_policy(lines):
    return {line["policy"]: line["status"] for line in lines}


def by_site(lines):
    return lines[0] | {"sites": {site["name"]: site for site in lines[0]["sites"]}}


def key_cases(prefix, add):
    """mc has two names for these commands."""
    return [
        Case(f"{prefix} {add}", "it alice --access-key alice-key --secret-key $first", "attached", "access"),
        Case(f"{prefix} list", "it alice", "key"),
        Case(f"{prefix} info", KEY, "key", fails=add == "create"),
        *key_changes(prefix),
    ]


def key_changes(prefix):
    return [
        Case(f"{prefix} edit", f"{KEY} --secret-key $second", "key", "access"),
        Case(f"{prefix} disable", KEY, "key", "access"),
        Case(f"{prefix} enable", KEY, "disabled_key", "access"),
        Case(f"{prefix} remove", KEY, "key", "access"),
    ]


OBJECT_CASES = [
    Case("alias set", "third $url $access $secret", changes="aliases"),
    Case("alias list", "it"),
    Case("alias remove", "other", changes="aliases"),
    Case("alias import", "third alias.json", changes="aliases"),
    Case("alias export", "it"),
    Case("mb", "it/pond", changes="buckets"),
    Case("mb: existing", LAKE, fails=True),
    Case("rb", "--force it/lake", "versioned", "buckets"),
    Case("ls", LAKE),
    Case("ls: buckets", "it", "pond"),
    Case("ls: versions", "--versions --recursive it/lake", "versioned overwritten"),
    Case("ls: incomplete", "--incomplete it/lake/parts", "upload"),
    Case("tree", "--files it/lake"),
    Case("find", "it/lake --name '*.csv'"),
    Case("find: tags", "it/lake --tags team=data", "object_tags"),
    Case("du", LAKE),
    Case("diff", "tree it/lake"),
    Case("stat", DATA, "versioned object_tags"),
    Case("stat: missing", "it/lake/none", fails=True),
    Case("cat", DATA),
    Case("head", f"-n 1 {DATA}"),
    Case("get", f"{DATA} got", changes="files"),
    Case("put", "local.txt it/lake/new", changes="objects"),
    Case("pipe", "it/lake/new < local.txt", changes="objects"),
    Case("cp", "--attr a=b local.txt it/lake/new", changes="objects"),
    Case("cp: within the store", f"{DATA} it/lake/new", changes="objects"),
    Case("cp: preserve", "--preserve local.txt it/lake/new", changes="keys"),
    Case("mv", f"{DATA} it/lake/new", changes="objects"),
    Case("mirror", "--remove tree it/lake", changes="objects", then=lambda lines: lines[-1]["status"]),
    Case("od", "if=local.txt of=it/lake/new", changes="objects"),
    Case("rm", DATA, "versioned", "objects"),
    Case("rm: versions", "--recursive --versions --force it/lake/dir", "versioned", "objects"),
    Case("rm: purge", "--purge --force it/lake/dir", "versioned", "objects"),
    Case("undo", DATA, "versioned overwritten", "objects"),
    Case("sql", f"--query 'select * from S3Object' {DATA}"),
    Case("watch", "--events put it/lake", "traffic"),
    Case("share download", DATA, then=lambda lines: fetch(lines[0]["share"])),
    Case("share upload", "it/lake/new", changes="keys", then=post_as_curl),
    Case("share list", f"share download {DATA}\ndownload", then=lambda lines: fetch(lines[0]["share"])),
    Case("ping", "it --count 1", then=lambda lines: [server["status"] for server in lines[0]["servers"]]),
    Case("ready", "it"),
    Case("tag set", f"{DATA} team=data", changes="object_tags"),
    Case("tag set: bucket", "it/lake team=data", changes="tags"),
    Case("tag list", DATA, "object_tags"),
    Case("tag remove", DATA, "object_tags", "object_tags"),
    Case("legalhold set", DATA, "locked", "hold"),
    Case("legalhold info", DATA, "hold"),
    Case("legalhold clear", DATA, "hold", "hold"),
    Case("retention set", f"governance 3d {DATA}", "locked", "retention"),
    Case("retention set: default", "--default governance 3d it/lake", "locked", "lock_rule"),
    Case("retention info", DATA, "retention"),
    Case("retention clear", DATA, "retention", "retention"),
]
BUCKET_CASES = [
    Case("anonymous: set", "set download it/lake", changes="policy"),
    Case("anonymous: set-json", "set-json public.json it/lake", changes="policy"),
    Case("anonymous: private", "set private it/lake", "policy", "policy"),
    *(Case(f"anonymous: {word}", f"anonymous set download it/lake/dir\n{word} it/lake/dir")
      for word in ("get", "list", "links")),
    Case("anonymous: get-json", "get-json it/lake", "policy"),
    Case("cors set", "it/lake cors.xml", changes="cors", fails=True),
    Case("cors get", LAKE),
    Case("cors remove", LAKE, "cors", "cors", fails=True),
    Case("encrypt set", "sse-kms main it/lake", changes="encryption"),
    Case("encrypt info", LAKE, "encryption"),
    Case("encrypt clear", LAKE, "encryption", "encryption"),
    Case("event add", f"it/lake {QUEUE} --event put,delete", changes="notification"),
    Case("event add: default events", f"it/lake {QUEUE}", changes="notification"),
    Case("event list", LAKE, "notification"),
    Case("event remove", "it/lake --force", "notification", "notification"),
    Case("version enable", LAKE, changes="versioning"),
    Case("version suspend", LAKE, "versioned", "versioning"),
    Case("version info", LAKE, "versioned"),
    Case("quota set", "it/lake --size 1MiB", changes="quota"),
    Case("quota info", LAKE, "quota"),
    Case("quota clear", LAKE, "quota", "quota"),
    Case("ilm rule add", "it/lake --prefix logs/ --expire-days 900", changes="lifecycle"),
    Case("ilm rule edit", "it/lake --id old --expire-days 800", "lifecycle", "lifecycle"),
    Case("ilm rule list", LAKE, "lifecycle"),
    Case("ilm rule remove", "it/lake --id old", "lifecycle", "lifecycle"),
    Case("ilm rule export", LAKE, "lifecycle"),
    Case("ilm rule import", "it/lake < lifecycle.json", changes="lifecycle"),
    Case("ilm tier add", f"minio it COLD --endpoint $remote --bucket cold {REMOTE_KEYS}", "cold", "tiers"),
    Case("ilm tier list", "it", "tier"),
    Case("ilm tier info", "it", "tier"),
    Case("ilm tier check", "it COLD", "tier"),
    Case("ilm tier update", "admin user add other alice $first\nadmin policy attach other readwrite --user alice\n"
         "it COLD --access-key alice --secret-key $first", "tier disposable", "tier_key"),
    Case("ilm tier remove", "it COLD", "tier", "tiers"),
    Case("ilm restore", "it/lake/old --days 3000", "tiered", "restored"),
    Case("replicate add", f"{REPLICATE} --replicate delete-marker,existing-objects", "copy disposable",
         "replication copied"),
    Case("replicate add: defaults", REPLICATE, "copy disposable", "replication"),
    Case("replicate update", "it/lake --id first --state disable", "replication", "replication"),
    Case("replicate list", LAKE, "replication"),
    Case("replicate status", LAKE, "replication"),
    Case("replicate backlog", LAKE, "replication"),
    Case("replicate export", LAKE, "replication"),
    Case("replicate import", "it/lake < rules.json", "replication", "replication"),
    Case("replicate remove", "it/lake --all --force", "replication", "replication"),
    Case("replicate resync start", "it/lake --remote-bucket $arn", "replication disposable", "resync"),
    Case("replicate resync status", LAKE, "replication resync"),
]
IDENTITY_CASES = [
    Case("admin user add", "it alice $first", changes="users"),
    Case("admin user list", "it", "attached group"),
    Case("admin user info", "it alice", "attached group"),
    Case("admin user policy", "it alice", "attached"),
    Case("admin user disable", "it alice", "attached", "users access"),
    Case("admin user enable", "it alice", "disabled_user", "users access"),
    Case("admin user remove", "it alice", "attached", "users access"),
    Case("admin user sts info", "it $session", "session"),
    *key_cases("admin user svcacct", "add"),
    *key_cases("admin accesskey", "create"),
    Case("admin accesskey sts-revoke", "it alice --all", "session", "access", fails=True),
    Case("admin group add", "it team alice", "user", "groups users"),
    Case("admin group list", "it", "group"),
    Case("admin group info", "it team", "group"),
    Case("admin group disable", "it team", "group", "groups access"),
    Case("admin group enable", "it team", "disabled_group", "groups access"),
    Case("admin group remove", "it team alice", "group", "groups access"),
    Case("admin policy create", "it reader reader.json", changes="policies"),
    Case("admin policy list", "it", "reader", then=by_policy),
    Case("admin policy info", "it reader", "reader"),
    Case("admin policy remove", "it reader", "reader", "policies"),
    Case("admin policy attach", "it reader --user alice", "user reader", "users access"),
    Case("admin policy detach", "it reader --user alice", "attached", "users access"),
    Case("admin policy entities", "it --policy reader", "attached group"),
    Case("admin cluster iam import", "it iam.zip", changes="users policies access"),
    Case("admin cluster iam export", "it", changes="files"),
    Case("idp openid add", OPENID, "provider"),
    Case("idp openid list", "it"),
    # No provider has this name.
    Case("idp openid update", "it corp client_id=second", fails=True),
    *(Case(f"idp openid {word}", "it corp", fails=True) for word in ("info", "enable", "disable", "remove")),
    Case("idp openid accesskey list", "it", fails=True),
    Case("idp openid accesskey info", KEY, "key", fails=True),
    *key_changes("idp openid accesskey"),
    # Neither store has an LDAP server here.
    Case("idp ldap add", "it enable=off", "disposable"),
    Case("idp ldap update", "it enable=off", fails=True),
    *(Case(f"idp ldap {word}", "it", fails=True) for word in ("enable", "disable")),
    Case("idp ldap remove", "it", "disposable"),
    *(Case(f"idp ldap {word}", "it") for word in ("list", "info")),
    *(Case(f"idp ldap policy {word}", f"it readonly --user {DN}", fails=True) for word in ("attach", "detach")),
    Case("idp ldap policy entities", "it", fails=True),
    *(Case(f"idp ldap accesskey {word}", f"it {DN}", fails=True) for word in ("list", "create")),
    Case("idp ldap accesskey create-with-login", "$url", fails=True),
    Case("idp ldap accesskey sts-revoke", f"it {DN} --all", fails=True),
    Case("idp ldap accesskey info", KEY, "key", fails=True),
    *key_changes("idp ldap accesskey"),
]
SERVER_CASES = [
    Case("admin info", "it"),
    Case("admin service restart", "it", "disposable"),
    Case("admin service unfreeze", "it"),
    Case("admin update", "it --yes", fails=True),  # The harness switches MinIO's updates off.
    Case("admin replicate add", "it other", "remote disposable", "sites"),
    Case("admin replicate info", "it", "sites", then=by_site),
    Case("admin replicate status", "it", "sites"),
    Case("admin replicate update", "it --deployment-id $other_id --mode sync", "sites"),
    Case("admin replicate remove", "it --all --force", "sites", "sites"),
    Case("admin replicate resync start", "it other", "sites"),
    Case("admin replicate resync status", "admin replicate resync start it other\nit other", "sites"),
    Case("admin replicate resync cancel", "it other", "sites", fails=True),
    Case("admin config get", "it api"),
    Case("admin config set", "it api list_quorum=optimal"),
    Case("admin config reset", "it api"),
    Case("admin config history", "it"),
    Case("admin config restore", "it unknown", fails=True),
    Case("admin config export", "it"),
    Case("admin config import", "it < config.txt", "disposable"),
    # This MinIO has one drive.
    *(Case(f"admin decommission {word}", "it /pool", fails=True) for word in ("start", "status", "cancel")),
    *(Case(f"admin rebalance {word}", "it", fails=True) for word in ("start", "status", "stop")),
    Case("admin heal", "--recursive --force it/lake", fails=True),
    Case("admin prometheus generate", "it"),
    Case("admin prometheus metrics", "it", then=health_metric),
    Case("admin kms key create", "it second", fails=True),
    Case("admin kms key status", "it main"),
    Case("admin kms key list", "it"),
    Case("admin scanner status", "it"),
    Case("admin scanner trace", "it"),
    Case("admin trace", "it", "traffic"),
    Case("admin logs", "it"),
    Case("admin cluster bucket export", LAKE, changes="files"),
    Case("admin cluster bucket import", "it buckets.zip", changes="tags"),
    Case("batch generate", "it expire"),
    Case("batch start", "it job.yaml", "disposable"),
    Case("batch list", "it"),
    *(Case(f"batch {word}", "it unknown", fails=True) for word in ("status", "describe")),
    Case("batch cancel", "it unknown"),
    Case("license info", "it --airgap"),
    Case("license register", "it --airgap", then=lambda lines: lines[0]["type"]),
    # These two only name their replacements.
    Case("admin top locks", "it", fails=True),
    Case("support register", "it", fails=True),
    # mc rejects these unless MinIO is registered with its support service.
    Case("support callhome", "status it --airgap", fails=True),
    Case("support inspect", f"{DATA}/xl.meta --airgap", fails=True),
    Case("support proxy set", "it $webhook", fails=True),
    *(Case(f"support proxy {word}", "it", fails=True) for word in ("remove", "show")),
    *(Case(f"support {words}", "it --airgap", fails=True) for words in (
        "diag", "perf", "profile", "top api", "top drive", "top locks", "top net", "top rpc")),
]
def below(prefix, words):
    return [f"{prefix} {word}" for word in words.split(", ")]


ERRORS = {
    "NotImplemented": [
        "sql", "replicate add: defaults",
        *below("admin", "user sts info, update, heal, logs, cluster bucket import, replicate update, replicate remove"),
        *below("admin service", "restart, unfreeze"),
        *below("admin config", "set, reset, restore, export, import"),
        *below("admin decommission", "start, status, cancel"),
        *below("admin rebalance", "start, status, stop"),
        *below("admin kms key", "create, status, list"),
        *below("batch", "generate, start, list, status, describe, cancel"),
        *below("idp openid", "add, update, list, info, enable, disable, remove, accesskey list"),
        *below("idp ldap", "add, update, list, info, enable, disable, remove, accesskey list, accesskey create"),
        *below("idp ldap policy", "attach, detach, entities")],
    # mc closes these responses before it reads the code.
    "501 Not Implemented": below("admin",
                                 "scanner status, scanner trace, cluster iam export, cluster bucket export"),
    # mc's own error, because Firn's sites have no deployment ids.
    "not part of cluster replication": below("admin replicate resync", "start, status, cancel"),
    "LDAP is not configured": ["idp ldap accesskey create-with-login"],
    "XMinioAdminNoSuchUser": ["idp ldap accesskey sts-revoke"],
}
ACCEPTED = {
    "mb: existing": "it/lake", "cors set": "AllowedOrigins", "cors remove": "NoSuchCORSConfiguration",
    # The MinIO of these tests is older than these commands.
    "admin accesskey sts-revoke": "access.session': '403'",
    **{f"{prefix} accesskey info": "parentUser': 'alice'" for prefix in ("admin", "idp openid", "idp ldap")},
}
FIELDS = {
    "other drives": (r"writeQuorum", ["ready"]),
    "other drives and software, and current counts": (INFO_FIELDS, ["admin info"]),
    "a rule gets an id, as on AWS": (r"Configurations\.0\.Id", ["event add", "event add: default events"]),
    "no settings are stored": (r"^result", ["admin config get", "admin config history"]),
    "no dates": (r"updatedAt|(Create|Update)Date", ["ilm rule list", "ilm rule export", "admin policy info"]),
    "sizes are of bodies, and no first byte is timed": (r"callStats\.(rx|timeToFirstByte)|size", ["admin trace"]),
    "a tier's credential is not shown": (r"(Access|Secret)Key", ["ilm tier list"]),
    "MinIO counts only when its scanner runs": (r"\.tiers\.", ["ilm tier info"]),
    "MinIO's own elements are left out": (RULE_FIELDS, ["replicate list", "replicate export"]),
    "other figures and target options": (
        r"replicationstats|accessKey|disableProxy|isOnline|lastOnline|latency|path|region", ["replicate status"]),
    "a resync has no id or times": (RESYNC_FIELDS, ["replicate resync start", "replicate resync status"]),
    "the list has more details": (r"accountStatus|impliedPolicy|name|parentUser", ["admin accesskey list"]),
    "a disabled group still shows its policy": (r"groups\.policy", ["admin group disable"]),
    "AWS's managed policies exist too": (AWS_POLICIES, ["admin policy list"]),
    "the report leaves out attached policies": (r"added\.userPolicies", ["admin cluster iam import"]),
    "the message explains Firn's sites": (r"result\.0\.status", ["admin replicate add"]),
    "sites have no ids or service account": (SITE_FIELDS, ["admin replicate info"]),
    "sites are listed by name, with other figures": (SITE_STATUS_FIELDS, ["admin replicate status"]),
}
COMPARISON = Comparison(OBJECT_CASES + BUCKET_CASES + IDENTITY_CASES + SERVER_CASES, ERRORS, ACCEPTED, FIELDS)


def prepare(store):
    mc_cases.prepare(store)
    (store.folder / "rules.json").write_text(RULES.replace("$arn", store.values.get("arn", "")))


def test_every_command_has_a_case(stores, tmp_path):
    listed = set(mc_cases.commands(tmp_path))
    assert listed >= NOT_RUN
    COMPARISON.check_coverage(listed - NOT_RUN)


@COMPARISON.each_case
def test_mc(stores, case):
    COMPARISON.check(stores, case, mc_cases.run, prepare)
