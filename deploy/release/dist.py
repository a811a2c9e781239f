"""Builds the files of a release from a finished Ninja build, and prints their folder. ./dev dist calls it."""

import argparse
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "debian"))

import conda_forge
import relocatable
from build_package import PROGRAMS, build_package, package_version, source_time
from components import Component, find_components, output
from container_image import build_images
from python_wheel import build_wheel
from release import ARCHITECTURES, REPOSITORY, Release
from sysroot import SYSROOT
from tarball import build_tarball
from target import Target, native_target

RELOCATABLE_PARTS = ("tarball", "wheel", "image")
PARTS = (*RELOCATABLE_PARTS, "deb", "chart")
CHECKSUMS = "SHA256SUMS"


def announce(step: str) -> None:
    print(f"dist: {step}", file=sys.stderr, flush=True)


def warn_of_outdated(components: list[Component]) -> None:
    """A release keeps the libraries of the build machine. This uses the package lists of the last `apt update`."""
    upgrades = re.findall(r"^Inst ([^\s:]+)", output("apt-get", "--simulate", "upgrade"), re.MULTILINE)
    if outdated := sorted({each.name for each in components if each.source}.intersection(upgrades)):
        announce(f"warning: the release contains outdated packages. Run apt upgrade: {', '.join(outdated)}")


def build_programs(release: Release, build: pathlib.Path, parts: list[str], scratch: pathlib.Path) -> None:
    linked = find_components(build, PROGRAMS, release.target)
    if "deb" in parts:
        announce("Debian package")
        bundling = relocatable.debian_bundling(release, linked) if release.target.locked else None
        build_package(build, release.folder, linked, min(release.gzip_level - 1, 2), bundling)
    if set(parts).isdisjoint(RELOCATABLE_PARTS):
        return
    announce("relocatable programs")
    tree, components = relocatable.stage(release, build, linked, scratch)
    if not release.target.machine and not release.target.locked:
        warn_of_outdated(components)
    shutil.copyfile(tree / relocatable.SBOM, release.folder / f"{release.stem}.cdx.json")
    for name in ("LICENSE", "third-party-licenses.txt"):
        shutil.copyfile(tree / relocatable.DOCUMENTS / name, release.folder / name)
    if "tarball" in parts:
        announce("tarball")
        build_tarball(release, tree)
    if "wheel" in parts:
        announce("wheel")
        build_wheel(release, tree)
    if "image" in parts:
        announce("images")
        build_images(release, tree, components, scratch)


def package_chart(release: Release, image_repository: str, scratch: pathlib.Path) -> None:
    chart = shutil.copytree(REPOSITORY / "deploy/helm/firn", scratch / "chart")
    values, default = (chart / "values.yaml").read_text(), "\nimage:\n  repository: firn\n"
    assert values.count(default) == 1
    (chart / "values.yaml").write_text(values.replace(default, default.replace("firn", json.dumps(image_repository))))
    output(conda_forge.install_helm(scratch / "helm"), "package", chart, "--destination", release.folder)


def write_checksums(folder: pathlib.Path) -> None:
    lines = [f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in sorted(folder.iterdir())]
    (folder / CHECKSUMS).write_text("".join(lines))


def check_replaceable(folder: pathlib.Path) -> None:
    """Only the output of an earlier run is ever deleted."""
    if not folder.exists():
        return
    if not folder.is_dir():
        sys.exit(f"dist: {folder} is not a directory")
    listed = (folder / CHECKSUMS).read_text().split()[1::2] if (folder / CHECKSUMS).is_file() else []
    if foreign := sorted({path.name for path in folder.iterdir()} - {CHECKSUMS, *listed}):
        sys.exit(f"dist: {folder} contains {foreign[0]}, which is not from an earlier run: choose another --output")


def build_release(arguments: argparse.Namespace) -> None:
    """The output folder appears by a rename, so a failed run leaves the previous one."""
    build, folder, time = arguments.build, arguments.output, source_time()
    architecture = ARCHITECTURES[arguments.arch]
    target = Target(SYSROOT, architecture.machine) if arguments.cross else native_target(build)
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent, prefix=".dist-") as temporary:
        scratch = pathlib.Path(temporary)
        release = Release(package_version(build, time, target), time, architecture, target,
                          gzip_level=1 if arguments.fast else 6, folder=scratch / "files")
        release.folder.mkdir()
        if set(arguments.only) != {"chart"}:
            build_programs(release, build, arguments.only, scratch)
        if "chart" in arguments.only:
            announce("chart")
            package_chart(release, arguments.chart_image, scratch)
        write_checksums(release.folder)
        check_replaceable(folder)
        if folder.exists():
            folder.rename(scratch / "previous")
        release.folder.rename(folder)


def parse_arguments() -> argparse.Namespace:
    native = output("dpkg", "--print-architecture").strip()
    parser = argparse.ArgumentParser(prog="./dev dist", description="Builds the files of a release.")
    parser.add_argument("--arch", choices=ARCHITECTURES, default=native, help="default: this machine's")
    parser.add_argument("--only", choices=PARTS, nargs="+", metavar="PART",
                        help=f"build only these of: {', '.join(PARTS)}")
    parser.add_argument("--chart-image", default="firn", metavar="REPOSITORY",
                        help="where the packaged chart looks for the image")
    parser.add_argument("--fast", action="store_true", help="no profile-guided optimization, and light compression")
    parser.add_argument("--output", type=pathlib.Path, metavar="DIR", help="default: build/dist/ARCH")
    parser.add_argument("--build", type=pathlib.Path, metavar="DIR",
                        help="default: build/optimized, build/locked with --fast, or build/arm64 for a cross-build")
    # Checks the arguments, and prints the CMake preset to build.
    parser.add_argument("--check", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    arguments.cross = arguments.arch != native
    if native not in ARCHITECTURES or (arguments.cross and native != "amd64"):
        parser.error(f"{arguments.arch} cannot be built on {native}")
    arguments.preset = arguments.arch if arguments.cross else "locked" if arguments.fast else "optimized"
    if not arguments.cross and (arguments.build or arguments.only == ["chart"]):
        arguments.preset = "release"  # The chart needs only the version.
    arguments.only = arguments.only or list(RELOCATABLE_PARTS if arguments.cross else PARTS)
    if arguments.cross and "deb" in arguments.only:
        parser.error(f"the Debian package is not cross-built: run ./dev package on an {arguments.arch} machine")
    if not shutil.which("micromamba"):
        parser.error("micromamba is not on the PATH. It installs the libraries and Helm from conda-forge.")
    arguments.build = (arguments.build or REPOSITORY / "build" / arguments.preset).resolve()
    arguments.output = (arguments.output or REPOSITORY / "build/dist" / arguments.arch).resolve()
    return arguments


def main() -> None:
    arguments = parse_arguments()
    check_replaceable(arguments.output)
    if arguments.check:
        print(arguments.preset)
        return
    if not (arguments.build / "bin/firnd").exists():
        sys.exit(f"dist: {arguments.build} has no bin/firnd: ./dev dist builds it")
    os.umask(0o022)
    try:
        build_release(arguments)
    except subprocess.CalledProcessError as failure:
        sys.exit(f"dist: {failure.cmd[0]} failed with status {failure.returncode}")
    print(arguments.output)


if __name__ == "__main__":
    main()
