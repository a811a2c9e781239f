"""Scheduled and requested metadata backups of one machine, and restores from where they lie."""

import json
import shutil
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.backups import (
    STORE_KEYS,
    Bucket,
    Directory,
    await_backup,
    backup_failure,
    last_backup,
    lose_metadata,
    number_of,
    offline,
    restore,
    series_of,
)
from harness.clocks import DAY, move_clock
from harness.cluster import clock_of
from harness.firn import Firn
from harness.identities import allow, make_user
from harness.metadata_rows import decompressed
from harness.server import DidNotStart
from harness.support_bundle import leaks, unpack
from harness.tier_proxy import TierProxy, s3_error
from harness.tiers import wait_until


@pytest.fixture
def folder(tmp_path):
    return Directory(tmp_path / "backups")


@pytest.fixture
def vault(make_server):
    return Bucket(make_server("store", credentials=STORE_KEYS).start())


@pytest.fixture(params=["folder", "vault"])
def target(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def proxy(vault):
    with TierProxy(vault.store) as started:
        vault.settings["FIRN_BACKUP_URL"] = started.url
        yield started


def fill(server, rng, small=3):
    s3 = server.client()
    s3.create_bucket(Bucket="bkt")
    bodies = {"large": rng.randbytes(300_000)} | {f"small-{i}": rng.randbytes(16_000) for i in range(small)}
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda key: s3.put_object(Bucket="bkt", Key=key, Body=bodies[key]), bodies))
    return bodies


def assert_serves(server, bodies):
    s3 = server.client()
    assert s3.list_objects_v2(Bucket="bkt")["KeyCount"] == len(bodies)
    for key in list(bodies)[:10]:
        assert s3.get_object(Bucket="bkt", Key=key)["Body"].read() == bodies[key]


def drive_files(server):
    return {path: path.stat().st_mtime_ns for drive in server.drives for path in drive.rglob("*")}


def test_the_schedule_keeps_the_newest_and_the_newest_is_restored(make_server, target, rng):
    foreign = {"notes.txt": b"x", f"firn-{'0' * 32}-000009-20200101T000000Z-00000000-00000000.backup": b"x"}
    for name, body in foreign.items():
        target.write(name, body)
    server = target.schedule(make_server()).start()
    bodies = fill(server, rng)
    number = number_of(await_backup(server)) + 3
    wait_until(lambda: number_of(last_backup(server)) >= number)
    target.schedule(server, "1h").restart()
    wait_until(lambda: "no backup is due" in Firn(server).text("jobs") or "verified" in Firn(server).text("jobs"))
    listed = [row["name"] for row in Firn(server).json("metadata", "list-backups")["backups"]]
    assert listed[-1] == last_backup(server) and len(listed) in (2, 3), "a kill may precede the removal"
    assert set(target.files()) == {*listed, *foreign}
    assert not backup_failure(server) and "backup    " in Firn(server).text("status")

    lose_metadata(server)
    assert listed[0] in offline("list-backups", target.location, environment=target.settings).stdout
    done = restore(server, target.location, "--json", environment=target.settings)
    assert json.loads(done.stdout)["backup"] == f"{target.location}/{listed[-1]}", done
    assert_serves(server.start(), bodies)


def test_a_backup_in_several_parts_is_restored_with_credentials_from_a_file(make_server, vault, rng, tmp_path):
    server = make_server().start()
    bodies = fill(server, rng, small=600)
    keys = tmp_path / "keys"
    keys.write_text("FIRN_REMOTE_ACCESS_KEY={}\nFIRN_REMOTE_SECRET_KEY={}\n".format(*STORE_KEYS))
    flags = ["--url", vault.store.endpoint, "--credentials-file", keys]
    written = Firn(server).json("metadata", "backup", vault.location, *flags)
    [name] = vault.files()
    assert written == {"file": f"{vault.location}/{name}", "bytes": len(vault.read(name))}
    assert vault.s3.head_object(Bucket="vault", Key=f"nightly/{name}")["ETag"].endswith('-2"')
    assert vault.uploads() == []
    assert [path for path in drive_files(server) if "snapshot-" in path.name] == []
    assert "backup" not in server.status()

    lose_metadata(server)
    done = restore(server, written["file"], *flags)
    assert done.returncode == 0, done
    assert_serves(server.start(), bodies)


