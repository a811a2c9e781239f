"""A page of docs/pipelines as the source of a test's settings, so that the manual gives what was run."""

import contextlib
import pathlib
import re
import shlex
import shutil
from collections.abc import Iterator

from engines.manual_settings import ManualSettings
from harness.firn import Firn
from harness.identities import Identity
from harness.manual import DOCS, blocks_of
from harness.own_network import loopback_only
from harness.server import FirnServer

# An empty value selects firnd's default, which the harness would otherwise replace with "manual".
FIRND_ENVIRONMENT = {"FIRN_TABLE_MAINTENANCE": "", "FIRN_DEFAULT_BUCKETS": "lake"}


class PipelinePage:
    """Code blocks come with the addresses and keys of the test in place of the page's."""

    def __init__(self, name: str, server: FirnServer) -> None:
        self.text = (DOCS / "pipelines" / f"{name}.md").read_text()
        self.server = server
        self.replacements = {"http://127.0.0.1:9000": server.endpoint}

    def block(self, heading: str, language: str, index: int = 0) -> str:
        section = self.text.split(f"\n## {heading}\n")[1].partition("\n## ")[0]
        text = [block.text for block in blocks_of(section) if block.language == language][index]
        return re.sub("|".join(map(re.escape, self.replacements)), lambda found: self.replacements[found[0]], text)

    def properties(self, heading: str, index: int = 0) -> dict[str, str]:
        return dict(line.split("=", 1) for line in self.block(heading, "properties", index).splitlines() if line)

    def statements(self, heading: str, index: int = 0) -> list[str]:
        return [statement.strip() for statement in self.block(heading, "sql", index).split(";\n")[:-1]]

    def create_keys(self) -> None:
        """Runs the `firn` commands under "Keys". The key of a user `name` replaces NAME_KEY and NAME_SECRET."""
        for line in self.block("Keys", "sh").splitlines():
            program, *words = shlex.split(line)
            assert program == "firn", line
            result = Firn(self.server).json(*words)
            if words[:2] == ["user", "add"]:
                name = words[2].upper()
                self.replacements |= {f"{name}_KEY": result["access_key"], f"{name}_SECRET": result["secret_key"]}

    def user(self, name: str) -> Identity:
        return Identity(self.server, *(self.replacements[f"{name.upper()}_{part}"] for part in ("KEY", "SECRET")))

    def engine_settings(self, user: str, catalog: str = "lake") -> ManualSettings:
        """Those of docs/tables/engines.md, to which the page links, with the key of one of its users."""
        identity = self.user(user)
        return ManualSettings(self.server, identity.access_key, identity.secret_key, "lake", catalog)


@contextlib.contextmanager
def isolated_page(name: str, folder: pathlib.Path, **environment: str) -> Iterator[PipelinePage]:
    """The page with its server, in a network that has only loopback. Every program can use the page's own port.

    Download the programs first. Run a client with a thread pool, such as PyIceberg, in a child process: a thread stays
    in the network in which it began.
    """
    with loopback_only():
        server = FirnServer(folder / "firn", environment=FIRND_ENVIRONMENT | environment)
        server.port = 9000
        try:
            yield PipelinePage(name, server.start())
            assert " error " not in server.log_text(), server.log_tail()
        finally:
            server.kill()
            for drive in server.drives:
                shutil.rmtree(drive, ignore_errors=True)
