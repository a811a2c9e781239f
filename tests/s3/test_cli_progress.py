"""Progress, Ctrl-C and --watch, as a person at a terminal sees them."""

import json
import re
import signal
import subprocess

import pytest

from harness.catalog import Rest
from harness.firn import Firn
from harness.server import lose
from harness.sites import Site, contents
from harness.table_jobs import small_files
from harness.terminal import OnTerminal
from harness.worker_gate import WorkerGate

# Each drive has about 1 MiB, so a scrub at this rate outlasts any test.
SLOW_SCRUB = "scrub", "--rate", "4KiB"


def fill(server, rng, count=40, size=100_000):
    s3 = server.client()
    s3.create_bucket(Bucket="data")
    for number in range(count):
        s3.put_object(Bucket="data", Key=str(number), Body=rng.randbytes(size))


@pytest.fixture
def firn(make_server, rng):
    server = make_server().start()
    fill(server, rng)
    return Firn(server)


def test_a_bar_shows_rate_and_time_left_and_is_erased_at_the_end(firn):
    with OnTerminal(firn, "scrub", "--rate", "300KiB") as shown:
        shown.expect(r"\[█+░+\] +\d+% Scrubbing: [\d.]+ [KM]iB of [\d.]+ MiB, [\d.]+ [KM]iB/s, \d+s left")
        assert shown.finish() == 0
    assert "\x1b[36m" in shown.output
    assert shown.screen() == firn.text("scrub", "--attach").splitlines()


def test_ctrl_c_says_that_the_job_continues_and_how_to_follow_it(firn):
    assert "no scrub has run on this node" in firn.refused("scrub", "--attach")
    with OnTerminal(firn, *SLOW_SCRUB) as shown:
        shown.expect("% Scrubbing")
        assert shown.interrupt() == -signal.SIGINT
    assert shown.screen() == ["Interrupted. The scrub continues on the server. To follow it, run: firn scrub --attach"]
    assert firn.refused("scrub").endswith("already running. To follow it, run: firn scrub --attach")

    with OnTerminal(firn, "scrub", "--attach", size=(10, 30), NO_COLOR="1", LC_ALL="C") as narrow:
        narrow.expect(r"(?s)(% Scrubbing.*){3}")
    assert len(narrow.screen()) == 1 and len(narrow.screen()[0]) < 30
    assert narrow.output.isascii()
    with OnTerminal(firn, "scrub", "--attach", NO_COLOR="1") as colourless:
        colourless.expect("% Scrubbing")
    assert not re.search(r"\x1b\[\d*m", colourless.output)
    with OnTerminal(firn, "scrub", "--attach", TERM="dumb") as dumb:
        dumb.expect(r"% Scrubbing.*\r\n")
        dumb.interrupt()
    assert "\x1b" not in dumb.output and "continues on the server" in dumb.output


def test_json_and_pipes_get_no_progress(firn):
    firn.server.wire().post("/firn/admin/v1/jobs/scrub", query={"bytes-per-second": "400000"})
    piped = firn.start("scrub", "--attach")
    with (OnTerminal(firn, "scrub", "--attach", "--json") as as_json,
          OnTerminal(firn, "scrub", "--attach", stdout=subprocess.PIPE) as paged):
        assert (as_json.finish(), paged.finish()) == (0, 0)
    assert json.loads(as_json.output)["damaged"] == 0
    assert paged.output == ""
    text, errors = piped.communicate(timeout=60)
    assert (text.splitlines()[-1], errors) == ("No damage found.", "")


def test_watch_redraws_within_the_screen_and_outlasts_a_restart(firn):
    with OnTerminal(firn, "status", "--watch", "--interval", 1, size=(10, 60)) as shown:
        shown.expect("6 of 6 in")
        firn.server.kill()
        shown.expect("ERROR: no response from")
        lose(firn.server, 0)
        firn.server.start()
        shown.expect(r"(?s)5 of 6 in.*\x1b\[J")
        assert shown.interrupt() == -signal.SIGINT
    screen = shown.screen()
    assert screen[0].startswith("firn status, every 1 s") and "more lines do not fit" in screen[8] and len(screen) <= 10
    assert "ERROR" not in "".join(screen)


