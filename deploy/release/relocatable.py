"""Stages an installation that runs from any directory and needs only glibc from its host."""

import functools
import os
import pathlib
import re
import shutil

import conda_forge
from build_package import PROGRAMS, Bundling, cmake_install, files_in, is_elf, write
from components import Component, conda_components, output, packaged_components
from release import Release
from reports import sbom, third_party_licenses
from target import Target

LIBRARIES = "lib/firn"
DOCUMENTS = "share/doc/firn"
SBOM = "share/firn/sbom.cdx.json"
# The installed systemd unit names this prefix. Nothing else depends on it.
PREFIX = "/opt/firn"
GLIBC_LIBRARY = re.compile(r"(lib(c|m|dl|rt|pthread|resolv|util|anl)|ld-linux[\w-]*)\.so\.\d")
# Debian's builds of these need glibc 2.36, so they always come from conda-forge.
RUNTIME_LIBRARIES = ("libstdc++.so.6", "libgcc_s.so.1")
LICENSES_HEADING = (
    "Third-party code in the Firn programs and in lib/firn. The texts that these notices locate in\n"
    "/usr/share/common-licenses are in share/doc/firn/common-licenses of the tarball, the wheel and the image.\n\n"
    "You may replace the libraries in lib/firn with compatible builds. Their code is unmodified.\n"
    "Debian publishes each source package that a notice names: apt-get source NAME=VERSION.\n"
    "The other libraries are conda-forge's packages of the same name. Each package has its recipe, which names the\n"
    "source, in info/recipe.\n")


def loaded_libraries(tree: pathlib.Path, target: Target) -> dict[str, pathlib.Path]:
    """Returns the paths of all libraries that the programs load, except glibc's, by name."""
    return {name: path.resolve() for program in PROGRAMS
            for name, path in target.loaded_libraries(tree / program).items()
            if not GLIBC_LIBRARY.fullmatch(os.path.basename(name))}


def copy_libraries(tree: pathlib.Path, release: Release) -> list[Component]:
    """Returns the packages that libraries were copied from."""
    target, prefix = release.target, conda_forge.install(release.architecture.conda)
    needed = {name: path for name, path in loaded_libraries(tree, target).items() if not path.is_relative_to(tree)}
    runtime = {name: prefix / "lib" / name for name in RUNTIME_LIBRARIES}
    for name, path in (needed | runtime).items():
        if path.is_relative_to(prefix.resolve()):
            output(target.tool("strip"), "--strip-unneeded", "-o", tree / LIBRARIES / name, path)
            (tree / LIBRARIES / name).chmod(0o644)
        else:
            shutil.copyfile(path, tree / LIBRARIES / name)
    others = packaged_components([str(path) for name, path in needed.items() if name not in runtime], "bundled", target)
    return conda_components(prefix, map(str, runtime.values()), "bundled") + others


def set_run_paths(tree: pathlib.Path) -> None:
    programs = [tree / program for program in PROGRAMS]
    # Unlike DT_RUNPATH, DT_RPATH also applies to the libraries' own dependencies, and precedes LD_LIBRARY_PATH.
    for program in programs:
        output("patchelf", "--force-rpath", "--set-rpath",
               "$ORIGIN" if program.parent == tree / LIBRARIES else f"$ORIGIN/../{LIBRARIES}", program)
    # A library with a DT_RUNPATH of its own ignores the program's DT_RPATH.
    for library in (tree / LIBRARIES).glob("*.so*"):
        if re.search(r"\(RUNPATH\).*\[(?!\$ORIGIN[]:])", output("readelf", "--dynamic", library)):
            raise SystemExit(f"{library.name} has a run path that does not start in its own directory")


def check_self_contained(tree: pathlib.Path, release: Release) -> None:
    target = release.target
    for name, path in loaded_libraries(tree, target).items():
        if not path.is_relative_to(tree):
            raise SystemExit(f"{name} would be loaded from the host: {path}")
    for path in filter(is_elf, files_in(tree)):
        needs = output("readelf", "--version-info", "--wide", path).partition("Version needs")[2]
        for version in re.findall(r"Name: GLIBC_(\S+)", needs):
            if not version[0].isdigit() or tuple(map(int, version.split(".")[:2])) > release.glibc:
                raise SystemExit(f"{path.name} needs GLIBC_{version}, and a release may need only "
                                 f"{release.glibc[0]}.{release.glibc[1]}. Build it on Debian 12.")


def bundle(release: Release, linked: list[Component], tree: pathlib.Path) -> list[Component]:
    """Adds the libraries to an installation, and returns its third-party code. `linked` is that of the programs."""
    bundled = copy_libraries(tree, release)
    set_run_paths(tree)
    check_self_contained(tree, release)
    by_purl = {each.purl: each for each in [*linked, *bundled] if each.linkage != "shared"}
    return [by_purl[purl] for purl in sorted(by_purl)]


def debian_bundling(release: Release, linked: list[Component]) -> Bundling:
    return Bundling(functools.partial(bundle, release, linked), f"libc6 (>= {release.glibc[0]}.{release.glibc[1]})",
                    LICENSES_HEADING)


def stage(release: Release, build: pathlib.Path, linked: list[Component],
          scratch: pathlib.Path) -> tuple[pathlib.Path, list[Component]]:
    """Returns the installation and its third-party code."""
    cmake_install(build, scratch, PREFIX)
    tree = scratch / PREFIX.lstrip("/")
    components = bundle(release, linked, tree)
    write(tree / SBOM, sbom(components, release.version, release.time))
    write(tree / DOCUMENTS / "third-party-licenses.txt", third_party_licenses(components, LICENSES_HEADING))
    shutil.copytree("/usr/share/common-licenses", tree / DOCUMENTS / "common-licenses")
    return tree, components
