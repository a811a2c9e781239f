"""The images under Podman, with the default seccomp profile. Each container has only a loopback interface.

The runtime is runc, because Debian's crun does not support a machine with both cgroup versions.
"""

import errno
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time

import pytest

from dist import workload
from harness.certificates import Authority
from harness.package import run
from harness.server import ACCESS_KEY, REPOSITORY, SECRET_KEY, find_binary
from harness.worker_probe import ATTEMPTS, errors_in, probing_worker

CREDENTIAL = {"FIRN_ROOT_USER": ACCESS_KEY, "FIRN_ROOT_PASSWORD": SECRET_KEY}
# A server that listens on 127.0.0.1 alone does not respond here.
OTHER_ADDRESS = "127.0.0.2"
# Podman's defaults may exceed the hard limits of the machine.
LIMITS = ["--ulimit=nofile=4096:4096", "--ulimit=nproc=4096:4096"]


class Podman:
    """Has its own storage, with the images loaded."""

    def __init__(self, folder):
        self.command = ["podman", "--root", f"{folder}/root", "--runroot", f"{folder}/run", "--tmpdir", f"{folder}/tmp",
                        "--runtime", "runc", "--cgroup-manager", "cgroupfs", "--events-backend", "none",
                        "--storage-driver", "vfs"]
        self.image = f"firn:{run(find_binary(), '--version').split()[1]}"

    def __call__(self, *words):
        return run(*self.command, *words)

    def attempt(self, *words):
        return subprocess.run([*self.command, *words], capture_output=True, text=True)

    def start(self, *options, arguments=()):
        self.start_image(self.image, "--cap-drop=ALL", *options, arguments=arguments)

    def start_minio(self, *options, arguments=()):
        self.start_image(f"{self.image}-minio", *options, arguments=arguments)

    def start_image(self, image, *options, arguments):
        variables = [f"--env={name}={value}" for name, value in CREDENTIAL.items()]
        self("run", "--detach", "--name=firn", "--pull=never", "--network=none", "--read-only",
             "--security-opt=no-new-privileges", "--volume=firn:/data", *LIMITS, *variables,
             *options, image, *arguments)

    def inspect(self):
        return json.loads(self("inspect", "firn"))[0]

    def await_health(self):
        deadline = time.monotonic() + 120
        while self.attempt("healthcheck", "run", "firn").returncode != 0 or self.health() != "healthy":
            state = self.inspect()["State"]
            assert state["Running"] and time.monotonic() < deadline, (state, self.attempt("logs", "firn"))
            time.sleep(0.2)

    def health(self):
        return self.inspect()["State"]["Health"]["Status"]

    def server_status(self):
        text = pathlib.Path(f"/proc/{self.inspect()['State']['Pid']}/status").read_text()
        return {name: value.split() for name, _, value in (line.partition(":") for line in text.splitlines())}

    def failure(self):
        """The log of a start that must fail."""
        assert self("wait", "firn").strip() != "0"
        return self.attempt("logs", "firn").stderr

    def run_workload(self, step):
        run("nsenter", f"--net=/proc/{self.inspect()['State']['Pid']}/ns/net", sys.executable, workload.__file__, step,
            f"http://{OTHER_ADDRESS}:9000", env={"PATH": os.environ["PATH"]} | CREDENTIAL)


@pytest.fixture(scope="module")
def loaded(archive, minio_archive):
    # Podman rejects a long path.
    with tempfile.TemporaryDirectory() as folder:
        podman = Podman(folder)
        for each in (archive, minio_archive):
            podman("load", "--input", each)
        yield podman


@pytest.fixture
def podman(loaded):
    yield loaded
    loaded("rm", "--force", "--time=0", "--ignore", "firn")
    loaded("volume", "rm", "--force", "firn")


def test_the_images_differ_only_in_their_user(podman):
    default, minio = json.loads(podman("image", "inspect", podman.image, f"{podman.image}-minio"))
    assert default["RootFS"] == minio["RootFS"]
    settings = default["Config"]
    assert settings["User"] == "10001:10001" and "FIRN_RUN_AS" not in " ".join(settings["Env"])
    assert minio["Config"] == settings | {"User": "0:0", "Env": [*settings["Env"], "FIRN_RUN_AS=10001:10001"]}


def test_another_user_of_the_group_0_can_use_a_new_volume(podman):
    podman.start("--user=1234:0")
    podman.await_health()
    podman.run_workload("write")


