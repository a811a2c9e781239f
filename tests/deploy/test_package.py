"""cmake --install and the Debian package."""

import gzip
import json
import os
import re
import shutil
import subprocess
import tomllib

import pytest

from harness.package import bootstrap, build_directory, build_package, inside, run, unpack
from harness.server import REPOSITORY, FirnServer, find_binary

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}


@pytest.fixture(scope="module")
def package(tmp_path_factory):
    return build_package(tmp_path_factory.mktemp("package"))


@pytest.fixture(scope="module")
def files(package):
    return unpack(package, package.with_name("files"))


def has_locked_libraries(files):
    """True for the package of ./dev dist."""
    return (files / "usr/lib/firn/liburing.so.2").exists()


@pytest.mark.parametrize("prefix", ["/opt/firn", "/opt/with space", "/"])
def test_cmake_installs_below_destdir_and_the_prefix(tmp_path, prefix):
    run("cmake", "--install", build_directory(), "--prefix", prefix, "--strip", env=os.environ | {"DESTDIR": tmp_path})
    top = tmp_path / prefix.lstrip("/")
    assert [path for path in tmp_path.rglob("*") if path.is_file() and not path.is_relative_to(top)] == []
    assert [path for path in tmp_path.rglob("*") if not path.exists()] == [], "dangling symbolic links"
    unit = top / "lib/systemd/system/firnd.service"
    (program,) = re.findall(r'^ExecStart="?/(.*?)"?$', unit.read_text(), re.MULTILINE)
    assert tmp_path / program == top / "bin/firnd"
    assert run(tmp_path / program, "--version") == run(find_binary(), "--version")
    assert (top / "share/man/man1/firn.1").exists()
    assert (top / "share/doc/firn/arrow/NOTICE.txt").exists()
    links = [page.parent / target for page in (top / "share/doc/firn").rglob("*.md")
             for target in re.findall(r"\]\((?!\w+:)([^)#\s]+)", page.read_text())]
    assert len(links) > 500 and [link for link in links if not link.exists()] == []
    for library in top.glob("lib/firn/lib*"):
        assert set(re.findall(r"PATH\).*\[(.*)\]", run("readelf", "--dynamic", library))) <= {"$ORIGIN"}, library
    worker = top / "lib/firn/firn-table-worker"
    assert run(worker, "--version").startswith("firn-table-worker ")
    assert f"=> {worker.parent}/libparquet.so" in run("ldd", worker)


def test_the_cli_loads_no_grpc():
    """Its fifty libraries would slow every command down."""
    assert "libgrpc" not in run("ldd", find_binary("firn"))


def test_only_the_worker_loads_arrow_and_it_loads_no_openssl():
    """libparquet exports the symbols of its own OpenSSL, which would mix with the system's."""
    worker = run("ldd", find_binary().parents[1] / "lib/firn/firn-table-worker")
    assert "libparquet" in worker and not re.search("libcrypto|libssl", worker)
    for name in ("firnd", "firn"):
        assert not re.search("libarrow|libparquet", run("ldd", find_binary(name)))


def test_programs_are_stripped_and_need_no_development_package(package, files):
    for name in ("firnd", "firn"):
        assert not re.search(r"\.symtab|\.debug_info", run("readelf", "--sections", files / "usr/bin" / name))
    depends = [each.split()[0] for each in run("dpkg-deb", "--field", package, "Depends").split(",")]
    if has_locked_libraries(files):
        assert run("dpkg-deb", "--field", package, "Depends") == "adduser, libc6 (>= 2.28)\n"
    else:
        assert {"libc6", "liburing2", "libisal2", "libroaring0", "libcurl4", "librdkafka1"} <= set(depends)
        assert any(each.startswith("libhiredis") for each in depends)
    assert [each for each in depends if each.endswith("-dev")] == []


def test_settings_are_a_private_conffile_without_secrets(files):
    assert (files / "DEBIAN/conffiles").read_text() == "/etc/firn/firnd.env\n"
    settings = files / "etc/firn/firnd.env"
    assert settings.stat().st_mode & 0o777 == 0o600
    secrets = re.findall(r"^FIRN_(?:ROOT_USER|ROOT_PASSWORD|CLUSTER_KEY)=(.*)$", settings.read_text(), re.MULTILINE)
    assert secrets == ["", "", ""]
    unit = files / "usr/lib/systemd/system/firnd.service"
    assert unit.read_text() == (REPOSITORY / "deploy/systemd/firnd.service").read_text()


def test_the_man_page_and_the_completion_have_every_flag(files):
    table = run(find_binary(), "--help-markdown")
    flags = re.findall(r"^\| `(--[a-z0-9-]+)", table, re.MULTILINE)
    variables = re.findall(r"\| `(FIRN_\w+)` \|", table)
    assert len(variables) > len(flags) > 30
    page = gzip.decompress((files / "usr/share/man/man1/firnd.1.gz").read_bytes()).decode().replace("\\-", "-")
    assert [name for name in flags + variables if f"\\fB{name}\\fR" not in page] == []
    completed = run("bash", "-c", 'source "$0" && _firnd "$1" -- && echo "${COMPREPLY[@]}"',
                    files / "usr/share/bash-completion/completions/firnd", find_binary())
    assert set(flags) <= set(completed.split())


