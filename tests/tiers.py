"""A pytest plugin: selects the tests of a tier, and fails an unexpected skip."""

import os
import pathlib
import platform
import re

import pytest

# One short test for each kind of fault and for each slow part. With --smoke, these are the only slow tests that run.
SMOKE = {
    "kill -9": "fault/test_kill.py::test_nothing_acknowledged_is_lost_by_kill_9",
    "power cut": "fault/test_power_cut.py::test_nothing_acknowledged_is_lost_with_the_power[cache-xfs-default grace]",
    "missing drives": "fault/test_drives_gone.py::test_what_is_written_with_one_drive_out_survives_the_loss_of_another",
    "I/O errors": "fault/test_drive_fails.py::test_writes_that_fail_put_a_drive_out_and_lose_nothing",
    "hung drive": "fault/test_hung_drive.py::"
                  "test_a_drive_that_hangs_holds_up_writes_only_for_a_while_and_reads_not_at_all[with_metadata]",
    "bit rot": "fault/test_flipped_bytes.py::test_a_scrub_finds_every_flipped_byte_in_one_pass",
    "damaged metadata": "fault/test_metadata_tables.py::"
                        "test_backup_and_listing_are_complete_when_one_copy_of_a_table_is_damaged",
    "full drives": "fault/test_full_disk.py::test_drives_filled_by_others_refuse_writes_until_the_space_returns",
    "memory limit": "fault/test_resource_limits.py::test_large_transfers_succeed_or_get_503_under_a_memory_limit",
    "concurrent writers": "cluster/test_cluster.py::test_conditional_writes_through_all_nodes_are_linearizable",
    "leader failure": "cluster/test_failover.py::test_writes_go_on_soon_after_the_leader_is_killed",
    "one of three nodes": "cluster/test_three_nodes.py::test_each_node_is_killed_in_turn_before_and_after_the_moves",
    "node without its drives": "cluster/test_cluster.py::test_a_node_that_lost_all_its_drives_is_filled_again",
    "network partition": "cluster/test_cut_off.py::test_uploads_go_on_through_two_nodes_that_do_not_reach_each_other",
    "wrong clock": "cluster/test_wrong_clock.py::test_one_machine_recovers_without_a_restart_and_replays_the_reset",
    "drained drive": "cluster/test_growth.py::test_a_drained_drive_is_empty_and_may_go",
    "lost metadata": "cluster/test_last_resorts.py::test_a_backup_brings_a_cluster_back_whose_metadata_is_gone",
    "the page on faults": "fault/test_page.py",
    "console sign-in": "console/test_console_shell.py::"
                       "test_sign_in_by_keyboard_opens_the_requested_page_and_sign_out_ends_it",
    "console upload": "console/test_console_objects.py::test_dropped_and_picked_files_arrive_unchanged",
    "console isolation": "console/test_console_security.py::test_uploaded_documents_never_run_in_the_consoles_origin",
    "console cookie": "console/test_console_security.py::test_a_page_on_the_s3_port_cannot_act_with_the_cookie",
}
# A test is slow if it is in one of these folders, uses one of these fixtures, or is in that list.
SLOW_FOLDERS = ("fault/", "cluster/", "engines/")
SLOW_FIXTURES = {"browser", "debian_system", "other_stores"}
LONG_TESTS = [line for line in pathlib.Path(__file__).with_name("long_tests.txt").read_text().splitlines()
              if not line.startswith("#")]

# Reasons for a skip that ./dev cannot remove by installing a package.
EXPECTED_SKIPS = re.compile(
    r"docker compose:|this machine has no IPv6|no (MinIO|opa|vault|seaweedfs|garage):|only with --engines"
    r"|not under the production profile:|\./dev earlier( 0\.[123]\.0)? builds it")
CAP_SYS_ADMIN = 21


def pytest_addoption(parser):
    parser.addoption("--smoke", action="store_true", help="of the slow tests, run only one of each kind")
    parser.addoption("--slow", action="store_true", help="run only the tests that --smoke leaves out")


def matches(item, name):
    return item.nodeid == name or item.nodeid.startswith((f"{name}[", f"{name}::"))


def is_left_out_of_smoke(item):
    slow = item.nodeid.startswith(SLOW_FOLDERS) or not SLOW_FIXTURES.isdisjoint(item.fixturenames)
    slow = slow or any(matches(item, name) for name in LONG_TESTS)
    return slow and not any(matches(item, name) for name in SMOKE.values())


def check_smoke_tests_exist(items):
    folders = tuple({item.nodeid.partition("/")[0] + "/" for item in items})
    for kind, name in SMOKE.items():
        if name.startswith(folders) and not any(matches(item, name) for item in items):
            raise pytest.UsageError(f"the smoke test for '{kind}' does not exist: {name}")


def pytest_collection_modifyitems(config, items):
    if config.getoption("--smoke") and config.getoption("--production", False):
        return  # production_rules.py makes that selection.
    if config.getoption("--smoke"):
        check_smoke_tests_exist(items)
    elif not config.getoption("--slow"):
        return
    slow = config.getoption("--slow")
    config.hook.pytest_deselected(items=[item for item in items if is_left_out_of_smoke(item) != slow])
    items[:] = [item for item in items if is_left_out_of_smoke(item) == slow]


def can_inject_faults():
    """Whether this process may mount file systems and create namespaces. An unprivileged container may not."""
    capabilities = re.search(r"^CapEff:\s*(\w+)", pathlib.Path("/proc/self/status").read_text(), re.M)
    devices = all(os.path.exists(device) for device in ("/dev/loop-control", "/dev/fuse"))
    return bool(int(capabilities[1], 16) >> CAP_SYS_ADMIN & 1) and devices and platform.machine() == "x86_64"


def fail_unexpected_skip(report):
    if not report.skipped or hasattr(report, "wasxfail"):
        return
    reason = report.longrepr[2]
    if can_inject_faults() and not EXPECTED_SKIPS.search(reason):
        report.outcome = "failed"
        report.longrepr = f"unexpected skip (tests/tiers.py lists the expected ones): {reason}"


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport():
    fail_unexpected_skip((yield).get_result())


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report():
    fail_unexpected_skip((yield).get_result())
