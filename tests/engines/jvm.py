"""Settings and measurements that all Java engines share."""

import contextlib
import os
import pathlib
import re
import shutil
import socket
import subprocess
from collections.abc import Iterable, Iterator, Mapping

from engines import downloads
from harness.manual import DOCS

# The serial collector and the first-tier compiler cost the least CPU on short runs.
SHORT_RUN_FLAGS = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
ENVIRONMENT = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "us-east-1", "LANG": "C.UTF-8"}
TRUST_FOLDERS: list[pathlib.Path] = []


@contextlib.contextmanager
def trusting(ca_file: pathlib.Path, folder: pathlib.Path) -> Iterator[None]:
    """Within the block, `java` returns copies in `folder` that trust the CA. The machine's trust store is unchanged."""
    shutil.copy(ca_file, folder / "ca.crt")
    TRUST_FOLDERS.append(folder)
    try:
        yield
    finally:
        shutil.rmtree(TRUST_FOLDERS.pop())


def java(version: int) -> pathlib.Path:
    """The `java` program of a major version. Within `trusting`, the manual's command has added the CA to it."""
    if not TRUST_FOLDERS:
        return downloads.java(version)
    home = TRUST_FOLDERS[-1] / f"java-{version}"
    if not home.exists():
        [command] = re.findall(r"(?m)^keytool .* -cacerts .*", (DOCS / "tables" / "engines.md").read_text())
        with downloads.staged(home) as staging:
            # Links are followed, because a distribution's `cacerts` is a link to the machine's trust store.
            shutil.copytree(downloads.java(version).resolve().parents[1], staging, dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("jmods", "src.zip", "docs", "legal", "man"))
            subprocess.run(command.split(), cwd=home.parent, env={"PATH": str(staging / "bin")}, check=True,
                           capture_output=True)
    return home / "bin" / "java"


def spark_environment() -> dict[str, str]:
    """For every process that starts Spark, which does not run on the default Java."""
    return {"JAVA_HOME": str(java(17).resolve().parents[1]), "SPARK_LOCAL_IP": "127.0.0.1"}


def isolated_flags(folder: pathlib.Path) -> list[str]:
    """For a network with only loopback, where the machine's name must still resolve. Files stay in `folder`."""
    (folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
    return [*SHORT_RUN_FLAGS, f"-Djava.io.tmpdir={folder}", f"-Duser.home={folder}",
            f"-Djdk.net.hosts.file={folder}/hosts", f"-Dderby.stream.error.file={folder}/derby.log"]


def command(program: pathlib.Path, folder: pathlib.Path, jars: Iterable[pathlib.Path]) -> list[str | pathlib.Path]:
    """The start of a command line. The class path goes into a file in `folder`, to keep error messages short."""
    (folder / "class-path").write_text(f'-cp "{":".join(map(str, jars))}"')
    return [program, *isolated_flags(folder), "-Xmx1g", f"@{folder}/class-path"]


def write_properties(path: pathlib.Path, settings: Mapping[str, object]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))


def opens(*packages: str) -> list[str]:
    """Flags that let a program written for Java 8 reflect on these packages of java.base."""
    return [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in packages]


def cpu_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
