"""The folder of a release: its checksums, sizes, SBOMs, licenses and chart, and the workflow that publishes it."""

import json
import re
import sys
import tarfile

import pytest

from harness.conda import find_program
from harness.package import run
from harness.server import REPOSITORY

MEGABYTES_MAX = {"*.whl": 100, "*.tar.gz": 100, "*.image.tar": 150, "*.minio-image.tar": 150, "*.deb": 50}


def linkages(sbom):
    return {each["name"]: each["properties"][0]["value"] for each in json.loads(sbom.read_text())["components"]}


def test_every_file_has_a_checksum(release):
    checked = re.findall(r"^(.+): OK$", run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=release), re.M)
    assert {*checked, "SHA256SUMS"} == {path.name for path in release.iterdir()}


@pytest.mark.parametrize("pattern", MEGABYTES_MAX)
def test_sizes(release, pattern):
    (file,) = release.glob(pattern)
    print(f"{file.stat().st_size / 1e6:.0f} MB")
    assert file.stat().st_size < MEGABYTES_MAX[pattern] * 1e6


def test_every_bundled_library_is_in_the_sbom_and_has_a_notice(release, tree):
    linkage = linkages(tree / "share/firn/sbom.cdx.json")
    assert linkage == linkages(release / f"{tree.name}.cdx.json")
    assert linkage.items() >= {"libstdcxx": "bundled", "libgcc": "bundled", "pyarrow": "bundled", "raft": "static",
                               "react": "static"}.items()
    assert "shared" not in linkage.values()
    from_debian = [name for name, how in linkage.items()
                   if how == "bundled" and name not in ("libstdcxx", "libgcc", "pyarrow")]
    covered = {path.rpartition("/")[2] for path in run("dpkg-query", "--listfiles", *from_debian).splitlines()}
    others = {path.name.partition(".so")[0] for path in (tree / "lib/firn").glob("*.so*") if path.name not in covered}
    assert others == {"libstdc++", "libgcc_s", "libarrow", "libparquet"}
    notices = (tree / "share/doc/firn/third-party-licenses.txt").read_text()
    assert [name for name in linkage if f"=\n{name} " not in notices] == []
    assert "Debian source package: gnutls28 (= " in notices
    assert (tree / "share/doc/firn/common-licenses/LGPL-2.1").exists()


def test_every_component_has_a_license(release):
    for file in release.glob("*.cdx.json"):
        licenses = {each["name"]: each.get("licenses") for each in json.loads(file.read_text())["components"]}
        assert [name for name in licenses if not licenses[name]] == []
        assert {"license": {"name": "Zlib"}} in licenses["zlib1g"]


def test_the_sbom_of_the_image_adds_its_system(release, tree):
    linkage = linkages(release / f"{tree.name}.image.cdx.json")
    assert linkage.items() >= {"libc6": "system", "curl": "system", "liburing2": "bundled", "raft": "static"}.items()


def test_the_packaged_chart_has_every_file_of_the_chart(release):
    source = REPOSITORY / "deploy/helm"
    (chart,) = release.glob("*.tgz")
    with tarfile.open(chart) as archive:
        packed = set(archive.getnames())
    assert packed == {str(path.relative_to(source)) for path in source.rglob("*") if path.is_file()}


def test_the_workflow_passes_actionlint(release):
    run(find_program("actionlint", ["actionlint"]), REPOSITORY / ".github/workflows/release.yml")


def test_the_packaged_chart_names_the_given_image_repository(tmp_path):
    run(sys.executable, REPOSITORY / "deploy/release/dist.py", "--only", "chart", "--chart-image",
        "registry.example.com/team/firn", "--output", tmp_path / "files")
    (chart,) = (tmp_path / "files").glob("*.tgz")
    values = run("tar", "--extract", "--to-stdout", "--file", chart, "firn/values.yaml")
    assert 'repository: "registry.example.com/team/firn"' in values
