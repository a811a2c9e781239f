"""Builds the Debian package from a finished Ninja build, and prints its path. ./dev package calls it."""

import argparse
import dataclasses
import datetime
import email.utils
import gzip
import hashlib
import os
import pathlib
import re
import shutil
import string
import subprocess
import sys
import tempfile
from collections.abc import Callable

from components import Component, find_components, output
from reports import sbom, third_party_licenses
from target import HOST, Target

HERE = pathlib.Path(__file__).resolve().parent
REPOSITORY = HERE.parents[1]
PROGRAMS = ["bin/firnd", "bin/firn", "lib/firn/firn-table-worker"]
SETTINGS = "etc/firn/firnd.env"
LICENSES_HEADING = (
    "Third-party code in the Firn programs. System libraries have their notices in their own packages.\n"
    "The Apache, GPL and MPL license texts are in /usr/share/common-licenses.\n")


@dataclasses.dataclass(frozen=True)
class Bundling:
    """For a package that has its libraries in lib/firn."""

    bundle: Callable[[pathlib.Path], list[Component]]  # Adds them to an installation, and returns all its components.
    dependencies: str
    licenses_heading: str


def git(*arguments: str) -> str:
    """Returns an empty string outside a Git checkout."""
    if not (REPOSITORY / ".git").exists() or not shutil.which("git"):
        return ""
    return output("git", *arguments, cwd=REPOSITORY).strip()


def source_time() -> datetime.datetime:
    seconds = os.environ.get("SOURCE_DATE_EPOCH") or git("log", "-1", "--format=%ct")
    if not seconds:
        return datetime.datetime.now(datetime.UTC).replace(microsecond=0)
    return datetime.datetime.fromtimestamp(int(seconds), datetime.UTC)


def package_version(build: pathlib.Path, time: datetime.datetime, target: Target = HOST) -> str:
    """An untagged commit gets a suffix, so that apt treats a later commit as an upgrade."""
    release = output(*target.emulator(), build / "bin" / "firnd", "--version").split()[1]
    commit = git("rev-parse", "--short=7", "HEAD")
    if not commit or f"v{release}" in git("tag", "--points-at", "HEAD").split():
        return release
    return f"{release}+git{time:%Y%m%d%H%M%S}.{commit}"


def maintainer() -> str:
    return f"{os.environ.get('DEBFULLNAME', 'Firn')} <{os.environ.get('DEBEMAIL', 'firn@example.org')}>"


def files_in(root: pathlib.Path) -> list[pathlib.Path]:
    return sorted(path for path in root.rglob("*") if path.is_file() and not path.is_symlink())


