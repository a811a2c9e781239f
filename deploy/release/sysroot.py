"""Unpacks the arm64 libraries for a cross-build. No package script runs, and the host's dpkg is unchanged."""

import hashlib
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "debian"))

from bootstrap import bootstrap_command
from components import output
from release import REPOSITORY

SYSROOT = REPOSITORY / "build/sysroot-arm64"  # Also in cmake/CrossArm64.cmake.


def wanted_packages() -> list[str]:
    lines = [line.split() for line in (REPOSITORY / "deploy/packages.txt").read_text().splitlines()]
    names = [words[1].split("|")[0] for words in lines if words[:1] == ["build"]]
    rust = output("dpkg-query", "-W", "-f", "${Version}", "rustc-web")
    return [*(name for name in names if name.endswith("-dev")), "libc6-dev", "libstdc++-12-dev",
            f"libstd-rust-web-dev={rust}"]


def record_packages(root: pathlib.Path, archives: list[pathlib.Path]) -> None:
    """Writes as much of dpkg's database as the SBOM needs: the version and the files of each package."""
    database = root / "var/lib/dpkg"
    (database / "info").mkdir(parents=True, exist_ok=True)
    (database / "info/format").write_text("1\n")
    status = []
    for archive in archives:
        fields = output("dpkg-deb", "--field", archive, "Package", "Source", "Version", "Architecture", "Maintainer",
                        "Description")
        status.append(f"{fields}Status: install ok installed\n")
        names = [line.split(maxsplit=5)[5] for line in output("dpkg-deb", "--contents", archive).splitlines()]
        paths = [name.split(" -> ")[0].split(" link to ")[0].removeprefix(".").rstrip("/") for name in names]
        (database / f"info/{fields.split()[1]}.list").write_text("".join(f"{path}\n" for path in paths if path))
    (database / "status").write_text("\n".join(status))


def make_links_relative(root: pathlib.Path) -> None:
    """An absolute link would lead to the build machine's files."""
    for link in [path for path in root.rglob("*") if path.is_symlink()]:
        if (target := link.readlink()).is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(root / target.relative_to("/"), link.parent))


def main() -> None:
    packages = wanted_packages()
    stamp = hashlib.sha256(" ".join(packages).encode()).hexdigest()
    if (SYSROOT / ".packages").is_file() and (SYSROOT / ".packages").read_text() == stamp:
        return
    print("dist: arm64 sysroot", file=sys.stderr, flush=True)
    partial = SYSROOT.with_suffix(".partial")
    for stale in (partial, SYSROOT):
        shutil.rmtree(stale, ignore_errors=True)
    partial.parent.mkdir(exist_ok=True)
    if subprocess.run(bootstrap_command(
            partial, "--quiet", "--variant=extract", "--mode=chrootless", "--architectures=arm64",
            f"--include={','.join(packages)}", "--skip=cleanup/apt/cache", "--skip=check/qemu")).returncode:
        sys.exit("dist: cannot unpack the arm64 libraries. If libstd-rust-web-dev was not found, upgrade rustc-web.")
    cache = partial / "var/cache/apt"
    record_packages(partial, sorted(cache.glob("archives/*.deb")))
    shutil.rmtree(cache)
    make_links_relative(partial)
    (partial / ".packages").write_text(stamp)
    partial.rename(SYSROOT)


if __name__ == "__main__":
    main()
