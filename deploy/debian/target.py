"""The system that a build is for: this machine, the locked libraries, or the sysroot of a cross-build."""

import dataclasses
import pathlib
import re
import subprocess


@dataclasses.dataclass(frozen=True)
class Target:
    root: pathlib.Path = pathlib.Path("/")  # Has the libraries and dpkg's database.
    machine: str = ""  # The kernel's name of the CPU. Empty for this machine.
    locked: pathlib.Path | None = None  # The folder of conda-forge's packages, if they replace Debian's.

    def tool(self, name: str) -> str:
        return f"{self.machine}-linux-gnu-{name}" if self.machine else name

    def emulator(self) -> list[str]:
        """Returns the words to put before a program of the target."""
        return [f"qemu-{self.machine}-static", "-L", str(self.root)] if self.machine else []

    def loaded_libraries(self, program: pathlib.Path) -> dict[str, pathlib.Path]:
        """Returns the paths of all libraries that the program loads, by name."""
        command = ["ldd"]
        if self.machine:
            folders = [self.root / folder / f"{self.machine}-linux-gnu" for folder in ("lib", "usr/lib")]
            (loader,) = folders[0].glob("ld-linux-*.so.?")
            command = [self.emulator()[0], str(loader), "--inhibit-cache", "--library-path",
                       ":".join(map(str, folders)), "--list"]
        listed = subprocess.run([*command, program], check=True, stdout=subprocess.PIPE, text=True,
                                env={"PATH": "/usr/bin:/bin"}).stdout
        if missing := re.findall(r"(\S+) => not found", listed):
            raise SystemExit(f"{program.name} needs {missing[0]}, which is not installed")
        return {name: pathlib.Path(path) for name, path in re.findall(r"(\S+) => (/.+) \(0x", listed)}


HOST = Target()


def native_target(build: pathlib.Path) -> Target:
    prefixes = re.findall(r"^FIRN_LOCKED_PREFIX:INTERNAL=(.+)", (build / "CMakeCache.txt").read_text(), re.MULTILINE)
    return Target(locked=pathlib.Path(prefixes[0])) if prefixes else HOST