def test_it_serves_compacts_and_keeps_its_data_without_privileges(podman):
    podman.start("--env=FIRN_TABLE_MAINTENANCE=manual")
    podman.await_health()
    process = pathlib.Path(f"/proc/{podman.inspect()['State']['Pid']}/status").read_text()
    for line in ("Name:\tfirnd", "Uid:\t10001\t10001", "Seccomp:\t2", "CapEff:\t0000000000000000"):
        assert line in process
    podman.run_workload("write")
    podman("exec", "firn", "firn", "table", "compact", "lake/db.numbers")
    assert "<html" in podman("exec", "firn", "sh", "-c", f"curl -fsS http://{OTHER_ADDRESS}:9001/")
    print("disk I/O:", json.loads(podman("exec", "firn", "firn", "status", "--json"))["io_backend"])
    podman("stop", "--time=60", "firn")
    assert podman.inspect()["State"]["ExitCode"] == 0

    podman("rm", "firn")
    podman.start()
    podman.await_health()
    podman.run_workload("check")


@pytest.mark.parametrize("profile", [[], [f"--security-opt=seccomp={REPOSITORY}/deploy/seccomp/firn.json"]],
                         ids=["default", "firn"])
def test_the_table_worker_reaches_no_file_socket_or_program(podman, tmp_path, profile):
    tmp_path.chmod(0o777)
    worker = probing_worker(tmp_path, "/usr/lib/firn/firn-table-worker", 9000)
    podman.start(f"--volume={tmp_path}:{tmp_path}", f"--env=FIRN_TABLE_WORKER={worker}", *profile)
    podman.await_health()
    podman.run_workload("write")
    podman.attempt("exec", "firn", "firn", "table", "compact", "lake/db.numbers")
    assert errors_in(podman.attempt("logs", "firn").stderr) == dict.fromkeys(ATTEMPTS, errno.EPERM)


def test_the_default_image_stays_root_if_started_as_root(podman):
    podman.start("--user=0")
    podman.await_health()
    assert podman.server_status()["Uid"] == ["0"] * 4


def test_the_minio_image_needs_no_capability_if_started_as_another_user(podman):
    podman.start_minio("--user=10001:10001", "--cap-drop=ALL")
    podman.await_health()
    assert podman.server_status()["Uid"] == ["10001"] * 4


def owners(folder):
    return {path.lstat().st_uid for path in [folder, *folder.rglob("*")]}


@pytest.mark.parametrize("rights", [[], ["--cap-drop=ALL", "--cap-add=CHOWN,SETUID,SETGID"]], ids=["default", "least"])
def test_a_start_as_root_leaves_the_server_no_privilege(podman, tmp_path, rights):
    tmp_path.chmod(0o755)
    podman.start_minio(f"--volume={tmp_path}:/store", "--group-add=77", *rights, arguments=["--data=/store"])
    podman.await_health()
    assert podman.server_status().items() >= {
        "Name": ["firnd"], "Uid": ["10001"] * 4, "Gid": ["10001"] * 4, "Groups": ["77", "10001"],
        **{name: ["0" * 16] for name in ("CapInh", "CapPrm", "CapEff", "CapAmb")}}.items()
    assert owners(tmp_path) == {10001}
    assert "FIRN_RUN_AS" not in podman.attempt("logs", "firn").stderr


def test_a_store_follows_the_user_of_firn_run_as(podman, tmp_path):
    for setting, user in (("", 0), ("1234:1234", 1234)):
        podman.start_minio(f"--volume={tmp_path}:/store", "--env=FIRN_DATA=/store", f"--env=FIRN_RUN_AS={setting}")
        podman.await_health()
        assert (podman.server_status()["Uid"], owners(tmp_path)) == ([str(user)] * 4, {user})
        podman("exec", "firn", "firn", "bucket", "create", f"bucket-{user}")
        assert "bucket-0" in podman("exec", "firn", "firn", "bucket", "list")
        podman("rm", "--force", "firn")


@pytest.mark.parametrize(("option", "message"), [("--cap-drop=ALL", "cannot change from root to user 10001:10001"),
                                                 ("--env=FIRN_RUN_AS=firn", "write UID:GID")])
def test_the_server_does_not_stay_root_by_accident(podman, option, message):
    podman.start_minio(option)
    assert message in podman.failure()


