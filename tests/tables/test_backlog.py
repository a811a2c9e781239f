"""The compaction backlog in `firn table show` and in the health list."""

import re

from harness import health
from harness.compaction import new_table, small_files
from harness.fast_clock import FastClock
from harness.firn import Firn
from harness.table_admin import AUTOMATIC, TableAdmin
from harness.table_jobs import await_checked


def test_show_gives_the_backlog_and_the_time_to_clear_it(server):
    admin, table = TableAdmin(server), new_table(server, partition_by=["region"])

    def shown():
        return re.search(r"Backlog +(.*)", Firn(server).text("table", "show", table.full_name))[1]

    due = small_files(table, 12)
    table.commit(due + small_files(table, 3, region="too few"))
    assert admin.show(table.full_name)["files"]["backlog_bytes"] == sum(f.fields["file_size_in_bytes"] for f in due)
    assert re.fullmatch("12 files, .*, speed not measured yet", shown())
    admin.compact(table.full_name)
    assert shown() == "none"
    table.commit(small_files(table, 20, region="b"))
    assert re.fullmatch("20 files, .*, about .* to clear", shown())


def test_a_backlog_that_grows_for_a_day_is_listed_until_it_is_cleared(make_server, tmp_path):
    clock = FastClock(tmp_path)
    server = make_server(environment=AUTOMATIC | clock.environment).start()
    admin, growing, constant = TableAdmin(server), new_table(server), new_table(server)
    for table in (constant, growing):
        admin.hold(table.full_name, "7d")
        table.commit(small_files(table, 50))
        await_checked(admin, table.full_name)
    growing.commit(small_files(growing, 5))
    clock.advance(73)  # Without a delay after commits, the scheduler's day has 72 s.
    for table in (constant, growing):
        admin.policy(table.full_name, min_input_files=5)  # Starts a run.
        await_checked(admin, table.full_name)
    health.raised(server, "table_backlog_growing", growing.full_name)
    assert len(health.problems(server, "table_backlog_growing")) == 1
    admin.hold(growing.full_name, "0s")
    health.cleared(server, "table_backlog_growing")
