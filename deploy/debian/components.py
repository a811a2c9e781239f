"""Finds the third-party code in the programs of a Ninja build, from its commands and header dependencies."""

import dataclasses
import json
import os
import pathlib
import platform
import re
import shlex
import subprocess
import tomllib
import urllib.parse
from collections.abc import Iterable
from typing import Any

from target import HOST, Target

# Source packages of the C and C++ runtimes. Their headers and start files need no notice.
TOOLCHAIN = re.compile(r"glibc|linux|gcc-\d+|libxcrypt")
COMPILER_FILES = re.compile(r"/usr/(lib/llvm-\d+|lib/clang|include/clang)/")
CONDA_TOOLCHAIN = re.compile(r"(sysroot|kernel-headers|gcc_impl|libgcc-devel|libstdcxx-devel)_linux-64")
LICENSE_FILE = re.compile(r"(licen[cs]e|copying|copyright|notice).*", re.IGNORECASE)
# These conda-forge packages lack some of their project's notices. The Debian package of the same project has them.
DEBIAN_NOTICES = {"libgrpc": "libgrpc++-dev", "openldap": "libldap-dev", "pugixml": "libpugixml-dev",
                  "rocksdb": "librocksdb-dev"}
# The attribution in a project's NOTICE file, where neither package has that file.
ATTRIBUTIONS = {"libgrpc": "Copyright 2014 gRPC authors."}


@dataclasses.dataclass(frozen=True)
class Component:
    name: str
    version: str
    purl: str
    linkage: str  # "shared", "bundled", "static", "headers", or "system" for a package of the image.
    source: str = ""  # The Debian source package, as "name (= version)".
    license: str = ""  # An SPDX expression. Debian packages do not declare one.
    license_names: tuple[str, ...] = ()  # Those in a Debian package's copyright file.
    sha256: str = ""
    notices: tuple[pathlib.Path, ...] = ()
    notice_text: str = ""  # For a component whose notices are not files of their own.


def output(*command: str | pathlib.Path, cwd: pathlib.Path | None = None) -> str:
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


def owning_packages(files: Iterable[str], root: pathlib.Path = HOST.root) -> set[str]:
    """Returns the packages that contain the files. A file outside every package is an error."""
    real = {f"/{os.path.relpath(os.path.realpath(file), root.resolve())}" for file in files}
    owners: dict[str, str] = {}
    # One pattern for each directory: dpkg-query scans its whole database for every argument.
    directories = {"/".join(file.split("/")[:4]) for file in real}
    # A package may list /usr/lib/x as /lib/x.
    patterns = sorted(f"*{directory.removeprefix('/usr')}*" for directory in directories)
    listed = subprocess.run(["dpkg-query", f"--admindir={root / 'var/lib/dpkg'}", "--search", *patterns],
                            capture_output=True, text=True).stdout
    for line in listed.splitlines():
        package, _, path = line.partition(": ")
        if " " not in package:
            owners[path.removeprefix("/usr")] = package
    unowned = sorted(file for file in real if file.removeprefix("/usr") not in owners)
    if unowned:
        raise SystemExit(f"{unowned[0]} was used in the build but belongs to no Debian package")
    return {owners[file.removeprefix("/usr")] for file in real}


def license_names(copyright_file: pathlib.Path) -> tuple[str, ...]:
    """Returns the licenses that the file declares, or refers to. Some cover only files that are not shipped."""
    text = copyright_file.read_text(errors="replace") if copyright_file.exists() else ""
    if text.startswith("Format:"):
        names = re.findall(r"^License: *(\S.*)", text, re.MULTILINE)
    else:
        names = re.findall(r"/usr/share/common-licenses/([\w.-]*\w)", text)
    return tuple(sorted({name.strip() for name in names}))


def debian_component(package: str, linkage: str, root: pathlib.Path = HOST.root) -> Component:
    """`root` is the system that has the package installed. It must be of this machine's release."""
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
    listed = output("dpkg-query", f"--admindir={root / 'var/lib/dpkg'}", "-W", "-f", fields, package)
    name, version, architecture, source, source_version = listed.split()
    system = platform.freedesktop_os_release()
    distribution = f"{system['ID']}-{system.get('VERSION_ID', 'unstable')}"
    purl = (f"pkg:deb/{system['ID']}/{urllib.parse.quote(name)}@{urllib.parse.quote(version)}"
            f"?arch={architecture}&distro={distribution}")
    notice = root / "usr/share/doc" / name / "copyright"
    return Component(name, version, purl, linkage, source=f"{source} (= {source_version})",
                     license_names=license_names(notice) or (f"See the copyright file of {name}",),
                     notices=() if linkage == "shared" else (notice,))


