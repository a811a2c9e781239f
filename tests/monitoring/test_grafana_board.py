"""The Grafana board: a real Prometheus scrapes a cluster that uses every feature, and every query has data."""

import itertools
import json
import re
import uuid

import pytest

from harness import events, identities, prometheus, security_programs, sites, tiers
from harness.bucket_replication import Link
from harness.catalog import Rest
from harness.lifecycle_rules import put_rules
from harness.prometheus import TOKEN, WITH_TOKEN, job_for
from harness.server import REPOSITORY
from harness.table_admin import TableAdmin
from harness.table_jobs import small_files

make_prometheus, make_webhook = prometheus.make_prometheus, events.make_webhook
make_site = sites.make_site

BOARD = json.loads((REPOSITORY / "deploy" / "grafana" / "firn.json").read_text())
VARIABLES = {"$job": "firn", "$namespace": ".*", "$instance": ".*", "$__rate_interval": "1m"}


def all_panels():
    return [panel for top in BOARD["panels"] for panel in (top, *top.get("panels", []))]


def expanded(expression):
    return re.sub(r"\$\w+", lambda variable: VARIABLES[variable[0]], expression)


def test_no_panels_overlap():
    def cells(panel):
        x, y, width, height = (panel["gridPos"][name] for name in "xywh")
        assert x + width <= 24
        return itertools.product(range(x, x + width), range(y, y + height))

    assert len({panel["id"] for panel in all_panels()}) == len(all_panels())
    for group in (BOARD["panels"], *(row.get("panels", []) for row in BOARD["panels"])):
        covered = [cell for panel in group for cell in cells(panel)]
        assert len(covered) == len(set(covered))


@pytest.fixture(params=["without Vault", pytest.param("with Vault", marks=pytest.mark.engines)])
def vault_settings(request, tmp_path):
    """Vault is a download, so the default tier leaves its panel out."""
    if request.param == "without Vault":
        yield {}
        return
    with security_programs.vault(tmp_path) as vault:
        vault.call("/v1/sys/mounts/transit", {"type": "transit"})
        vault.call("/v1/transit/keys/firn", {})
        yield {"FIRN_VAULT_URL": vault.url, "FIRN_VAULT_TOKEN": security_programs.VAULT_ROOT_TOKEN}


@pytest.fixture
def cluster(vault_settings, make_cluster):
    made = make_cluster(nodes=3, flags=["--lifecycle-day", "1"])
    for node in made.nodes:
        node.environment |= WITH_TOKEN | vault_settings | {"FIRN_AUDIT_LOG": str(node.root / "audit.log")}
    return made


def use_every_feature(node, remote, webhook, rng):
    """Configures the node's cluster. Returns a function that causes one round of traffic."""
    s3, user = node.client(retries=3), identities.make_user(node, identities.allow("sts:*"))
    for bucket in ("lake", "logs"):
        s3.create_bucket(Bucket=bucket)
    put_rules(s3, "logs", tiers.transition_rule(tiers.Tier(remote.server).add(node).name))
    events.configure(s3, "logs", events.rule(events.add_target(node, "hook", "--url", webhook.url)["arn"]))
    link = Link(node, remote.server).configure()
    sites.Site("east", node).add(remote, "--bucket", "lake")
    Rest(node, "lake").create_namespace("db")

    def one_round():
        s3.put_object(Bucket="logs", Key="key", Body=rng.randbytes(50_000))
        s3.get_object(Bucket="logs", Key="key")["Body"].read()
        link.put("key")
        identities.assume_role(user)
        TableAdmin(node).compact(small_files(node, "lake", f"t{uuid.uuid4().hex}").full_name)

    return one_round


def test_every_query_has_data_and_no_alert_fires(cluster, vault_settings, make_prometheus, make_site, make_webhook,
                                                 rng):
    watching = make_prometheus(job_for(cluster.nodes))
    one_round = use_every_feature(cluster.start().nodes[0], make_site("west"), make_webhook(), rng)
    empty = {(panel["title"], target["legendFormat"], expanded(target["expr"]))
             for panel in all_panels() for target in panel.get("targets", [])
             if vault_settings or panel["title"] != "Requests to Vault"}
    count = len(empty)

    def has_data(title, legend, expression):
        series = watching.query(expression)
        assert all(set(re.findall(r"{{(\w+)}}", legend)) <= set(labels) for labels, _ in series), (title, series)
        return bool(series)

    def all_have_data():
        one_round()
        empty.difference_update([query for query in empty if has_data(*query)])
        return not empty

    watching.wait_until(all_have_data, lambda: empty)
    watching.await_silence()
    for variable in BOARD["templating"]["list"][1:]:
        selector, _ = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
        assert len(watching.query(expanded(selector))) == 3
    print(f"{count} queries have data")

    page = (REPOSITORY / "docs" / "operations" / "metrics.md").read_text()
    scrapes = (node.wire().get("/firn/metrics", headers={"authorization": f"Bearer {TOKEN}"}, sign=False)
               for node in cluster.nodes)
    served = {name for scrape in scrapes for name in re.findall(r"^# TYPE (\S+)", scrape.body.decode(), re.MULTILINE)}
    assert served - set(re.findall(r"^\| `(firn_\w+)", page, re.MULTILINE)) == set()
