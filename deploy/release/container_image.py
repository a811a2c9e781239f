"""Writes the container images without a container engine: a minimal Debian, and the relocatable programs in /usr."""

import gzip
import hashlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
from typing import Any

import emulation
from bootstrap import bootstrap_command
from components import Component, debian_component, output
from release import REPOSITORY, Release
from relocatable import LIBRARIES
from reports import sbom
from tarball import add_tree

SCRIPTS = ("firn-entrypoint", "firn-drop-root", "firn-healthcheck", "docker-entrypoint.sh", "mc", "minio")
USER = 10001
SECOND = 10**9
# deploy/docker/Dockerfile has the same settings.
SETTINGS: dict[str, Any] = {
    "User": f"{USER}:{USER}",
    "WorkingDir": "/data",
    "Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "FIRN_CONSOLE_ADDRESS=9001"],
    "ExposedPorts": {f"{port}/tcp": {} for port in (9000, 9001, 9100, 9200)},
    "StopSignal": "SIGTERM",
    "Healthcheck": {"Test": ["CMD", "/usr/bin/firn-healthcheck"], "Interval": 5 * SECOND, "Timeout": 10 * SECOND,
                    "StartPeriod": 120 * SECOND},
    "Entrypoint": ["/usr/bin/firn-entrypoint"],
}
# The entry point prepares the data directories as root, and runs firnd as FIRN_RUN_AS.
MINIO_SETTINGS = SETTINGS | {"User": "0:0", "Env": [*SETTINGS["Env"], f"FIRN_RUN_AS={USER}:{USER}"]}
# The end of the archive's name, the end of the tag, and the settings. The images have the same layers.
IMAGES = (("image.tar", "", SETTINGS), ("minio-image.tar", "-minio", MINIO_SETTINGS))
BASE_OPTIONS = (
    "--include=ca-certificates,curl",
    *(f"--dpkgopt=path-exclude=/usr/share/{folder}/*" for folder in ("doc", "info", "locale", "man")),
    "--dpkgopt=path-include=/usr/share/doc/*/copyright",
    # These describe the build machine. A proxy setting may hold a password.
    '--customize-hook=cd "$1" && rm -f etc/hostname etc/resolv.conf && : >etc/apt/sources.list'
    " && : >etc/apt/apt.conf.d/99mmdebstrap",
)
# Docker's media types: the OCI configuration has no health check, and Podman ignores one there.
MEDIA_TYPE = "application/vnd.docker"
Descriptor = dict[str, object]


def write_base_layer(layer: pathlib.Path, release: Release) -> list[Component]:
    """Returns the layer's packages."""
    prefix, options = [], []
    if release.target.machine:  # The packages' scripts run under qemu.
        prefix = [sys.executable, emulation.__file__]
        options = [f"--architectures={release.architecture.name}", "--skip=check/qemu",
                   "--skip=chroot/mount/proc", "--skip=chroot/mount/sys"]  # A user namespace may not mount them.
    done = subprocess.run([*prefix, *bootstrap_command(layer, *BASE_OPTIONS, *options)], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace",
                          env=os.environ | {"SOURCE_DATE_EPOCH": str(int(release.time.timestamp()))})
    if done.returncode != 0:
        raise SystemExit("\n".join([*done.stdout.splitlines()[-30:], "dist: mmdebstrap failed"]))
    root = layer.with_suffix("")
    root.mkdir()
    output("tar", "--extract", "--file", layer, "--directory", root, "./var/lib/dpkg/status", "./usr/share/doc")
    packages = output("dpkg-query", f"--admindir={root}/var/lib/dpkg", "-W", "-f", "${Package}\n").split()
    return [debian_component(package, "system", root) for package in packages]


def write_firn_layer(layer: pathlib.Path, release: Release, tree: pathlib.Path) -> None:
    with tarfile.open(layer, "w") as archive:
        for part in ("bin", LIBRARIES, "share/doc/firn", "share/firn"):
            add_tree(archive, tree / part, f"usr/{part}", release)
        for script in SCRIPTS:
            add_tree(archive, REPOSITORY / "deploy/docker" / script, f"usr/bin/{script}", release)
        data = tarfile.TarInfo("data")  # OpenShift, and `--user UID` alone, run with the group 0.
        data.type, data.mode, data.uid, data.gid = tarfile.DIRTYPE, 0o770, USER, 0
        home = tarfile.TarInfo("root")  # MinIO's certificates are mounted below it.
        home.type, home.mode = tarfile.DIRTYPE, 0o711
        shell = tarfile.TarInfo("usr/bin/sh")  # Scripts for MinIO's image rely on bash.
        shell.type, shell.mode, shell.linkname = tarfile.SYMTYPE, 0o777, "bash"
        for entry in (data, home, shell):
            entry.mtime = int(release.time.timestamp())
            archive.addfile(entry)