def test_a_dash_is_standard_output_and_standard_input(make_server, rng):
    server = make_server().start()
    bodies, firn = fill(server, rng, small=150), Firn(server)
    done = subprocess.run(firn.command("metadata", "backup", "-"), capture_output=True, env=firn.full_environment(),
                          cwd=server.root, timeout=60, check=True)
    assert done.stdout.startswith(b"FIRNBAK") and not (server.root / "-").exists()
    assert firn.run("metadata", "backup", "-", "--json").returncode == 2
    lose_metadata(server)
    assert "standard input is not a valid backup" in restore(server, "-", stdin=done.stdout[:-1]).stderr
    assert restore(server, "-", stdin=done.stdout).returncode == 0
    assert_serves(server.start(), bodies)


def test_a_missing_directory_is_explained_as_one_on_the_server(make_server):
    assert "The path is on the server" in Firn(make_server().start()).refused("metadata", "backup", "absent/file")


def test_the_right_to_write_a_file_on_the_server_exports_nothing(make_server):
    server = make_server().start()
    user = make_user(server, allow(["firn:BackupMetadata", "firn:Get*", "firn:List*"]))
    firn = Firn(server, {"FIRN_ROOT_USER": user.access_key, "FIRN_ROOT_PASSWORD": user.secret_key,
                         "FIRN_REMOTE_ACCESS_KEY": "a", "FIRN_REMOTE_SECRET_KEY": "b"})
    firn.text("metadata", "backup", "file")
    assert "AccessDenied" in firn.run("metadata", "backup", "-").stderr
    assert "AccessDenied" in firn.refused("metadata", "backup", "s3://bkt", "--url", server.endpoint)


def test_a_damaged_or_foreign_backup_changes_nothing_on_the_drives(make_server, target):
    server = target.schedule(make_server(), keep=100).start()
    target.await_number(2)
    lose_metadata(server)
    *_, previous, newest = target.backups()
    body = bytearray(target.read(newest))
    body[len(body) - 100] ^= 1
    target.write(newest, bytes(body))
    target.write(newest.replace("-0000", "-0099", 1) + ".partial", target.read(previous))
    before = drive_files(server)
    done = restore(server, target.location, environment=target.settings)
    assert done.returncode == 2 and f"{newest} is not a valid backup" in done.stderr and previous in done.stderr, done
    assert restore(server, f"{target.location}/absent", environment=target.settings).returncode == 2
    assert drive_files(server) == before

    other = make_server("other").start()
    lose_metadata(other)
    before = drive_files(other)
    assert "no backup of these drives' cluster" in restore(other, target.location, environment=target.settings).stderr
    assert "is from cluster" in restore(other, f"{target.location}/{previous}", environment=target.settings).stderr
    assert drive_files(other) == before
    assert restore(server, f"{target.location}/{previous}", environment=target.settings).returncode == 0


def test_a_failure_is_listed_and_cleared(make_server, folder):
    server = folder.schedule(make_server()).start()
    await_backup(server)
    away = folder.path.rename(folder.path.with_name("away"))
    wait_until(lambda: backup_failure(server))
    assert "No such file or directory" in backup_failure(server)
    away.rename(folder.path)
    wait_until(lambda: not backup_failure(server))


def test_a_backup_that_reads_back_damaged_is_removed_and_replaces_none(make_server, vault, proxy):
    def damage(request):
        if request.method == "PUT":
            return proxy.wire.put(request.path, body=request.body[:-50] + bytes(50))
        return None

    server = vault.schedule(make_server(), keep=1).start()
    await_backup(server)
    proxy.script = damage
    wait_until(lambda: backup_failure(server))
    assert "reading the backup back failed" in backup_failure(server)
    good = last_backup(server)
    wait_until(lambda: vault.backups() == [good])
    proxy.script = lambda request: None
    wait_until(lambda: not backup_failure(server) and good not in vault.backups())


def test_a_backup_that_was_uploaded_before_a_crash_is_verified_and_not_repeated(make_server, vault, proxy):
    reading = threading.Event()

    def hold_back(request):
        if request.method != "HEAD":
            return None
        reading.set()
        return s3_error(503, "SlowDown")

    proxy.script = hold_back
    server = vault.schedule(make_server(), "1h").start()
    assert reading.wait(60) and last_backup(server) is None
    server.kill()
    proxy.script = lambda request: None
    assert [await_backup(server.start())] == vault.backups() and number_of(last_backup(server)) == 1


def test_a_stop_does_not_wait_for_a_silent_store(make_server, vault):
    vault.store.suspend()
    server = vault.schedule(make_server()).start()
    time.sleep(0.5)
    assert server.stop(seconds=15) == 0


