"""Daily and monthly restore points."""

import datetime
import re

from harness.clocked_table import clocked_table
from harness.firn import Firn
from harness.streams import DAY_MS, Stream, now_ms

DAY = 86_400


def points(table, pattern):
    return sorted(name for name in table.tags() if re.fullmatch(pattern, name))


def test_a_table_has_30_daily_and_12_monthly_points_after_400_days(make_server, tmp_path):
    with clocked_table(make_server, tmp_path) as table:
        clock = table.clock
        table.admin.policy(table.warehouse, managed="on", daily_points=30, monthly_points=12)
        table.advance((DAY + 15 * 3600 - clock.now_ms() // 1000 % DAY) % DAY)  # 15:00 UTC, after a batch's delay.
        rows = {}
        for day in range(400):
            if day > 365 or day % 7 == 0 or (clock.now() + datetime.timedelta(days=1)).day <= 2:
                table.refresh().checkpoint()
            for form in "firn-%Y-%m-%d", "firn-%Y-%m":
                rows[clock.now().strftime(form)] = table.checkpoints
            table.advance(DAY)
        table.refresh().checkpoint()
        table.advance(3600)

        today = clock.now()
        days = [(today - datetime.timedelta(days=back)).strftime("firn-%Y-%m-%d") for back in range(30, 0, -1)]
        this_month = today.year * 12 + today.month - 1
        months = [f"firn-{month // 12}-{month % 12 + 1:02}" for month in range(this_month - 12, this_month)]
        assert (points(table, r"firn-\d+-\d+-\d+"), points(table, r"firn-\d+-\d+")) == (days, months)
        table.job("empty-trash", older_than="0s")
        for name in days + months:
            assert table.ids_at(name) == list(range(1, rows[name] + 1)), name
        assert len(table.snapshot_ids()) <= 30 + 12 + 1


def test_a_requested_expiry_keeps_the_points_and_off_leaves_their_tags(server, warehouse):
    table, firn = Stream(server, warehouse).create(), Firn(server)
    table.time_ms = now_ms() - 5 * DAY_MS
    ids = table.checkpoint(6, every_ms=DAY_MS)
    policy = firn.json("table", "policy", table.full_name, "--daily-points", "3")["policy"]
    assert [policy[name]["value"] for name in ("daily_points", "monthly_points", "expire")] == ["3", "off", "off"]
    table.job("expire", older_than="0s")
    tags = table.tags()
    assert [tags[name] for name in sorted(tags)] == ids[2:5] and table.snapshot_ids() == ids[2:]

    firn.json("table", "policy", table.full_name, "--daily-points", "off")
    assert table.job("expire", older_than="0s")["counts"]["refs_removed"] == 0 and table.tags() == tags
    assert "daily_points must be" in firn.run("table", "policy", table.full_name, "--daily-points", "1001").stderr
