#!/usr/bin/env python3
"""Runs a checkout of ceph/s3-tests against firnd over HTTPS and compares what fails with what is known to fail.

    build/venv/bin/python tests/conformance/s3_tests.py CHECKOUT PYTHON [--sites 1|2] [--groups A,B] [pytest arguments]

CHECKOUT is a clone at the commit named in README.md beside this file, PYTHON an interpreter that has the suite's
requirements. FIRND names the server to test. Exits with 0 if every test ran and exactly the listed tests failed.
"""

import base64
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ElementTree

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))

from behind_haproxy import await_users, balanced_sites  # noqa: E402
from identity_groups import adapted, identity_users  # noqa: E402

from harness import oidc  # noqa: E402
from harness.identities import make_account  # noqa: E402
from harness.server import FirnServer  # noqa: E402
from harness.tiers import CREDENTIALS, Tier  # noqa: E402

FILES = ("test_s3.py", "test_headers.py", "test_iam.py", "test_sts.py")
GROUP_OF_FILE = {"test_headers": "authentication headers", "test_iam": "IAM", "test_sts": "STS"}
IDENTITY_GROUPS = ("IAM", "STS")
# The suite names the last two.
MASTER_KEYS = ("default", "testkey-1", "testkey-2")
TIERS = ("WARM", "COLD")
# The suite waits in multiples of its interval. A rule is due up to one day after its days have passed, as on AWS.
DAY_SECONDS, INTERVAL_SECONDS = 7, 8
WAITING_PROCESSES = 8
PLUGINS = ("-p", "acls_on", "-p", "no_tier_writes")

# The first that fits a test's name is its group; what fits none is about objects and nothing more.
GROUPS = [
    ("bucket logging", r"bucket_logging"),
    ("lifecycle", r"^lifecycle|^restore_|^read_through|delete_marker_expiration"),
    ("object lock", r"^object_lock"),
    ("POST forms", r"^post_object"),
    ("SSE-C", r"sse_c|^encrypted_transfer"),
    ("SSE-S3 and KMS", r"encrypt|sse_|_enc_|copy_enc|copy_part_enc|kms"),
    ("CORS", r"cors"),
    ("presigned", r"presign|x_amz_expires|raw_|put_authenticated"),
    ("usage", r"usage"),
    ("policy", r"policy|public_block|block_public|ignore_public|ownership|restrict_public|create_bucket_object_writer|"
               r"create_bucket_bucket_owner"),
    ("tagging", r"(?<![en])tag"),
    ("checksums", r"checksum|cksum"),
    ("conditional", r"if_?(none?)?_?match|ifmodified|ifunmodified"),
    ("versioning", r"version|delete_marker"),
    ("ACL", r"acl|grants|access_bucket|anon_put_write"),
    ("multi-delete", r"multi_object"),
    ("range", r"ranged"),
    ("list v2", r"listv2|bucketv2"),
    ("copy", r"^object_copy"),
    ("multipart", r"multipart|upload_part"),
    ("list v1", r"^bucket_list_|basic_key_count"),
    ("metadata", r"metadata|write_cache_control|write_expires|content_encoding"),
    ("bucket-basic", r"bucket"),
]
WANTED = ("bucket-basic", "object-basic", "list v1", "list v2", "range", "copy", "multipart", "multi-delete", "conditional",
          "checksums", "presigned", "metadata", "tagging", "authentication headers", "CORS", "versioning",
          "object lock", "lifecycle", "policy", "ACL", "POST forms", "SSE-C", "SSE-S3 and KMS", "IAM", "STS")


def group_of(name, file):
    for stem, group in GROUP_OF_FILE.items():
        if stem in file:
            return group
    bare = name.removeprefix("test_").partition("[")[0]
    return next((group for group, pattern in GROUPS if re.search(pattern, bare)), "object-basic")


def listed(name):
    """Tests and reasons of one list: a name, white space, the reason."""
    lines = (HERE / name).read_text().splitlines()
    return dict(line.split(None, 1) for line in lines if line and not line.startswith("#"))