def test_the_sbom_lists_what_is_linked(files):
    components = json.loads((files / "usr/share/firn/sbom.cdx.json").read_text())["components"]
    linkage = {each["name"]: each["properties"][0]["value"] for each in components}
    expected = {"liburing2": "shared", "librocksdb-dev": "static", "libcli11-dev": "headers"}
    if has_locked_libraries(files):
        expected = {"liburing": "bundled", "rocksdb": "static", "cli11": "headers"}
    assert linkage.items() >= (expected | {"raft": "static", "rust-std": "static", "pyarrow": "bundled"}).items()
    assert not {"libgtest-dev", "gtest", "winapi", "serde_derive", "cc"} & linkage.keys()
    locked = tomllib.loads((REPOSITORY / "metadata/raft/Cargo.lock").read_text())["package"]
    (engine,) = [each for each in locked if each["name"] == "raft-engine"]
    (listed,) = [each for each in components if each["name"] == "raft-engine"]
    assert (listed["version"], listed["hashes"][0]["content"]) == (engine["version"], engine["checksum"])
    notices = gzip.decompress((files / "usr/share/doc/firn/third-party-licenses.gz").read_bytes()).decode()
    assert [name for name, how in linkage.items() if how != "shared" and f"=\n{name} " not in notices] == []
    assert "Yann Collet" in notices.split("=\nlz4-sys ")[1].split("=" * 80)[0], "the C library inside the crate"


def test_the_sbom_and_the_notices_cover_the_packages_of_the_console(files):
    components = json.loads((files / "usr/share/firn/sbom.cdx.json").read_text())["components"]
    listed = {each["name"]: each for each in components if each["purl"].startswith("pkg:npm/")}
    assert {"react", "react-dom", "scheduler", "@mantine/core", "uplot"} <= listed.keys()
    assert not {"esbuild", "typescript", "axe-core"} & listed.keys(), "tools are not in the bundle"
    assert listed["@mantine/core"]["purl"] == f"pkg:npm/%40mantine/core@{listed['@mantine/core']['version']}"
    locked = json.loads((REPOSITORY / "console/web/package-lock.json").read_text())["packages"]
    versions = {(path.rpartition("node_modules/")[2], each.get("version")) for path, each in locked.items()}
    assert {(name, each["version"]) for name, each in listed.items()} <= versions
    assert all(each["licenses"][0]["expression"] != "undefined" for each in listed.values())
    notices = gzip.decompress((files / "usr/share/doc/firn/third-party-licenses.gz").read_bytes()).decode()
    assert "Copyright (c) Meta Platforms" in notices.split("=\nreact ")[1].split("=" * 80)[0]


class InstalledServer(FirnServer):
    """Runs the installed firnd as the user firn, inside the root."""

    def __init__(self, logs, system):
        super().__init__(logs)
        self.system = system

    def command(self):
        return inside(self.system, "/usr/bin/firnd", "--listen", f"{self.host}:{self.port}",
                      "--data", "/var/lib/firn/data", user="firn")

    def full_environment(self):
        return ENVIRONMENT | {"FIRN_ROOT_USER": self.access_key, "FIRN_ROOT_PASSWORD": self.secret_key}


@pytest.fixture
def debian_system(tmp_path, package):
    if os.geteuid() != 0:
        pytest.skip("chroot needs root")
    root = tmp_path / "root"
    try:
        bootstrap(root, package)
        shutil.copy(package, root / "firn.deb")
        yield root
    finally:
        subprocess.run(["rm", "-rf", "--one-file-system", root], check=True)


def test_a_fresh_system_stores_an_object_and_keeps_it_through_upgrade_and_purge(tmp_path, debian_system):
    system = debian_system
    def dpkg(*arguments):
        run(*inside(system, "dpkg", *arguments), env=ENVIRONMENT)

    assert list(system.glob("etc/systemd/system/*/firnd.service")) == [], "the service is not enabled"
    assert "Arrow" in run(*inside(system, "/usr/lib/firn/firn-table-worker", "--version", user="firn"), env=ENVIRONMENT)
    server = InstalledServer(tmp_path / "logs", system)
    body = os.urandom(3 << 20)
    try:
        server.start()
        server.client().create_bucket(Bucket="lake")
        server.client().put_object(Bucket="lake", Key="object", Body=body)
        assert server.client().get_object(Bucket="lake", Key="object")["Body"].read() == body
        status = run(*inside(system, "firn", "--endpoint", server.endpoint, "status", "--json", user="firn"),
                     env=server.full_environment())
        assert len(json.loads(status)["drives"]) == 6
        server.stop()

        settings = system / "etc/firn/firnd.env"
        settings.write_text("FIRN_DATA=/var/lib/firn/data\n")
        dpkg("--install", "/firn.deb")
        assert settings.read_text() == "FIRN_DATA=/var/lib/firn/data\n"
        dpkg("--purge", "firn")
        assert not (system / "usr/bin/firnd").exists() and not settings.exists()

        dpkg("--install", "/firn.deb")
        server.start()
        assert server.client().get_object(Bucket="lake", Key="object")["Body"].read() == body
    finally:
        server.kill()