def test_a_restored_store_deletes_no_earlier_backup(make_server, folder):
    server = folder.schedule(make_server()).start()
    folder.await_number(3)
    lose_metadata(server)
    earlier = folder.backups()
    assert restore(server, folder.location).returncode == 0
    Firn(server.start()).run("deletion", "resume")
    folder.await_number(number_of(earlier[-1]) + 4)
    wait_until(lambda: len(folder.backups()) == len(earlier) + 2)
    assert folder.backups()[:len(earlier)] == earlier


def test_a_store_and_its_copy_delete_none_of_their_common_backups(make_server, folder):
    server = folder.schedule(make_server(), keep=4).start()
    folder.await_number(2)
    assert server.stop() == 0
    common, copy = folder.backups(), folder.schedule(make_server("copy"), keep=4)
    for drive, copied in zip(server.drives, copy.drives, strict=True):
        subprocess.run(["cp", "-a", "--sparse=always", drive, copied], check=True)
    copy.launch()
    server.start()
    folder.await_number(number_of(common[-1]) + 14)
    lose_metadata(server, copy.await_ready())
    assert set(common) <= set(folder.backups()) and len(set(map(series_of, folder.backups()))) == 3
    assert "two stores wrote backups here" in restore(server, folder.location).stderr


def test_a_wrong_clock_neither_ages_out_backups_nor_stops_the_schedule(make_server, folder, tmp_path):
    server = folder.schedule(make_server(), "1h", keep=3).start()
    first = await_backup(server)
    server.stop()
    clock, plain = tmp_path / "clock", server.environment
    clock.write_text("+400d")
    server.environment = plain | clock_of(clock)
    server.start()
    folder.await_number(2)
    for days in (800, 1200):
        move_clock(clock, days * DAY, server)
        time.sleep(1.2)  # The schedule looks at the clock once a second.
    server.stop()
    server.environment = plain
    server.start()
    wait_until(lambda: number_of(last_backup(server)) == 3)
    assert folder.backups()[0] == first and len(folder.backups()) == 3
    lose_metadata(server)
    assert folder.backups()[-1] in restore(server, folder.location).stdout


def test_the_store_itself_is_no_target(make_server, tmp_path):
    server = make_server().start()
    own = Bucket(server)
    firn = Firn(server, Firn(server).environment | own.settings)
    assert "this store itself" in firn.refused("metadata", "backup", own.location)
    own.schedule(server).restart()
    wait_until(lambda: backup_failure(server))
    assert "this store itself" in backup_failure(server) and own.backups() == []

    inside, link = server.drives[1] / "backups", tmp_path / "link"
    inside.mkdir()
    link.symlink_to(inside)
    server.environment["FIRN_BACKUP_TARGET"] = str(link)
    server.restart()
    wait_until(lambda: "lies in the drive" in backup_failure(server))
    server.environment["FIRN_BACKUP_TARGET"] = str(inside)
    with pytest.raises(DidNotStart, match="lies in the drive"):
        server.restart()
    shutil.rmtree(inside)


@pytest.mark.parametrize(("settings", "expected"), [
    ({"TARGET": "backups"}, "absolute path or s3://"),
    ({"TARGET": "s3://vault"}, "needs --backup-url"),
    ({"TARGET": "s3://me:hidden@vault", "URL": "http://127.0.0.1:1", "ACCESS_KEY": "a", "SECRET_KEY": "b"},
     "invalid bucket"),
    ({"TARGET": "s3://vault", "URL": "http://me:hidden@127.0.0.1:1", "ACCESS_KEY": "a", "SECRET_KEY": "b"},
     "must be http"),
    ({"KEEP": "0"}, "from 1 to 1000"),
    ({"INTERVAL": "0"}, "from 1s"),
])
def test_invalid_settings_stop_the_start(make_server, settings, expected):
    server = make_server(environment={f"FIRN_BACKUP_{name}": value for name, value in settings.items()})
    with pytest.raises(DidNotStart, match=expected):
        server.start()
    assert "hidden" not in server.log_text() and not server.drives[0].exists()


def test_the_keys_are_in_no_status_log_bundle_or_backup(make_server, vault):
    server = vault.schedule(make_server(flags=["--log-level", "trace"]), "1h").start()
    backup = vault.read(await_backup(server))
    server.environment |= {"FIRN_BACKUP_SECRET_KEY": "a-wrong-secret-91c2", "FIRN_BACKUP_INTERVAL": "1s"}
    server.restart()
    wait_until(lambda: backup_failure(server))
    files = unpack(server.root / Firn(server).json("support-bundle")["file"])
    files |= {"log": server.log_path.read_bytes(), "backup": decompressed(backup)}
    assert leaks(files, {"user": STORE_KEYS[0], "secret": STORE_KEYS[1], "wrong": "a-wrong-secret-91c2"}) == []