def conda_component(prefix: pathlib.Path, record: dict[str, Any], linkage: str) -> Component:
    name, version = record["name"], record["version"]
    purl = f"pkg:conda/{name}@{version}?build={record['build']}&channel=conda-forge&subdir={record['subdir']}"
    notices = [path for path in (prefix / "licenses" / name).rglob("*") if path.is_file()]
    # Some packages, such as GCC's libraries and librdkafka, have notices among their files.
    notices += [prefix / file for file in record["files"] if file.startswith("share/licenses/")
                or (file.startswith("share/") and LICENSE_FILE.fullmatch(os.path.basename(file)))]
    if name in DEBIAN_NOTICES:
        notices.append(HOST.root / "usr/share/doc" / DEBIAN_NOTICES[name] / "copyright")
    return Component(name, version, purl, linkage, license=record["license"], sha256=record["sha256"],
                     notices=tuple(sorted(notices)), notice_text=ATTRIBUTIONS.get(name, ""))


def conda_components(prefix: pathlib.Path, files: Iterable[str], linkage: str) -> list[Component]:
    """Returns the packages of a folder of conda_forge.py that contain the files. Any other file is an error."""
    unowned = {os.path.relpath(os.path.realpath(file), prefix.resolve()): file for file in files}
    found = []
    for record in (json.loads(path.read_text()) for path in sorted(prefix.glob("conda-meta/*.json"))):
        owned = [unowned.pop(file) for file in record["files"] if file in unowned]
        if owned and not CONDA_TOOLCHAIN.fullmatch(record["name"]):
            found.append(conda_component(prefix, record, linkage))
    if unowned:
        raise SystemExit(f"{min(unowned.values())} was used in the build but belongs to no locked package")
    return found


def packaged_components(files: Iterable[str], linkage: str, target: Target) -> list[Component]:
    if target.locked:
        return conda_components(target.locked, files, linkage)
    found = [debian_component(package, linkage, target.root) for package in sorted(owning_packages(files, target.root))]
    is_loaded = linkage in ("shared", "bundled")
    return [each for each in found if is_loaded or not TOOLCHAIN.fullmatch(each.source.split()[0])]


def shared_libraries(program: pathlib.Path, target: Target) -> set[str]:
    """Returns the paths of the libraries that the program names directly."""
    needed = set(re.findall(r"\(NEEDED\).*\[(.+)\]", output("readelf", "--dynamic", program)))
    return {str(path) for name, path in target.loaded_libraries(program).items() if name in needed}


def arrow_wheel(build: pathlib.Path) -> tuple[Component, pathlib.Path]:
    """Returns the wheel that the worker's libraries come from, and the directory where it is unpacked."""
    wheel = json.loads((build / "arrow.json").read_text())
    root = pathlib.Path(wheel["root"])
    return Component("pyarrow", wheel["version"], f"pkg:pypi/pyarrow@{wheel['version']}", "bundled",
                     license="Apache-2.0", sha256=wheel["sha256"],
                     notices=tuple(sorted(root.glob("*.dist-info/licenses/*.txt")))), root


def carried_runtime(build: pathlib.Path) -> dict[pathlib.Path, Component]:
    """Returns the C++ runtime that cmake/CxxRuntime.cmake installs, if any, by the prefix of its GCC."""
    found = re.search(r"^FIRN_CXX_RUNTIME:INTERNAL=(.+)", (build / "CMakeCache.txt").read_text(), re.MULTILINE)
    if not found:
        return {}
    version = found[1].rpartition(".so.")[2]
    prefix = re.sub(r"/lib(64)?/.*", "", found[1])
    return {pathlib.Path(prefix): Component(
        "libstdc++", version, f"pkg:generic/libstdc%2B%2B@{version}", "bundled",
        license="GPL-3.0-or-later WITH GCC-exception-3.1",
        notice_text="libstdc++ and libgcc_s are part of GCC. Copyright Free Software Foundation, Inc.\n"
                    "Their source is at https://gcc.gnu.org.")}


