"""Fixtures of the catalog's tests. Each test has a warehouse of its own, with the namespace `db`."""

import contextlib
import shutil

import pytest
from production_rules import RULES_OF_TEST, reset_rights

from harness.automatic_compaction import Automatic
from harness.catalog import Rest, pyiceberg_catalog
from harness.production import Front, ProductionSite
from harness.server import FirnServer

MODULE_SITES = []


class LaterSite(Front):
    """Takes settings like a server. `start` starts a site with them, and makes this the site's `client_side`."""

    def __init__(self, make_production_site, root, **options):
        FirnServer.__init__(self, root, **options)
        self.make_production_site = make_production_site

    def start(self):
        site = self.make_production_site(self.root.name, flags=self.flags, environment=self.environment)
        vars(self).update(vars(site.client_side))
        return self


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture
def warehouse(server, bucket):
    Rest(server, bucket).create_namespace("db")
    return bucket


@pytest.fixture
def rest(server, warehouse):
    return Rest(server, warehouse)


@pytest.fixture
def catalog(server, warehouse):
    """PyIceberg's."""
    return pyiceberg_catalog(server, warehouse)


@pytest.fixture(scope="module")
def start_module_server(request, tmp_path_factory):
    """Starts a server with that environment for the rest of the module. With --production, it is a site."""
    with contextlib.ExitStack() as stack:

        def start(environment):
            folder = tmp_path_factory.mktemp("module")
            stack.callback(shutil.rmtree, folder)
            if not request.config.getoption("--production"):
                server = FirnServer(folder, environment=environment).start()
                stack.callback(stop_cleanly, server)
                return server
            site = ProductionSite(folder, request.getfixturevalue("private_ca"), environment=environment)
            stack.callback(site.close)
            MODULE_SITES.append(site.start())
            stack.callback(MODULE_SITES.remove, site)
            return site.client_side

        yield start


def stop_cleanly(server):
    assert server.stop() == 0, server.log_tail()


@pytest.fixture(autouse=True)
def rights_at_module_sites(request):
    for site in MODULE_SITES:
        reset_rights(site, request.node)


@pytest.fixture
def make_server(request, make_server, tmp_path):
    if "own_site" not in request.node.stash.get(RULES_OF_TEST, {}):
        return make_server
    make_production_site = request.getfixturevalue("make_production_site")
    return lambda name="data", **options: LaterSite(make_production_site, tmp_path / name, **options)


@pytest.fixture(scope="module")
def auto(tmp_path_factory, start_module_server):
    return Automatic(tmp_path_factory.mktemp("automatic"), start_module_server)
