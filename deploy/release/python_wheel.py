"""Writes the wheel firn-server: the package of deploy/python, with the relocatable programs inside it."""

import base64
import hashlib
import pathlib
import stat
import zipfile

from build_package import files_in
from release import REPOSITORY, Release
from relocatable import DOCUMENTS, LIBRARIES, SBOM

SOURCES = REPOSITORY / "deploy/python"
PACKAGE = "firn_server"
LICENSES = ("LICENSE", "third-party-licenses.txt", "arrow", "common-licenses")
ENTRY_POINTS = f"""\
[console_scripts]
firn = {PACKAGE}.programs:run_firn
firnd = {PACKAGE}.programs:run_firnd

[pytest11]
{PACKAGE} = {PACKAGE}.pytest_plugin
"""


def metadata(release: Release) -> str:
    return f"""\
Metadata-Version: 2.1
Name: firn-server
Version: {release.version}
Summary: An S3-compatible object store with an Iceberg catalog, and a pytest fixture that starts it
License: Apache-2.0; the bundled libraries have their own licenses
Classifier: Framework :: Pytest
Classifier: Operating System :: POSIX :: Linux
Classifier: Typing :: Typed
Requires-Python: >=3.9
Description-Content-Type: text/markdown

{(SOURCES / "README.md").read_text()}"""


def packed_files(tree: pathlib.Path, info: str) -> dict[str, pathlib.Path]:
    """Returns the files by their names in the wheel."""
    files = {f"{PACKAGE}/{path.name}": path for path in sorted((SOURCES / PACKAGE).iterdir()) if path.is_file()}
    for path in files_in(tree / "bin") + files_in(tree / LIBRARIES):
        files[f"{PACKAGE}/{path.relative_to(tree)}"] = path
    for path in files_in(tree / DOCUMENTS):
        if (name := path.relative_to(tree / DOCUMENTS)).parts[0] in LICENSES:
            files[f"{info}/licenses/{name}"] = path
    return files | {f"{info}/sboms/sbom.cdx.json": tree / SBOM}


def build_wheel(release: Release, tree: pathlib.Path) -> None:
    tag = f"py3-none-manylinux_{release.glibc[0]}_{release.glibc[1]}_{release.architecture.machine}"
    info = f"{PACKAGE}-{release.version}.dist-info"
    record = []
    with zipfile.ZipFile(release.folder / f"{PACKAGE}-{release.version}-{tag}.whl", "w") as wheel:
        def add(name: str, content: bytes, executable: bool = False) -> None:
            entry = zipfile.ZipInfo(name, max(release.time.timetuple()[:6], (1980, 1, 1, 0, 0, 0)))
            entry.external_attr = (stat.S_IFREG | (0o755 if executable else 0o644)) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED, release.gzip_level)
            digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
            record.append(f"{name},sha256={digest},{len(content)}\n")

        for name, path in packed_files(tree, info).items():
            add(name, path.read_bytes(), executable=bool(path.stat().st_mode & stat.S_IXUSR))
        add(f"{info}/METADATA", metadata(release).encode())
        add(f"{info}/WHEEL", f"Wheel-Version: 1.0\nGenerator: firn\nRoot-Is-Purelib: false\nTag: {tag}\n".encode())
        add(f"{info}/entry_points.txt", ENTRY_POINTS.encode())
        add(f"{info}/RECORD", "".join([*record, f"{info}/RECORD,,\n"]).encode())
