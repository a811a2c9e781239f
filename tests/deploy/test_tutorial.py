"""Runs the shell blocks of the README and the tutorial as written, in a network that has only loopback.

Two things are prepared: `./dev build` is left out, and pip finds its packages in the tests' own environment.
"""

import json
import os
import pathlib
import re
import shutil
import sys
import sysconfig
import time
import urllib.request

import pytest

from deploy.test_addresses import own_network  # noqa: F401
from harness.manual import DOCS, Terminal, blocks_of, set_up_block
from harness.server import REPOSITORY, find_binary

README = REPOSITORY / "README.md"
TUTORIAL = DOCS / "tutorial.md"


def is_ready():
    try:
        with urllib.request.urlopen("http://127.0.0.1:9000/firn/health/ready", timeout=5):
            return True
    except OSError:
        return False


class Reader:
    """Follows a page in two terminals: the server's and the clients'."""

    def __init__(self, home, programs):
        checkout = home / "firn"
        (checkout / "build" / "release").mkdir(parents=True)
        (checkout / "build" / "release" / "bin").symlink_to(programs)
        environment = {"HOME": str(home), "PATH": f"{pathlib.Path(sys.executable).parent}:{os.defpath}",
                       "PYTHONPATH": sysconfig.get_path("purelib"), "PIP_NO_INDEX": "1",
                       "AWS_EC2_METADATA_DISABLED": "true"}
        self.server, self.client = Terminal(checkout, environment), Terminal(checkout, environment)

    def start_server(self, script):
        self.server.type(f"{script}exit\n")
        deadline = time.monotonic() + 120
        while not is_ready():
            assert self.server.process.poll() is None and time.monotonic() < deadline, self.server.close()
            time.sleep(0.05)

    def follow(self, page):
        """A `text` block is the output of the block before it. Returns the last output."""
        printed = ""
        for language, text in blocks_of(page.read_text()):
            assert language in ("sh", "text"), f"this block would not be run:\n{text}"
            script = text.removeprefix("./dev build\n")
            if language == "text":
                pattern = ".*".join(re.escape(part.strip("\n")) for part in text.split("…"))
                assert re.fullmatch(pattern, printed.strip("\n"), re.S), f"expected:\n{text}\nprinted:\n{printed}"
            elif re.search(r"\bfirnd --", script):
                self.start_server(script)
            else:
                if not is_ready():
                    self.server.run(script)
                printed = self.client.run(script)
        return printed


@pytest.fixture
def programs():
    return find_binary().resolve().parent


@pytest.fixture
def reader(programs, own_network, tmp_path):  # noqa: F811
    made = Reader(tmp_path, programs)
    yield made
    made.client.close()
    made.server.close()
    shutil.rmtree(tmp_path)


def sign_in_to_console(page):
    text = page.read_text()
    url = re.search(r"http://127\.0\.0\.1:(?!9000)\d+", text)[0]
    user, password = re.search(r"[Ss]ign in as `(.+?)` with `(.+?)`", text).groups()
    request = urllib.request.Request(
        f"{url}/console/v1/session", json.dumps({"access_key": user, "secret_key": password}).encode(),
        {"Origin": url, "X-Firn-CSRF": "none", "Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=60) as response:
        assert response.headers["Set-Cookie"]


def test_the_readme_works_as_written(reader):
    assert "db.weather" in reader.follow(README)
    sign_in_to_console(README)


def test_the_tutorial_works_as_written(reader):
    assert "rows: 3000" in reader.follow(TUTORIAL)
    sign_in_to_console(TUTORIAL)


@pytest.mark.parametrize("markdown", [
    "```sh\nfirn no-such-command\ntrue\n```\n",
    "```sh\ncd missing && true\n```\n",
    "```sh\necho 'files: 2'\n```\n```text\nfiles: 1…\n```\n",
    "```python\npass\n```\n",
], ids=["command", "list of commands", "output", "language"])
def test_a_wrong_page_fails(reader, tmp_path, markdown):
    (tmp_path / "page.md").write_text(markdown)
    with pytest.raises(AssertionError):
        reader.follow(tmp_path / "page.md")


@pytest.mark.parametrize("page", [README, TUTORIAL], ids=["readme", "tutorial"])
def test_the_page_repeats_the_set_up_block_and_names_commands_of_dev(page):
    assert set_up_block() in page.read_text()
    named = set(re.findall(r"\./dev (\w+)", page.read_text()))
    scripts = "".join(path.read_text() for path in [REPOSITORY / "dev", *(REPOSITORY / "tools/dev").glob("*.sh")])
    assert "build" in named and named <= set(re.findall(r"^cmd_(\w+)\(\)", scripts, re.M))
