"""Planned restarts behind the manual's load balancer, as docs/guides/upgrade.md describes them."""

import re
import time

from pyiceberg.catalog import load_catalog

from harness import proxies
from harness.catalog import catalog_uri
from harness.client_threads import ClientThreads
from harness.table_admin import wait_for
from harness.tables import rows

ROWS = 10


class Engines(ClientThreads):
    """Three PyIceberg clients with default settings: one appends, one scans, and one loads the table often."""

    def __init__(self, server, warehouse):
        super().__init__(3)
        settings = {"uri": catalog_uri(server), "credential": f"{server.access_key}:{server.secret_key}"}
        self.catalogs = [load_catalog("firn", warehouse=warehouse, **settings) for _ in range(self.clients)]
        self.catalogs[0].create_namespace("db")
        self.catalogs[0].create_table("db.t", schema=rows(1).schema)
        self.done = [0] * self.clients

    def loop(self, number):
        step = (self.append, self.scan, self.load)[number]
        while not self.stopping.is_set():
            step(self.catalogs[number])
            self.done[number] += 1
            time.sleep(0.02)

    def load(self, catalog):
        return catalog.load_table("db.t")

    def append(self, catalog):
        self.load(catalog).append(rows(ROWS, ROWS * self.done[0]))

    def scan(self, catalog):
        acknowledged = ROWS * self.done[0]
        ids = sorted(self.load(catalog).scan(selected_fields=("id",)).to_arrow()["id"].to_pylist())
        assert ids == list(range(len(ids))) and len(ids) >= acknowledged
        return ids

    def await_progress(self):
        """Until each client has completed another step. Raises the first failure of any."""
        before = list(self.done)
        wait_for(lambda: self.faults or all(now > then for now, then in zip(self.done, before, strict=True)), 180)
        if self.faults:
            raise self.faults[0]


def test_a_restart_of_each_node_in_turn_fails_no_request_of_pyiceberg(make_production_site, monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    setting, value = re.search(r"`(FIRN_STOP_WAIT)=(\w+)`", proxies.MANUAL.read_text()).groups()
    site = make_production_site(environment={"FIRN_TABLE_MAINTENANCE": "", setting: value})
    warehouse = site.make_bucket()
    site.add_neighbour(warehouse)
    site.grant("write", f"{warehouse}/db")
    engines = Engines(site.client_side, warehouse).start()
    try:
        for node in site.cluster.nodes:
            engines.await_progress()
            wait_for(lambda node=node: node.health("/minio/health/cluster?maintenance=true") == 200, 180)
            assert node.stop(120) == 0
            node.launch()
            wait_for(lambda node=node: node.health("/firn/health/ready?settled=true") == 200, 180)
        engines.await_progress()
    finally:
        engines.abandon()
    engines.join()
    appends, scans, loads = engines.done
    assert engines.scan(engines.catalogs[0]) == list(range(ROWS * appends))
    print(f"{appends} appends, {scans} scans and {loads} loads without a failure")

    # A node that closes its port without notice needs `option redispatch 1`.
    leader = site.cluster.leader()
    next(node for node in site.cluster.nodes if node is not leader).kill()
    for _ in range(8):
        engines.load(engines.catalogs[0])