@pytest.mark.parametrize(("file", "message"), [(".minio.sys/format.json", "holds MinIO's data"),
                                               ("photos/cat.jpg", "is not empty")])
def test_a_directory_with_other_files_keeps_its_owner(podman, tmp_path, file, message):
    tmp_path.chmod(0o755)
    (tmp_path / file).parent.mkdir()
    (tmp_path / file).touch()
    podman.start_minio(f"--volume={tmp_path}:/store", arguments=["server", "/store"])
    assert message in podman.failure()
    assert owners(tmp_path) == {0}


def test_a_link_does_not_give_its_target_away(podman, tmp_path):
    (tmp_path / "other").mkdir()
    (tmp_path / "link").symlink_to("other")
    podman.start_minio(f"--volume={tmp_path}:/store", arguments=["server", "/store/link"])
    assert "/store/" in podman.failure()
    assert owners(tmp_path) == {0}


def test_missing_drives_are_created_only_for_a_new_store(podman, tmp_path):
    tmp_path.chmod(0o755)
    arguments = ["server", "--quiet", "/store/d{08...11}"]
    podman.start_minio(f"--volume={tmp_path}:/store", arguments=arguments)
    podman.await_health()
    assert sorted(each.parent.name for each in tmp_path.glob("*/firn.drive")) == ["d08", "d09", "d10", "d11"]
    podman("rm", "--force", "firn")
    shutil.rmtree(tmp_path / "d11")
    podman.start_minio(f"--volume={tmp_path}:/store", arguments=arguments)
    podman.await_health()
    assert sorted(each.name for each in tmp_path.iterdir()) == ["d08", "d09", "d10"]


def test_a_restart_gives_away_no_mount_point_foreign_file_or_store_of_another_user(podman, tmp_path):
    tmp_path.chmod(0o755)
    volume, arguments = f"--volume={tmp_path}:/store", ["server", "/store/d{1...4}"]
    podman.start_minio(volume, "--env=FIRN_RUN_AS=1234:1234", arguments=arguments)
    podman.await_health()
    podman("rm", "--force", "firn")
    shutil.rmtree(tmp_path / "d4")
    (tmp_path / "d4").mkdir()
    (tmp_path / "d1" / "dump.sql").touch()
    podman.start_minio(volume, arguments=arguments)
    assert "/store/d" in podman.failure()
    assert [owners(tmp_path / name) for name in ("d1/dump.sql", "d2", "d4")] == [{0}, {1234}, {0}]


def test_the_health_check_follows_another_port_and_tls(podman, tmp_path):
    folder = tmp_path / "tls"
    for file in Authority(folder).issue("server"):
        shutil.chown(file, 10001)
    podman.start(f"--volume={folder}:/tls:ro", "--env=FIRN_TLS_CERT=/tls/server.crt",
                 "--env=FIRN_TLS_KEY=/tls/server.key", arguments=["server", "/data/minio", "--address", ":9443"])
    podman.await_health()


def test_a_node_that_waits_for_its_cluster_is_live_and_not_healthy(podman):
    podman.start("--env=FIRN_NODES=http://127.0.0.{1...4}:9000", "--env=FIRN_NODE_ID=1",
                 "--env=FIRN_DRIVES=/data/drive{1...2}", "--env=FIRN_CLUSTER_KEY=0123456789abcdef")
    podman("exec", "firn", "curl", "-fsS", "--retry", "120", "--retry-delay", "1", "--retry-connrefused",
           "http://127.0.0.1:9000/firn/health/live")
    checked = podman.attempt("exec", "firn", "firn-healthcheck")
    assert checked.returncode == 1 and "503" in checked.stdout, checked


def test_it_has_cas_and_no_setting_of_the_build_machine(archive):
    with tarfile.open(archive) as image:
        (manifest,) = json.load(image.extractfile("manifest.json"))
        with tarfile.open(fileobj=image.extractfile(manifest["Layers"][0]), mode="r|gz") as base:
            sizes = {entry.name.removeprefix("./"): entry.size for entry in base}
    assert sizes["etc/ssl/certs/ca-certificates.crt"] > 100_000
    settings = ("etc/hostname", "etc/resolv.conf", "etc/apt/sources", "etc/apt/apt.conf.d/99")
    assert [name for name, size in sizes.items() if size and name.startswith(settings)] == []