def firn_users(server):
    """Creates an account for each of the suite's users."""

    def account(section):
        name = section.replace(" ", "-")
        made = make_account(server, name, f"{name}@example.com")
        return {"display_name": name, "user_id": made.canonical_id, "email": f"{name}@example.com",
                "access_key": made.access_key, "secret_key": made.secret_key, "tenant": made.account}

    users = {section: account(section) for section in ("s3 main", "s3 alt", "s3 tenant", "iam", "iam root", "iam alt root")}
    users["s3 main"] |= {"api_name": "default", "storage_classes": ",".join(TIERS), "lc_debug_interval": INTERVAL_SECONDS}
    return users


def configuration(port, users):
    sections = {"DEFAULT": {"host": "localhost", "port": port, "is_secure": True, "ssl_verify": False},
                "fixtures": {"bucket prefix": "firn-{random}-"}} | users
    return "".join(f"[{name}]\n" + "".join(f"{k} = {v}\n" for k, v in values.items()) for name, values in sections.items())


def certificate(folder):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
                    "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-keyout",
                    folder / "tls.key", "-out", folder / "tls.pem"], check=True, capture_output=True)


def master_keys():
    return {"FIRN_MASTER_KEY": ",".join(f"{name}:{base64.b64encode(os.urandom(32)).decode()}" for name in MASTER_KEYS)}


def firn_over_tls(folder, flags=()):
    """A server that has started, with its drives in `folder`."""
    certificate(folder)
    return FirnServer(folder / "data", scheme="https", ca_file=folder / "tls.pem", environment=master_keys(),
                      flags=["--tls-cert", str(folder / "tls.pem"), "--tls-key", str(folder / "tls.key"), *flags]).start()


def run_suite(suite, folder, port, users, arguments):
    """Asks the server at `port`. Name, group and outcome of every test that ran. `suite`: a checkout and its interpreter."""
    checkout, python = suite
    (folder / "s3tests.conf").write_text(configuration(port, users))
    environment = {n: v for n, v in os.environ.items() if not n.startswith("AWS_")}
    environment |= {"S3TEST_CONF": str(folder / "s3tests.conf"), "AWS_EC2_METADATA_DISABLED": "true",
                    "AWS_DEFAULT_REGION": "us-east-1", "PYTHONWARNINGS": "ignore", "PYTHONPATH": str(HERE),
                    "SSL_CERT_FILE": str(folder / "tls.pem"), "REQUESTS_CA_BUNDLE": str(folder / "tls.pem")}
    subprocess.run([python, "-m", "pytest", "-q", "--tb=line", "-p", "no:cacheprovider", f"--junitxml={folder / 'report.xml'}",
                    *arguments], cwd=checkout, env=environment)
    return outcomes_in(folder / "report.xml")


def outcomes_in(report):
    for case in ElementTree.parse(report).getroot().iter("testcase"):
        found = {child.tag for child in case}
        outcome = "failed" if found & {"failure", "error"} else "skipped" if "skipped" in found else "passed"
        yield case.get("name"), group_of(case.get("name"), case.get("classname")), outcome


@contextlib.contextmanager
def firn_with_tiers(folder, flags, sites):
    """A server, or a load balancer before `sites` sites, whose tiers are buckets of a further server."""
    folder.mkdir()
    with contextlib.ExitStack() as running:
        remote = FirnServer(folder / "remote", credentials=CREDENTIALS).start()
        running.callback(remote.stop)
        if sites:
            server = running.enter_context(balanced_sites(folder, sites, flags, master_keys()))
        else:
            server = firn_over_tls(folder, flags)
            running.callback(server.stop)
        for number, each in enumerate(server.servers if sites else [server]):
            for name in TIERS:
                Tier(remote, name, f"{name.lower()}{number}").add(each)
        yield server


def through_balancer(front, users):
    """The suite's sections, once every site knows the users."""
    await_users(front.servers, users)
    return users | {"DEFAULT": {"host": front.host, "port": front.port, "is_secure": True, "ssl_verify": False}}


def tests_of(checkout):
    """The file and name of every test."""
    for file in (f"s3tests/functional/{file}" for file in FILES):
        names = re.findall(r"^def (test_\w+)", (pathlib.Path(checkout) / file).read_text(), re.MULTILINE)
        yield from ((file, name) for name in dict.fromkeys(names))


def needs_short_day(file, name):
    """The tests of x-amz-expiration compare it with real days."""
    return group_of(name, file) == "lifecycle" and "_header_" not in name


