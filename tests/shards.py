"""A pytest plugin: divides the selected tests among the parts of tools/dev/parts.txt and their shards."""

import argparse
import re

import pytest


def shard(text):
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"'{text}' is not a shard such as 2/3")
    return int(match[1]), int(match[2])


def pytest_addoption(parser):
    parser.addoption("--shard", type=shard, default=(1, 1), metavar="I/N", help="run the I-th of N shares of the tests")
    parser.addoption("--whole-files", action="store_true", help="keep the tests of a file in one shard")
    parser.addoption("--sample", type=int, metavar="N", help="run only N of the tests, spread evenly")


def pytest_configure(config):
    config.addinivalue_line("markers", "upgrade: is in upgrade/, or needs an earlier release; set automatically")
    config.addinivalue_line("markers", "long: does more with --full, or runs only with it; set automatically")


def pytest_itemcollected(item):
    releases = item.config.pluginmanager.get_plugin("harness.releases")
    if item.nodeid.startswith("upgrade/") or any(hasattr(releases, name) for name in item.fixturenames):
        item.add_marker("upgrade")
    if "full" in item.fixturenames or "faults_only" in item.keywords:
        item.add_marker("long")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    """Deals the tests out in the order of their names, which spreads the cases of a long test over the shards."""
    def key(item):
        return item.nodeid.partition("::")[0] if config.getoption("--whole-files") else item.nodeid

    number, count = config.getoption("--shard")
    share = set(sorted(set(map(key, items)))[number - 1::count])
    kept = [item for item in items if key(item) in share]
    if sample := config.getoption("--sample"):
        kept = kept[::max(1, len(kept) // sample)][:sample]
    if len(kept) < len(items):
        config.hook.pytest_deselected(items=list(set(items).difference(kept)))
        items[:] = kept
