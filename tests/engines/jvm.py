"""Settings and measurements that all Java engines share."""

import os
import pathlib
import socket
from collections.abc import Iterable, Mapping

# The serial collector and the first-tier compiler cost the least CPU on short runs.
SHORT_RUN_FLAGS = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
ENVIRONMENT = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "us-east-1", "LANG": "C.UTF-8"}


def isolated_flags(folder: pathlib.Path) -> list[str]:
    """For a network with only loopback, where the machine's name must still resolve. Files stay in `folder`."""
    (folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
    return [*SHORT_RUN_FLAGS, f"-Djava.io.tmpdir={folder}", f"-Duser.home={folder}",
            f"-Djdk.net.hosts.file={folder}/hosts"]


def command(java: pathlib.Path, folder: pathlib.Path, jars: Iterable[pathlib.Path]) -> list[str | pathlib.Path]:
    """The start of a command line. The class path goes into a file in `folder`, to keep error messages short."""
    (folder / "class-path").write_text(f'-cp "{":".join(map(str, jars))}"')
    return [java, *isolated_flags(folder), "-Xmx1g", f"@{folder}/class-path"]


def write_properties(path: pathlib.Path, settings: Mapping[str, object]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))


def opens(*packages: str) -> list[str]:
    """Flags that let a program written for Java 8 reflect on these packages of java.base."""
    return [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in packages]


def cpu_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