def library_components(build: pathlib.Path, commands: list[list[str]], programs: list[pathlib.Path],
                       target: Target) -> list[Component]:
    objects = [words[words.index("-o") + 1] for words in commands if "-c" in words and "-o" in words]
    listed = output("ninja", "-C", build, "-t", "deps", *objects).splitlines()
    used = {"shared": {path for program in programs for path in shared_libraries(program, target)},
            "static": {word for words in commands for word in words if word.endswith(".a")},
            "headers": {line.strip() for line in listed if line.startswith(" ")}}
    if target.locked:
        del used["shared"]  # A release bundles them all.
    runtime = carried_runtime(build)
    own = (build, pathlib.Path(__file__).resolve().parents[2], arrow_wheel(build)[1], *runtime)
    # These libraries are inside the checkout, where ccache makes paths relative.
    libraries = target.locked or (target.root if target.machine else None)

    def is_outside(path: pathlib.Path) -> bool:
        if libraries and path.is_relative_to(libraries):
            return True
        return not any(map(path.is_relative_to, own)) and not COMPILER_FILES.match(str(path))

    found: dict[str, Component] = {}
    for linkage, paths in used.items():
        absolute = {pathlib.Path(os.path.normpath(build / path)) for path in paths}
        for component in packaged_components(map(str, filter(is_outside, absolute)), linkage, target):
            found.setdefault(component.name, component)
    return [*found.values(), *runtime.values()]


def license_files(crate: pathlib.Path) -> tuple[pathlib.Path, ...]:
    """Returns the crate's notices, and those of a C library that it bundles."""
    candidates = [*crate.glob("*"), *crate.glob("*/lib/*")]
    return tuple(sorted(path for path in candidates if path.is_file() and LICENSE_FILE.fullmatch(path.name)))


def rust_components(cargo: str, workspace: pathlib.Path, target: Target) -> list[Component]:
    """Returns the crates that are linked. Build scripts, macros and crates for other platforms are not."""
    host = re.findall(r"^host: (\S+)", output(cargo, "-vV"), re.MULTILINE)[0]
    triple = f"{target.machine}-unknown-linux-gnu" if target.machine else host
    tree = output(cargo, "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none", "--target", triple,
                  cwd=workspace)
    linked = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    metadata = output(cargo, "metadata", "--locked", "--format-version=1", "--filter-platform", triple, cwd=workspace)
    locked = tomllib.loads((workspace / "Cargo.lock").read_text())["package"]
    checksums = {(crate["name"], crate["version"]): crate.get("checksum", "") for crate in locked}
    found = []
    for crate in json.loads(metadata)["packages"]:
        name, version = crate["name"], crate["version"]
        if (name, version) in linked and crate["source"]:
            found.append(Component(name, version, f"pkg:cargo/{name}@{urllib.parse.quote(version)}", "static",
                                   license=re.sub(r"\s*/\s*", " OR ", crate["license"] or ""),
                                   sha256=checksums[name, version],
                                   notices=license_files(pathlib.Path(crate["manifest_path"]).parent)))
    return found


def rust_standard_libraries(programs: list[pathlib.Path]) -> list[Component]:
    comments = output("readelf", "--string-dump=.comment", *programs)
    return [Component("rust-std", version, f"pkg:generic/rust-std@{version}", "static", license="MIT OR Apache-2.0")
            for version in set(re.findall(r"rustc version (\S+)", comments))]


def npm_components(build: pathlib.Path) -> list[Component]:
    """Returns the packages that the console's bundle contains, from the notices that console/web/build.mjs writes."""
    found = []
    for section in (build / "console/bundle/files/THIRD-PARTY.txt").read_text().split(f"\n{'=' * 80}\n")[1:]:
        title, license, text = f"{section}\n".split("\n", 2)
        name, version = title.split()
        found.append(Component(name, version, f"pkg:npm/{urllib.parse.quote(name)}@{urllib.parse.quote(version)}",
                               "static", license=license, notice_text=text.strip()))
    return found


def find_components(build: pathlib.Path, paths: list[str], target: Target = HOST) -> list[Component]:
    """`paths` are the programs' paths in the build directory."""
    commands = [shlex.split(line) for line in output("ninja", "-C", build, "-t", "commands", *paths).splitlines()]
    programs = [build / path for path in paths]
    found = library_components(build, commands, programs, target) + rust_standard_libraries(programs)
    found += [arrow_wheel(build)[0], *npm_components(build)]
    for words in commands:
        # CMake writes a Rust library's command as: cd WORKSPACE && ... CARGO build ...
        for word, following in zip(words, words[1:], strict=False):
            if following == "build" and os.path.basename(word).startswith("cargo"):
                found += rust_components(word, pathlib.Path(words[1]), target)
    return sorted(set(found), key=lambda component: component.purl)
