"""Runs a case of client_comparison with mc. Its alias "it" is the store, and "other" is the remote store.

A case's call is the command's arguments, and may end with "< FILE". Earlier lines are whole commands that prepare
the case. They may fail, because Firn does not serve all of them.
"""

import contextlib
import json
import os
import re
import select
import shlex
import subprocess
import zipfile

from harness import tiers
from harness.client_comparison import Outcome, fill
from harness.client_store import CORS, OTHER_SECRET, PUBLIC, READER, SECRET

# These commands do not end. Their first line is the result.
STREAMS = {"watch", "admin trace", "admin scanner status"}
# These may print nothing on MinIO. Firn must end them with an error.
SILENT_STREAMS = {"admin logs", "admin scanner trace"}
# These need a terminal, and get this input.
TYPED = {"idp ldap accesskey create-with-login": f"alice\n{SECRET}\n"}
FILES = {
    "reader.json": READER, "public.json": PUBLIC, "cors.xml": CORS, "tree/one.txt": "one", "tree/sub/two.txt": "two",
    "config.txt": "api list_quorum=optimal\n",
    "job.yaml": "expire:\n  apiVersion: v1\n  bucket: lake\n  prefix: logs/\n  rules:\n    - type: object\n",
    "alias.json": '{"url": "$url", "accessKey": "$access", "secretKey": "$secret", "api": "s3v4", "path": "auto"}',
    "lifecycle.json": '{"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "a/"}, '
                      '"Expiration": {"Days": 900}}]}',
}
ARCHIVES = {
    "iam.zip": {"iam-assets/users.json": json.dumps({"alice": {"secretKey": SECRET, "status": "enabled"}}),
                "iam-assets/policies.json": f'{{"reader": {READER}}}',
                "iam-assets/user_mappings.json": '{"alice": {"version": 1, "policy": "reader"}}'},
    "buckets.zip": {"lake/tagging.xml": "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"},
}


def prepare(store):
    """The configuration replaces mc's default aliases, which name public servers."""
    store.values |= {"first": SECRET, "second": OTHER_SECRET}
    aliases = {name: {"url": server.endpoint, "accessKey": server.access_key, "secretKey": server.secret_key,
                      "api": "s3v4", "path": "auto"}
               for name, server in (("it", store.server), ("other", store.remote))}
    for name, text in (FILES | {"mc/config.json": json.dumps({"version": "10", "aliases": aliases})}).items():
        (store.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (store.folder / name).write_text(fill(text, store))
    for name, members in ARCHIVES.items():
        with zipfile.ZipFile(store.folder / name, "w") as archive:
            for member, text in members.items():
                archive.writestr(zipfile.ZipInfo(member), text)


def spawn(folder, words, stdin, stdout):
    environment = {"HOME": str(folder), "TERM": "dumb", "MC_UPDATE": "off", "MC_JSON": "true", "MC_NO_COLOR": "true"}
    return subprocess.Popen([tiers.find_minio().with_name("mc"), "--config-dir", folder / "mc", *shlex.split(words)],
                            stdin=stdin, stdout=stdout, stderr=subprocess.STDOUT, text=True, cwd=folder,
                            env=environment,
                            start_new_session=True)


def start(folder, line):
    words, _, source = line.partition(" < ")
    with open(folder / source if source else os.devnull) as stdin:
        return spawn(folder, words, stdin, subprocess.PIPE)


def run_on_terminal(folder, words, typed):
    keyboard, terminal = os.openpty()
    process, output = spawn(folder, words, terminal, terminal), b""
    os.close(terminal)
    os.write(keyboard, typed.encode())
    with contextlib.suppress(OSError):  # A read fails once mc has closed the terminal.
        while select.select([keyboard], [], [], 120)[0]:
            output += os.read(keyboard, 4096)
    finish(process)
    os.close(keyboard)
    return output.decode(), process.returncode


def finish(process):
    try:
        return process.communicate(timeout=120)[0]
    finally:
        process.kill()


def commands(folder, words=""):
    """All commands that mc's help lists."""
    listed = re.search(r"^COMMANDS:\n(.*?)\n\s*\n", finish(start(folder, f"{words} --help")), re.DOTALL | re.MULTILINE)
    if not listed:
        return [words]
    return [command for name in re.findall(r"^  ([\w-]+)", listed[1], re.MULTILINE) if name != "help"
            for command in commands(folder, f"{words} {name}".strip())]


def parse(output):
    """The JSON documents and the other lines."""
    items = []
    while output := output.strip():
        try:
            item, end = json.JSONDecoder().raw_decode(output) if output.startswith("{") else (None, 0)
        except ValueError:
            end = 0
        if not end:
            item = output.partition("\n")[0]
            end = len(item)
        items.append(item)
        output = output[end:]
    return items


def error_of(item):
    if not isinstance(item, dict) or item.get("status") != "error":
        return None
    if not isinstance(error := item.get("error"), dict) or "cause" not in error:
        return json.dumps(item)
    return (error["cause"].get("error") or {}).get("Code") or f"{error['message']} {error['cause']['message']}"


def first_line(process, seconds):
    line = process.stdout.readline() if select.select([process.stdout], [], [], seconds)[0] else ""
    if any(map(error_of, parse(line))) or line.startswith("panic"):
        return line + finish(process), process.returncode
    process.kill()
    process.communicate()
    return line, 0


def output_and_status(store, command, arguments):
    if command in TYPED:
        return run_on_terminal(store.folder, f"{command} {arguments}", TYPED[command])
    process = start(store.folder, f"{command} {arguments}")
    if command in STREAMS or (command in SILENT_STREAMS and store.kind == "minio"):
        return first_line(process, 120 if command in STREAMS else 1)
    return finish(process), process.returncode


def run(store, case):
    *setup, arguments = fill(case.call, store).split("\n")
    for line in setup:
        finish(start(store.folder, line))
    output, status = output_and_status(store, case.method, arguments)
    if status < 0 or re.search(r"^(panic:|fatal error:|goroutine \d+ )", output, re.MULTILINE):
        return Outcome(crash=output or f"signal {-status}")
    assert not re.search("USAGE:|flag provided but not defined", output), f"the case misuses mc: {output}"
    items = parse(output)
    error = next(filter(None, map(error_of, items)), None)
    return Outcome(error=error or output.strip() or f"status {status}") if error or status else Outcome(items)
