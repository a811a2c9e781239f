"""The facts that all files of one release share."""

import dataclasses
import datetime
import pathlib

from target import Target

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]


@dataclasses.dataclass(frozen=True)
class Architecture:
    name: str  # Debian's and OCI's.
    machine: str  # The kernel's, which wheels use.
    conda: str


ARCHITECTURES = {each.name: each for each in (Architecture("amd64", "x86_64", "linux-64"),
                                              Architecture("arm64", "aarch64", "linux-aarch64"))}


@dataclasses.dataclass(frozen=True)
class Release:
    version: str  # "0.3.0", or "0.3.0+gitTIME.COMMIT" for an untagged commit.
    time: datetime.datetime
    architecture: Architecture
    target: Target
    gzip_level: int
    folder: pathlib.Path  # Receives the files.

    @property
    def number(self) -> str:
        """The version that firnd prints, and that the manifests name as the image's tag."""
        return self.version.partition("+")[0]

    @property
    def glibc(self) -> tuple[int, int]:
        """The oldest one that the programs run on: RHEL 8's, or with Debian's libraries RHEL 9's."""
        return (2, 28) if self.target.locked else (2, 34)

    @property
    def stem(self) -> str:
        return f"firn-{self.version}-linux-{self.architecture.name}"
