"""Folders and selections as ZIP archives: the response of the console's port, and the download in a browser."""

import io
import pathlib
import zipfile

import pytest
import requests
from playwright.sync_api import expect

from harness.archives import GIB, contents_of, put_batch, put_huge
from harness.audit import AuditFile
from harness.certificates import Authority
from harness.console import check_page, press
from harness.console_buckets import button, dialog, download, make_bucket, submit
from harness.console_client import SESSION, ConsoleClient
from harness.encryption import WRITE, master_keys
from harness.events import eventually
from harness.identities import allow, deny, make_user
from harness.tiers import await_tiered, make_tier, transition_rule  # noqa: F401

MIB = 1 << 20


def get_archive(client, bucket, prefix="", names=(), mode="", **options):
    return client.get(f"/api/{bucket}", params={"archive": mode, "prefix": prefix, "name": list(names)}, **options)


def test_odd_keys_neither_leave_the_folder_nor_overwrite_each_other(console_server, tmp_path):
    names = {
        "../up": ".%2E/up", "./here": "%2E/here", "/absolute": "_/absolute", "a//b": "a (2)/_/b", "a": "a",
        "a/c": "a (2)/c", "..\\back": "..%5Cback", "C:drive": "C%3Adrive (2)", "C%3Adrive": "C%3Adrive",
        "<b>\"it's\"": "%3Cb%3E%22it's%22", "line\nbreak": "line%0Abreak", "NUL.txt": "_NUL.txt", "dot.": "dot%2E",
        "README.md": "README.md", "readme.md": "readme (2).md", "full/": "full/_", "é" * 200: "é" * 120,
        "é" * 201: "é" * 120 + " (2)", "a b+c&d=%41.txt": "a b+c&d=%41.txt"}
    _, bucket = make_bucket(console_server, {f"top/{key}": key.encode() for key in names} | {
        "top/": b"", "top/empty/": b"", "top/nothing": b"", "topper": b"outside"})
    archive = get_archive(ConsoleClient(console_server).sign_in(), bucket, "top/").content

    files = {name: key.encode() for key, name in names.items()} | {"nothing": b""}
    assert contents_of(archive) == files | {"empty/": b""}
    folder = tmp_path / "extracted"
    zipfile.ZipFile(io.BytesIO(archive)).extractall(folder)
    assert {str(path.relative_to(folder)): path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()} == files


@pytest.mark.parametrize("prefix, names, status", [
    ("a", [], 400), ("", ["a/b"], 400), ("", [""], 400), ("", ["missing"], 404), ("", ["a/", "missing/"], 404),
    ("missing/", [], 404), ("", ["k" * 1025], 400)])
def test_a_bad_selection_is_rejected(console_server, prefix, names, status):
    _, bucket = make_bucket(console_server, {"a/b": b"x"})
    assert get_archive(ConsoleClient(console_server).sign_in(), bucket, prefix, names).status_code == status