def run_claimed(suite, claimed, folder, arguments, sites):
    """The IAM and STS groups run beside the others, because one of their tests sleeps for 15 minutes."""
    tests = [f"{file}::{name}" for file, name in claimed if group_of(name, file) in IDENTITY_GROUPS]
    identity = run_identity_groups(suite, folder / "identity", [*PLUGINS, *tests, *arguments], sites) if tests else []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        beside = pool.submit(list, identity)
        return [*run_s3_groups(suite, claimed, folder, arguments, sites), *beside.result()]


def run_s3_groups(suite, claimed, folder, arguments, sites):
    """The tests that wait for lifecycle rules run in parallel."""
    for short_day, flags, options in [(False, [], []), (True, ["--lifecycle-day", f"{DAY_SECONDS}s"], [f"-n{WAITING_PROCESSES}"])]:
        tests = [f"{file}::{name}" for file, name in claimed
                 if needs_short_day(file, name) == short_day and group_of(name, file) not in IDENTITY_GROUPS]
        if not tests:
            continue
        inner = folder / ("short-day" if short_day else "real-day")
        with firn_with_tiers(inner, flags, sites) as server:
            users = through_balancer(server, firn_users(server)) if sites else firn_users(server)
            yield from run_suite(suite, inner, server.port, users, [*PLUGINS, *options, *tests, *arguments])


def run_identity_groups(suite, folder, arguments, sites):
    """Without `sites` over HTTP, because these tests make clients that verify certificates."""
    with contextlib.ExitStack() as running:
        provider = running.enter_context(oidc.Provider())
        if sites:
            server = running.enter_context(balanced_sites(folder, sites, [], {}))
        else:
            server = FirnServer(folder / "data").start()
            running.callback(server.stop)
        users = identity_users(server, provider, firn_users(server))
        users["DEFAULT"] = {"host": server.host, "port": server.port, "is_secure": False}
        if sites:
            users = through_balancer(server, users)
        yield from run_suite((adapted(suite[0], folder, provider), suite[1]), folder, server.port, users, arguments)


def differences(results, known, required):
    """The results that contradict the list of failures, and the `required` tests that have no result."""
    for name, _, outcome in results:
        if (outcome == "failed") != (name in known or name.partition("[")[0] in known):
            yield f"{name}: {outcome}"
    ran = {form for name, _, _ in results for form in (name, name.partition("[")[0])}
    yield from (f"{name}: did not run" for name in sorted(required - ran))
    if not results:
        yield "no test ran"


def main(checkout, python, *arguments):
    # The suite runs in another directory. A virtual environment's interpreter must stay a symbolic link.
    checkout, python = os.path.abspath(checkout), os.path.abspath(python) if os.sep in python else python
    groups, sites = WANTED, 0
    if arguments[:2] in (("--sites", "1"), ("--sites", "2")):
        sites, arguments = int(arguments[1]), arguments[2:]
    if arguments[:1] == ("--groups",):
        groups, arguments = arguments[1].split(","), arguments[2:]
    if unknown := set(groups) - set(WANTED):
        return f"unknown groups {sorted(unknown)}; the groups are: {', '.join(WANTED)}"
    known, excluded = listed("s3-tests-failures.txt"), listed("s3-tests-excluded.txt")
    counts = collections.Counter((group_of(name, file), "excluded") for file, name in tests_of(checkout) if name in excluded)
    claimed = [(file, name) for file, name in tests_of(checkout) if name not in excluded and group_of(name, file) in groups]
    with tempfile.TemporaryDirectory(prefix="firn-s3-tests-") as folder:
        results = run_claimed((checkout, python), claimed, pathlib.Path(folder), arguments, sites)
    counts.update((group, outcome) for _, group, outcome in results)
    # Arguments for pytest may select fewer tests.
    required = set() if arguments else {name for _, name in claimed} | set(known if groups == WANTED else ())
    surprises = list(differences(results, known, required))
    for group in groups:
        outcomes = ("passed", "failed", "skipped", "excluded")
        print(f"{group:24}" + "".join(f"{counts[group, outcome]:4} {outcome}" for outcome in outcomes))
    print(*surprises or ["as listed"], sep="\n")
    return 1 if surprises else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 2 else __doc__)
