"""A pytest plugin: `--production` puts the production profile (harness/production.py) in the place of `server`.

A test's `bucket` is then versioned, encrypted and managed. Its key has `write` on the bucket's objects, or in a folder
of TABLE_FOLDERS on the namespace `db` and its files, beside a neighbour's namespace. The file production.txt of each
folder lists the tests that differ. A line that is not indented has RULES, and after a colon their reason. The indented
lines below it name files or tests, with `*` for any text.
"""

import collections
import dataclasses
import functools
import pathlib
import re
import shutil

import pytest

from harness.identities import allow, document, iam
from harness.production import ProductionSite, trusted_authority

RULES = {
    "skip": "cannot apply under the profile",
    "admin": "the grants have the level admin",
    "warehouse": "the grants cover the whole bucket, and there is no neighbour in it",
    "operator": "the key may do everything, such as creating buckets and users",
    "unversioned": "the bucket has no versioning",
    "unencrypted": "the bucket has no default encryption",
    "unmanaged": "the warehouse has no policy",
    "own_site": "the test's or its module's own server is a site with the same settings (tables/conftest.py)",
    "smoke": "belongs to the short selection, which --smoke runs",
}
TABLE_FOLDERS = ("tables", "engines")
PROFILE_FIXTURES = ("server", "server_with_keys", "production", "make_production_site")
RULES_OF_TEST = pytest.StashKey[dict]()
SITE = pytest.StashKey[ProductionSite]()


@dataclasses.dataclass
class Entry:
    rules: dict  # The reason of each.
    name: str

    def matches(self, test):
        return re.fullmatch(re.escape(self.name).replace(r"\*", ".*") + r"(::.*|\[.*)?", test, re.DOTALL)


@functools.cache
def entries_of(folder):
    file = pathlib.Path(__file__).with_name(folder) / "production.txt"
    entries, rules = [], {}
    for line in file.read_text().splitlines() if file.exists() else []:
        if line.startswith(" "):
            entries.append(Entry(rules, line.strip()))
        elif line and not line.startswith("#"):
            names, _, reason = line.partition(": ")
            if not reason or not set(names.split()) <= RULES.keys():
                raise pytest.UsageError(f"{file}: '{line}' needs some of {', '.join(RULES)}, a colon and a reason")
            rules = dict.fromkeys(names.split(), reason)
    return entries


def check_entries_match(tests):
    """`tests` has all tests of each folder in it."""
    for folder, names in tests.items():
        for entry in entries_of(folder):
            if not any(map(entry.matches, names)):
                raise pytest.UsageError(f"{folder}/production.txt names no test with '{entry.name}'")


def uses_profile(item):
    """A module may have a fixture of its own with one of these names."""
    definitions = item._fixtureinfo.name2fixturedefs
    used = [definitions[name][-1] for name in PROFILE_FIXTURES if name in definitions]
    return any(".py" not in fixture.baseid for fixture in used)


def pytest_addoption(parser):
    parser.addoption("--production", action="store_true", help="run the tests under the production profile")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    if not config.getoption("--production"):
        return
    whole_folders = collections.defaultdict(list)
    for item in items:
        folder, _, name = item.nodeid.partition("/")
        if folder in (argument.rstrip("/") for argument in config.args):
            whole_folders[folder].append(name)
        item.stash[RULES_OF_TEST] = rules = {}
        for entry in entries_of(folder):
            rules.update(entry.rules if entry.matches(name) else {})
        if "own_site" not in rules and not uses_profile(item):
            rules.setdefault("skip", "it needs no server, or starts servers with settings of its own")
        if "skip" in rules:
            item.add_marker(pytest.mark.skip(reason=f"not under the production profile: {rules['skip']}"))
    check_entries_match(whole_folders)
    if config.getoption("--smoke"):
        config.hook.pytest_deselected(items=[item for item in items if "smoke" not in item.stash[RULES_OF_TEST]])
        items[:] = [item for item in items if "smoke" in item.stash[RULES_OF_TEST]]


def reset_rights(site, item):
    site.revoke_all()
    site.granted_bucket = functools.partial(granted_bucket, site, item)
    if "operator" in item.stash.get(RULES_OF_TEST, {}):
        iam(site.administrator).put_user_policy(
            UserName=site.user.name, PolicyName="operator", PolicyDocument=document(allow("*"))
        )


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """Runs before the fixtures of the test's module, which may need its rights."""
    item.session.current_test = item
    under_profile = "skip" not in item.stash.get(RULES_OF_TEST, {"skip": ""})
    if SITE in item.config.stash and (under_profile or "production" in item.fixturenames):
        reset_rights(item.config.stash[SITE], item)


@pytest.fixture(scope="session")
def private_ca(tmp_path_factory):
    with trusted_authority(tmp_path_factory.mktemp("private-ca")) as authority:
        yield authority


@pytest.fixture(scope="session")
def production(request, tmp_path_factory, private_ca):
    """The site that tests share, with or without --production. Its user starts each test without a right."""
    site = ProductionSite(tmp_path_factory.mktemp("production"), private_ca)
    request.session.servers = [*getattr(request.session, "servers", []), *site.cluster.nodes]
    try:
        request.config.stash[SITE] = site.start()
        reset_rights(site, request.session.current_test)
        yield site
        assert site.cluster.stop() == [0] * len(site.cluster.nodes)
    finally:
        site.close()
        shutil.rmtree(site.root, ignore_errors=True)


@pytest.fixture
def make_production_site(request, tmp_path, private_ca):
    """Starts a site of the test's own, for a test that needs other settings or stops nodes."""
    made = []

    def make(name="site", **options):
        made.append(site := ProductionSite(tmp_path / name, private_ca, **options))
        request.node.servers = [*getattr(request.node, "servers", []), *site.cluster.nodes]
        reset_rights(site.start(), request.node)
        return site

    yield make
    for site in made:
        site.close()
        shutil.rmtree(site.root, ignore_errors=True)


@pytest.fixture
def production_bucket(request, production):
    return granted_bucket(production, request.node)


def granted_bucket(production, item):
    """A bucket of the test's own, with the grants that the rules give it."""
    rules = item.stash.get(RULES_OF_TEST, {})
    has_tables = item.nodeid.partition("/")[0] in TABLE_FOLDERS
    name = production.make_bucket(
        versioned="unversioned" not in rules,
        encrypted="unencrypted" not in rules,
        managed=has_tables and "unmanaged" not in rules,
    )
    targets = [f"s3://{name}/"]
    if has_tables and "warehouse" in rules:
        targets.append(name)
    elif has_tables:
        production.add_neighbour(name)
        targets = [f"{name}/db", f"s3://{name}/db/"]
    for target in targets:
        production.grant("admin" if "admin" in rules else "write", target)
    return name