def is_elf(path: pathlib.Path) -> bool:
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def write(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(gzip.compress(text.encode(), mtime=0) if path.suffix == ".gz" else text.encode())


def cmake_install(build: pathlib.Path, root: pathlib.Path, prefix: str) -> None:
    subprocess.run(["cmake", "--install", build, "--prefix", prefix, "--strip"], check=True, stdout=subprocess.DEVNULL,
                   env=os.environ | {"DESTDIR": str(root)})


def install(build: pathlib.Path, root: pathlib.Path) -> None:
    """Runs cmake --install, then applies Debian's conventions."""
    cmake_install(build, root, "/usr")
    for page in files_in(root / "usr/share/man"):
        write(page.with_name(page.name + ".gz"), page.read_text())
        page.unlink()
    (root / "usr/share/doc/firn/LICENSE").unlink()  # The copyright file refers to the system's copy.
    write(root / "usr/share/doc/firn/copyright", (HERE / "copyright").read_text())
    write(root / "usr/share/lintian/overrides/firn", (HERE / "lintian-overrides").read_text())
    write(root / SETTINGS, (root / "usr/share/firn/firnd.env").read_text())
    (root / SETTINGS).chmod(0o600)


def write_reports(root: pathlib.Path, components: list[Component], version: str, time: datetime.datetime,
                  heading: str) -> None:
    write(root / "usr/share/firn/sbom.cdx.json", sbom(components, version, time))
    write(root / "usr/share/doc/firn/third-party-licenses.gz", third_party_licenses(components, heading))
    write(root / "usr/share/doc/firn/changelog.gz",
          f"firn ({version}) unstable; urgency=medium\n\n  * See CHANGELOG.md in this directory.\n\n"
          f" -- {maintainer()}  {email.utils.format_datetime(time)}\n")


def library_dependencies(root: pathlib.Path) -> str:
    # dpkg-shlibdeps requires the control file of a source package in its working directory.
    write(root.parent / "debian/control", "Source: firn\n\nPackage: firn\nArchitecture: any\n")
    (root / "DEBIAN").mkdir()  # It resolves $ORIGIN only below this mark of a package.
    binaries = [path for path in files_in(root) if is_elf(path)]
    found = output("dpkg-shlibdeps", "-O", "--warnings=0", "-l/usr/lib/firn", *binaries, cwd=root.parent)
    return str(re.findall(r"^shlibs:Depends=(.+)$", found, re.MULTILINE)[0])


def write_control(root: pathlib.Path, components: list[Component], version: str, architecture: str,
                  libraries: str) -> None:
    files = files_in(root)
    control = root / "DEBIAN"
    write(control / "conffiles", f"/{SETTINGS}\n")
    write(control / "md5sums", "".join(f"{hashlib.md5(path.read_bytes()).hexdigest()}  {path.relative_to(root)}\n"
                                       for path in files if path != root / SETTINGS))
    static_sources = {each.source for each in components if each.source and each.linkage == "static"}
    fields = string.Template((HERE / "control").read_text()).substitute(
        version=version, architecture=architecture, maintainer=maintainer(), libraries=libraries,
        installed_size=sum((path.stat().st_size + 1023) // 1024 for path in files),
        static_sources=", ".join(sorted(static_sources)))
    write(control / "control", fields.replace("Static-Built-Using: \n", ""))
    for script in ("postinst", "prerm", "postrm"):
        shutil.copyfile(HERE / script, control / script)
        (control / script).chmod(0o755)


def build_package(build: pathlib.Path, destination: pathlib.Path, components: list[Component],
                  xz_level: int | None = 2, bundling: Bundling | None = None) -> pathlib.Path:
    time = source_time()
    version = package_version(build, time)
    architecture = output("dpkg", "--print-architecture").strip()
    destination.mkdir(parents=True, exist_ok=True)
    package = destination / f"firn_{version}_{architecture}.deb"
    with tempfile.TemporaryDirectory(dir=destination) as scratch:
        root = pathlib.Path(scratch, "root")
        install(build, root)
        if bundling:
            components = bundling.bundle(root / "usr")
        write_reports(root, components, version, time, bundling.licenses_heading if bundling else LICENSES_HEADING)
        write_control(root, components, version, architecture,
                      bundling.dependencies if bundling else library_dependencies(root))
        compression = ["-Znone"] if xz_level is None else ["-Zxz", f"-z{xz_level}"]
        subprocess.run(["dpkg-deb", "--root-owner-group", *compression, "--build", root, package],
                       check=True, stdout=sys.stderr,
                       env=os.environ | {"SOURCE_DATE_EPOCH": str(int(time.timestamp()))})
    return package


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=pathlib.Path, default=REPOSITORY / "build/release", help="the build directory")
    parser.add_argument("--output", type=pathlib.Path, default=REPOSITORY / "build/package",
                        help="the directory for the package")
    parser.add_argument("--uncompressed", action="store_true", help="for tests: much faster, and several times larger")
    arguments = parser.parse_args()
    os.umask(0o022)
    try:
        build = arguments.build.resolve()
        print(build_package(build, arguments.output.resolve(), find_components(build, PROGRAMS),
                            None if arguments.uncompressed else 2))
    except subprocess.CalledProcessError as failure:
        sys.exit(f"cannot build the package: {failure.cmd[0]} failed with status {failure.returncode}")


if __name__ == "__main__":
    main()