def digest_of(path: pathlib.Path) -> str:
    with path.open("rb") as file:
        return f"sha256:{hashlib.file_digest(file, 'sha256').hexdigest()}"


def blob_path(descriptor: Descriptor) -> str:
    return f"blobs/{str(descriptor['digest']).replace(':', '/')}"


def add_blob(layout: pathlib.Path, kind: str, content: bytes) -> Descriptor:
    descriptor = {"mediaType": f"{MEDIA_TYPE}.{kind}", "size": len(content),
                  "digest": f"sha256:{hashlib.sha256(content).hexdigest()}"}
    (layout / blob_path(descriptor)).write_bytes(content)
    return descriptor


def compressed(path: pathlib.Path, level: int) -> bytes:
    buffer = io.BytesIO()
    with path.open("rb") as file, gzip.GzipFile(fileobj=buffer, mode="wb", compresslevel=level, mtime=0) as packed:
        shutil.copyfileobj(file, packed)
    return buffer.getvalue()


def write_layout(layout: pathlib.Path, release: Release, layers: dict[pathlib.Path, bytes], tag: str,
                 settings: dict[str, Any]) -> None:
    """Writes an OCI image layout, and the manifest.json that `docker load` reads. `layers` has each file's gzip."""
    (layout / "blobs/sha256").mkdir(parents=True)
    created = f"{release.time:%Y-%m-%dT%H:%M:%SZ}"
    platform = {"architecture": release.architecture.name, "os": "linux"}
    labels = {f"org.opencontainers.image.{name}": value
              for name, value in {"title": "Firn", "version": release.version, "created": created}.items()}
    config = add_blob(layout, "container.image.v1+json", json.dumps(platform | {
        "created": created, "config": settings | {"Labels": labels},
        "rootfs": {"type": "layers", "diff_ids": [digest_of(layer) for layer in layers]},
        "history": [{"created": created, "created_by": f"./dev dist: {layer.stem}"} for layer in layers]}).encode())
    blobs = [add_blob(layout, "image.rootfs.diff.tar.gzip", content) for content in layers.values()]
    kind = "distribution.manifest.v2+json"
    manifest = add_blob(layout, kind, json.dumps({
        "schemaVersion": 2, "mediaType": f"{MEDIA_TYPE}.{kind}", "config": config, "layers": blobs}).encode())
    name = f"firn:{tag}"
    names = {"io.containerd.image.name": f"docker.io/library/{name}", "org.opencontainers.image.ref.name": tag}
    documents = {
        "oci-layout": {"imageLayoutVersion": "1.0.0"},
        "index.json": {"schemaVersion": 2, "manifests": [manifest | {"platform": platform, "annotations": names}]},
        "manifest.json": [{"Config": blob_path(config), "RepoTags": [name], "Layers": list(map(blob_path, blobs))}]}
    for file, document in documents.items():
        (layout / file).write_text(json.dumps(document))


def write_archives(release: Release, layers: list[pathlib.Path], scratch: pathlib.Path) -> None:
    packed = {layer: compressed(layer, release.gzip_level) for layer in layers}
    for file_suffix, tag_suffix, settings in IMAGES:
        layout = scratch / f"layout{tag_suffix}"
        write_layout(layout, release, packed, release.number + tag_suffix, settings)
        with tarfile.open(release.folder / f"{release.stem}.{file_suffix}", "w") as archive:
            for path in sorted(layout.iterdir()):
                add_tree(archive, path, path.name, release)


def build_images(release: Release, tree: pathlib.Path, components: list[Component], scratch: pathlib.Path) -> None:
    base, firn = scratch / "debian.tar", scratch / "firn.tar"
    by_purl = {each.purl: each for each in [*write_base_layer(base, release), *components]}
    write_firn_layer(firn, release, tree)
    write_archives(release, [base, firn], scratch)
    (release.folder / f"{release.stem}.image.cdx.json").write_text(
        sbom([by_purl[purl] for purl in sorted(by_purl)], release.version, release.time))
