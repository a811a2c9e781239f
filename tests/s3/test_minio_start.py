"""MinIO's way to start, and settings that Firn 0.1.0 read literally."""

import json
import shutil
import subprocess

import pytest

from harness.certificates import Authority
from harness.cluster import Places
from harness.server import ACCESS_KEY, SECRET_KEY, DidNotStart, find_binary
from harness.tiers import wait_until

MARK = "firn.settings-v2"


def started_with(server, *arguments):
    server.command = lambda: [str(server.binary), *arguments]
    return server


def as_minio(server, *arguments):
    return started_with(server, "server", "--address", f"127.0.0.1:{server.port}", *arguments)


def firn_status(server, *flags):
    """`firn status` with nothing but the server's environment."""
    done = subprocess.run([find_binary("firn"), "status", "--json", *flags], env=server.full_environment(),
                          cwd=server.root, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def buckets(server):
    return [bucket["Name"] for bucket in server.client().list_buckets()["Buckets"]]


def remove_marks(directory):
    """Leaves the drives below `directory` as 0.1.0 formats them."""
    marks = list(directory.rglob(MARK))
    assert marks
    for mark in marks:
        mark.unlink()


def test_server_with_one_directory_stores_objects(make_server):
    server = as_minio(make_server(), "data", "--console-address", "127.0.0.1:0").start()
    server.client().create_bucket(Bucket="lake")
    server.client().put_object(Bucket="lake", Key="k", Body=b"x" * 100_000)
    assert server.stop() == 0
    assert "does not survive the loss of that disk" in server.log_text()
    assert "  console   http://127.0.0.1:" in server.log_text()
    started_with(server, "--data", "data", "--listen", f"127.0.0.1:{server.port}").start()
    assert server.client().get_object(Bucket="lake", Key="k")["Body"].read() == b"x" * 100_000


def test_an_environment_file_configures_server_and_client(make_server, tmp_path):
    authority = Authority(tmp_path / "certs")
    for issued, name in zip(authority.issue("server"), ("public.crt", "private.key"), strict=True):
        issued.rename(tmp_path / "certs" / name)
    (tmp_path / "password").write_text(SECRET_KEY + "\n")
    server = make_server(credentials=None, scheme="https", ca_file=authority.file,
                         environment={"MINIO_CONFIG_ENV_FILE": str(tmp_path / "minio.env")})
    (tmp_path / "minio.env").write_text(f"""# Saved on Windows
MINIO_VOLUMES="d{{1...4}}"
MINIO_OPTS="--address 127.0.0.1:{server.port} --certs-dir {tmp_path}/certs"
MINIO_ROOT_USER={ACCESS_KEY}
MINIO_ROOT_PASSWORD_FILE={tmp_path}/password
MINIO_SITE_REGION=eu-site-1
MINIO_DEFAULT_BUCKETS=lake,logs
MINIO_PROMETHEUS_AUTH_TYPE=public
MINIO_SERVER_URL=https://s3.example.com
""", encoding="utf-16", newline="\r\n")
    started_with(server, "server").start()
    assert len(firn_status(server, "--ca-file", authority.file)["drives"]) == 4
    server.access_key, server.secret_key = ACCESS_KEY, SECRET_KEY
    assert buckets(server) == ["lake", "logs"]
    assert server.wire().head("/lake").headers["x-amz-bucket-region"] == "eu-site-1"
    assert server.metrics()
    server.stop()
    assert "erasure coding 2+2" in server.log_text()
    assert "https://s3.example.com" in server.log_text()
    assert buckets(server.start()) == ["lake", "logs"]


def test_parity_and_missing_protection_matter_only_at_the_first_start(make_server):
    server = as_minio(make_server(environment={"MINIO_KMS_SECRET_KEY": "name:c2VjcmV0"}), "d{1...6}")
    with pytest.raises(DidNotStart, match="MINIO_KMS_SECRET_KEY requests encryption"):
        server.start()
    assert not (server.root / "d1").exists()
    server.environment = {"MINIO_STORAGE_CLASS_STANDARD": "EC:3"}
    server.start().stop()
    server.environment = {"MINIO_STORAGE_CLASS_STANDARD": "EC:2", "MINIO_KMS_SECRET_KEY": "name:c2VjcmV0"}
    log = server.start().log_text()
    assert "requests 2 parity shards, but this store uses erasure coding 3+3" in log
    assert "warning MINIO_KMS_SECRET_KEY requests encryption" in log
    assert "c2VjcmV0" not in log


def test_a_well_known_credential_needs_its_setting_even_once_stored(make_server):
    server = make_server(credentials=("minioadmin", "minioadmin"), flags=["--allow-default-credentials"]).start()
    assert firn_status(server, "--endpoint", server.endpoint)["write_quorum"]
    server.stop()
    server.flags, server.access_key = [], None
    with pytest.raises(DidNotStart, match="FIRN_ALLOW_DEFAULT_CREDENTIALS"):
        server.start()


def test_json_output_is_one_object_per_line(make_server):
    server = as_minio(make_server(), "--json", "--anonymous", 'a"b\\\udcffc').start()
    server.stop()
    lines = [json.loads(line) for line in server.log_path.read_bytes().splitlines()]
    assert any('a"b\\\ufffdc' in line["message"] for line in lines)
    assert [line["endpoint"] for line in lines if line["message"] == "started"] == [server.endpoint]
    assert ACCESS_KEY not in server.log_text()


def test_drives_of_the_first_release_keep_their_literal_path_and_password(make_server):
    server = make_server(credentials=(ACCESS_KEY, "${PASSWORD}"))
    listen = ["--listen", f"127.0.0.1:{server.port}"]
    started_with(server, "--data", "old", *listen).start().client().create_bucket(Bucket="lake")
    server.stop()
    (server.root / "~").mkdir()
    (server.root / "old").rename(server.root / "~" / "data")
    remove_marks(server.root)
    (server.root / "firn.yaml").write_text(f"data: ~/data\nroot_user: {ACCESS_KEY}\nroot_password: ${{PASSWORD}}\n")
    server.access_key, server.environment = None, {"HOME": str(server.root / "home"), "PASSWORD": "not-this-one"}
    started_with(server, "--config", "firn.yaml", *listen).start()
    assert firn_status(server, "--config", "firn.yaml", "--endpoint", server.endpoint)["write_quorum"]
    server.access_key = ACCESS_KEY
    assert buckets(server) == ["lake"]
    assert "using the literal path" in server.log_text()
    assert not (server.root / "home").exists()
    assert not list(server.root.rglob(MARK))


@pytest.mark.skipif(not shutil.which("unshare"), reason="no unshare")
@pytest.mark.parametrize("spelling", ["disk{1...4}/", "links/{1...4}", "disk{1...4}/firn"])
def test_an_unmounted_disk_is_noticed_however_its_path_is_spelled(make_server, spelling):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        pytest.skip("needs a mount namespace")
    server = make_server()
    (server.root / "links").mkdir()
    below = "firn" if spelling.endswith("firn") else ""
    for number in range(1, 5):
        (server.root / f"disk{number}" / below).mkdir(parents=True)
        (server.root / "links" / str(number)).symlink_to(server.root / f"disk{number}")
    mount = 'for i in 1 2 3 4; do mount -t tmpfs -o size=400m disk disk$i; done; echo mounted; read -r _'
    with subprocess.Popen(["unshare", "--mount", "sh", "-ec", mount], cwd=server.root, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as namespace:
        assert namespace.stdout.readline() == b"mounted\n"
        inside = ["nsenter", "--mount", "--wd", "--target", str(namespace.pid)]
        command = [*inside, str(server.binary), "--drives", spelling, "--listen", f"127.0.0.1:{server.port}"]
        server.command = lambda: command
        assert server.start().stop() == 0
        subprocess.run([*inside, "umount", "disk4"], check=True)
        assert server.start().stop() == 0
    assert "empty, and not mounted" in server.log_text()
    assert not list((server.root / "disk4" / below).iterdir())


@pytest.mark.skipif(not shutil.which("unshare"), reason="no unshare")
def test_an_unmounted_disk_is_noticed_below_another_mount(make_server):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        pytest.skip("needs a mount namespace")
    server = make_server()
    mount = ("for d in disk1 disk2 disk3 srv srv/disk4; do mkdir $d; mount -t tmpfs -o size=400m disk $d; done; "
             "echo mounted; read -r _")
    with subprocess.Popen(["unshare", "--mount", "sh", "-ec", mount], cwd=server.root, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as namespace:
        assert namespace.stdout.readline() == b"mounted\n"
        inside = ["nsenter", "--mount", "--wd", "--target", str(namespace.pid)]
        server.command = lambda: [*inside, str(server.binary), "--drives", "disk{1...3}", "srv/disk4",
                                  "--listen", f"127.0.0.1:{server.port}"]
        assert server.start().stop() == 0
        subprocess.run([*inside, "umount", "srv/disk4"], check=True)
        assert server.start().stop() == 0
        assert subprocess.check_output([*inside, "ls", "-A", "srv/disk4"]) == b""
    assert "empty, and not mounted" in server.log_text()


def test_the_warning_about_a_derived_cluster_key_names_the_way_to_change_it(make_server):
    places, server = Places(3), make_server()
    started_with(server, "server", "--address", f"127.0.0.1:{places.first}", *places.flags,
                 f"{places.list}{server.root}/disk{{1...2}}")
    server.launch()
    wait_until(lambda: "derived from the root credential" in server.log_text(), 20)
    assert "FIRN_PREVIOUS_CLUSTER_KEY=root:USER/PASSWORD" in server.log_text()
