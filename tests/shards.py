"""A pytest plugin: divides the selected tests among the parts of tools/dev/parts.txt and their shards."""

import argparse
import re

import pytest

# These tests read all pages or all tests. In any other part, they would make its result depend on every change.
WHOLE_TREE = (
    "console/test_console_manual.py",
    "deploy/test_manual.py",
    "deploy/test_package.py::test_cmake_installs_below_destdir_and_the_prefix",
    "deploy/test_pages.py",
    "deploy/test_part_inputs.py",
    "deploy/test_tiers.py",
    "fault/test_page.py",
    "identity/test_request_rights.py::test_the_security_page_names_existing_tests",
    "monitoring/test_health_list.py::test_every_code_has_a_section_in_the_manual_and_a_test",
)


def shard(text):
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"'{text}' is not a shard such as 2/3")
    return int(match[1]), int(match[2])


def pytest_addoption(parser):
    parser.addoption("--shard", type=shard, default=(1, 1), metavar="I/N", help="run the I-th of N shares of the tests")
    parser.addoption("--whole-files", action="store_true", help="keep the tests of a file in one shard")
    parser.addoption("--sample", type=int, metavar="N", help="run only N of the tests, spread evenly")
    parser.addoption("--divide-steps", type=int, default=1, metavar="N", help="run 1/N of a long model's steps")


def pytest_configure(config):
    config.addinivalue_line("markers", "upgrade: is in upgrade/, or needs an earlier release; set automatically")
    config.addinivalue_line("markers", "long: does more with --full, or runs only with it; set automatically")
    config.addinivalue_line("markers", "whole_tree: is in WHOLE_TREE of shards.py; set automatically")


@pytest.fixture
def step_divisor(request):
    return request.config.getoption("--divide-steps")


def pytest_itemcollected(item):
    releases = item.config.pluginmanager.get_plugin("harness.releases")
    if item.nodeid.startswith("upgrade/") or any(hasattr(releases, name) for name in item.fixturenames):
        item.add_marker("upgrade")
    if "full" in item.fixturenames or "faults_only" in item.keywords:
        item.add_marker("long")
    if item.nodeid.startswith(WHOLE_TREE):
        item.add_marker("whole_tree")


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