def test_each_object_is_read_and_audited_as_a_get_object_of_the_user(make_server, tmp_path):
    server = make_server(flags=["--audit-log", str(tmp_path / "audit.log")]).with_console().start()
    s3, bucket = make_bucket(server, {"own/a": b"aaa", "own/denied": b"x", "own/tagged": b"x", "other/b": b"x"})
    s3.put_object_tagging(Bucket=bucket, Key="own/tagged", Tagging={"TagSet": [{"Key": "secret", "Value": "yes"}]})
    arn = f"arn:aws:s3:::{bucket}"
    user = make_user(server, [
        allow("s3:ListBucket", arn, Condition={"StringLike": {"s3:prefix": "own/*"}}),
        allow("s3:GetObject", f"{arn}/*", Condition={"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}),
        deny("s3:GetObject", f"{arn}/own/denied"),
        deny("s3:GetObject", Condition={"StringEquals": {"s3:ExistingObjectTag/secret": "yes"}})])
    client = ConsoleClient(server).sign_in(user)

    assert get_archive(ConsoleClient(server), bucket, "own/", ["a"]).status_code == 401
    assert get_archive(client, bucket, "own/", ["a"], headers={"Sec-Fetch-Site": "same-site"}).status_code == 403
    for prefix, names, culprit in (("other/", [], "other/"), ("own/", ["a", "tagged"], "own/tagged"),
                                   ("own/", [], "own/denied")):
        checked = get_archive(client, bucket, prefix, names, "check")
        assert (checked.status_code, f"Cannot read {culprit}: " in checked.text) == (403, True)
    with pytest.raises(requests.exceptions.ChunkedEncodingError, match="IncompleteRead"):
        get_archive(client, bucket, "own/")

    response = get_archive(client, bucket, "own/", ["a"], headers={"Range": "bytes=0-0"})
    assert contents_of(response.content) == {"a": b"aaa"}
    log, outer = AuditFile(tmp_path / "audit.log"), response.headers["x-amz-request-id"]
    assert eventually(lambda: log.read().get(outer))["operation"] == "ConsoleArchive"
    reads = [line for line in log.read().values() if line["operation"] == "GetObject"]
    assert [(line["resource"].partition("/")[2], line["status"], line["access_key"]) for line in reads] == [
        ("own/a", 200, user.access_key), ("own/denied", 403, user.access_key), ("own/a", 200, user.access_key)]
    assert (reads[-1]["target"], reads[-1]["sent_bytes"]) == ({"archive": outer}, 3)


@pytest.mark.parametrize("change", ["overwrite", "delete", "sign out"])
def test_a_change_during_the_download_makes_it_fail(console_server, change):
    """The first object is larger than the buffers of the connection, so the second one is not open yet."""
    s3, bucket = make_bucket(console_server, {"a": bytes(48 * MIB), "b": b"old"})
    client = ConsoleClient(console_server).sign_in()
    response = get_archive(client, bucket, stream=True)
    assert response.status_code == 200
    {"overwrite": lambda: s3.put_object(Bucket=bucket, Key="b", Body=b"new"),
     "delete": lambda: s3.delete_object(Bucket=bucket, Key="b"),
     "sign out": lambda: client.request("DELETE", SESSION)}[change]()
    with pytest.raises(requests.exceptions.ChunkedEncodingError, match="IncompleteRead"):
        b"".join(response.iter_content(MIB))


def test_encrypted_and_tiered_objects_download_over_tls(make_server, make_tier, open_console, tmp_path, rng):  # noqa: F811
    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("server")
    flags = ["--tls-cert", str(certificate), "--tls-key", str(key), "--lifecycle-day", "1s"]
    server = make_server(flags=flags, scheme="https", ca_file=authority.file, environment=master_keys())
    s3, bucket = make_bucket(server.with_console().start())
    bodies = {mode: rng.randbytes(300_000) for mode in WRITE}
    for mode, body in bodies.items():
        s3.put_object(Bucket=bucket, Key=f"d/{mode}", Body=body, **WRITE[mode])
    make_tier().add(server)
    s3.put_bucket_lifecycle_configuration(Bucket=bucket,
                                          LifecycleConfiguration={"Rules": [transition_rule("COLD", "d/plain")]})
    await_tiered(server, bucket, 1)

    page = open_console(server, f"/buckets/{bucket}")
    press(page, "button", "Download d/")
    expect(dialog(page)).to_contain_text("Cannot read d/c: ")
    check_page(page, "archive-failure")
    submit(page, "Done")
    s3.delete_object(Bucket=bucket, Key="d/c")
    name, archive = download(page, button(page, "Download d/"))
    assert (name, contents_of(archive)) == ("d.zip", {f"d/{mode}": bodies[mode] for mode in bodies if mode != "c"})


def test_a_selection_downloads_as_one_archive(console_server, open_console):
    _, bucket = make_bucket(console_server, {"in/a&b": b"1", "in/b": b"2", "in/c/d": b"3", "in/c/e/f": b"4"})
    page = open_console(console_server, f"/buckets/{bucket}?prefix=in/")
    for name in ("a&b", "c/"):
        press(page, "checkbox", f"Select {name}", key="Space")
    check_page(page, "selection")
    name, archive = download(page, button(page, "Download as ZIP"))
    assert (name, contents_of(archive)) == ("in.zip", {"a&b": b"1", "c/d": b"3", "c/e/f": b"4"})


def reset_peak(pid):
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")


def peak_mib(pid):
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024


def test_ten_thousand_objects_download_with_bounded_memory(make_server, browser, open_console, rng):
    server = make_server().with_console().start()
    s3, bucket = make_bucket(server)
    objects = {f"logs/{number // 100:03}/{number:05}.log": rng.randbytes(100) for number in range(10_000)}
    put_batch(server, bucket, objects)
    block = rng.randbytes(8 * MIB)
    put_huge(s3, bucket, "logs/large", block, GIB // 2)
    page = open_console(server, f"/buckets/{bucket}?prefix=logs/")
    expect(button(page, "Download all")).to_be_visible()

    processes = browser.new_browser_cdp_session().send("SystemInfo.getProcessInfo")["processInfo"]
    groups = {"server": [server.process.pid], "browser": [process["id"] for process in processes]}
    for pid in groups["server"] + groups["browser"]:
        reset_peak(pid)
    before = {name: sum(map(peak_mib, pids)) for name, pids in groups.items()}
    with page.expect_download() as started:
        button(page, "Download all").click()
    path = started.value.path()
    growth = {name: round(sum(map(peak_mib, pids)) - before[name]) for name, pids in groups.items()}
    print(f"{path.stat().st_size / MIB:.0f} MiB downloaded; growth of peak memory in MiB: {growth}")

    with zipfile.ZipFile(path) as archive:
        assert archive.testzip() is None
        assert archive.getinfo("large").file_size == GIB // 2
        assert {f"logs/{name}": archive.read(name) for name in archive.namelist() if name != "large"} == objects
    assert max(growth.values()) < 128, growth


def test_zip64_holds_more_than_65535_entries_up_to_the_limit(make_server):
    server = make_server().with_console().start()
    _, bucket = make_bucket(server, {"z": b"last"})
    folders = {f"f/{number:06}/": b"" for number in range(100_000)}
    put_batch(server, bucket, folders)
    client = ConsoleClient(server).sign_in()
    assert contents_of(get_archive(client, bucket, names=["f/"]).content) == folders
    rejected = get_archive(client, bucket)
    assert (rejected.status_code, "up to 100,000 objects" in rejected.text) == (400, True)


def test_zip64_holds_an_object_above_4_gib_and_one_behind_it(console_server, tmp_path):
    s3, bucket = make_bucket(console_server, {"z": b"last"})
    put_huge(s3, bucket, "huge", bytes(32 * MIB), 4 * GIB + 32 * MIB)
    with open(tmp_path / "sparse.zip", "w+b") as file:
        for chunk in get_archive(ConsoleClient(console_server).sign_in(), bucket, stream=True).iter_content(MIB):
            if chunk == bytes(MIB):
                file.seek(MIB, io.SEEK_CUR)
            else:
                file.write(chunk)
        archive = zipfile.ZipFile(file)
        assert archive.testzip() is None
        assert (archive.getinfo("huge").file_size, archive.read("z")) == (4 * GIB + 32 * MIB, b"last")