def test_watch_prints_json_lines_and_ends_on_a_wrong_credential(server):
    with Firn(server).start("status", "--watch", "--interval", 1, "--json") as watching:
        statuses = [json.loads(watching.stdout.readline()) for _ in range(2)]
        watching.kill()
    assert [status["write_quorum"] for status in statuses] == [True, True]
    unknown = Firn(server, {"FIRN_ROOT_USER": server.access_key, "FIRN_ROOT_PASSWORD": "not-the-password"})
    assert "SignatureDoesNotMatch" in unknown.refused("status", "--watch")


def test_an_option_that_would_be_ignored_is_rejected(server):
    assert Firn(server).refused("status", "--interval", 1, code=2) == "--interval needs --watch"
    assert Firn(server).refused("drain-node", 1, "--stall-timeout", 1, code=2) == "--stall-timeout needs --wait"
    assert "--attach" in Firn(server).refused("scrub", "--attach", "--rate", 1, code=2)


def test_replace_drive_waits_for_the_rebuild(make_server, rng):
    server = make_server(flags=["--repair-rate", "1MiB"]).start()
    fill(server, rng, count=320, size=20_000)  # The rate sets the pause between batches of 64 small extents.
    server.stop()
    lose(server, 1)
    server.start().drives[1].mkdir()
    with OnTerminal(Firn(server), "replace-drive", 2, "--wait") as shown:
        shown.expect(r"% Repairing: \d+ of \d+ shards")
        assert shown.finish() == 0
    assert server.below_full_redundancy() == 0
    assert shown.screen()[-1] == "Its shards are rebuilt."


def test_site_add_and_resync_wait_for_the_sync(firn, make_server):
    east, west = Site("east", firn.server), Site("west", make_server("west").start())
    with OnTerminal(east.admin_for(west), *east.add_words(west), "--bandwidth", "1MiB", "--wait") as shown:
        shown.expect(r"% Syncing west: .* of 3\.8 MiB")
        assert shown.finish() == 0
    assert contents(west.s3, "data") == contents(east.s3, "data")
    assert "Finished the resync" in west.firn.text("site", "resync", "--bucket", "data", "--wait")
    assert [(row["state"], row["resyncs"]) for row in west.replicas()] == [("in_sync", 1)]


def test_an_import_shows_its_counts_and_continues_after_ctrl_c(firn, make_server):
    target = Firn(make_server("target").start())
    target.environment |= {"FIRN_REMOTE_ACCESS_KEY": firn.server.access_key,
                           "FIRN_REMOTE_SECRET_KEY": firn.server.secret_key}
    slowly = "--bandwidth", "20KiB", "--transfers", 1
    with OnTerminal(target, "import", "--url", firn.server.endpoint, *slowly) as shown:
        shown.expect(r"Copying data \(1 of 1\): [\d.]+ KiB")
        shown.interrupt()
    assert shown.screen() == ["Interrupted. The import continues on the server. To stop it, run: firn import --cancel"]
    assert target.json("import", "--status")["state"] == "running"


def test_a_table_job_shows_its_progress_and_then_only_its_result(make_server):
    server = make_server()
    gate = WorkerGate.of(server)
    server.start().client().create_bucket(Bucket="lake")
    Rest(server, "lake").create_namespace("db")
    table = small_files(server, "lake", files=3)
    gate.close()
    with OnTerminal(Firn(server), "table", "compact", table.full_name) as shown:
        shown.expect(r"% Running compact: \d+ of \d+")
        gate.open()
        assert shown.finish() == 0
    assert shown.screen()[0].startswith(f"{table.full_name}: Compacted 3 files into 1.")
