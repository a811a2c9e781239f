"""The kinds of Compose file that people write for MinIO, with Firn's image in place of MinIO's."""

import json

import pytest
import yaml

from dist.compose import Project, poll, started_engine
from harness.certificates import Authority
from harness.package import run
from harness.server import find_binary
from harness.tiers import NO_MINIO, find_minio

USER, PASSWORD = "minioadmin", "minioadmin"
CREDENTIAL = {"MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD": PASSWORD}
READY = {"test": ["CMD", "mc", "ready", "local"]}
AFTER_THE_STORE = {"store": {"condition": "service_healthy"}}


@pytest.fixture(scope="module")
def engine(minio_archive):
    with started_engine() as started:
        started("load", "--input", minio_archive)
        yield started


@pytest.fixture(scope="module")
def real_mc():
    return (find_minio() or pytest.skip(NO_MINIO)).resolve().with_name("mc")


@pytest.fixture
def up(engine, tmp_path):
    """Starts the services, which all have Firn's image, and waits until those with a health check pass it."""
    project = Project(engine, tmp_path / "compose.yaml")
    common = {"image": f"firn:{run(find_binary(), '--version').split()[1]}-minio", "environment": CREDENTIAL}

    def start(volumes=(), **services):
        document = {"services": {name: common | each for name, each in services.items()},
                    "volumes": {name: {} for name in volumes}}
        (tmp_path / "compose.yaml").write_text(yaml.safe_dump(document))
        project.up()
        project.await_health(*(name for name, each in services.items() if "healthcheck" in each))
        return project

    yield start
    project.down()


@pytest.fixture
def mc(engine, real_mc):
    """MinIO's client on the host. Its alias `s` is the published port 9000."""
    def call(*words, credential=f"{USER}:{PASSWORD}"):
        done = engine.host(real_mc, *words, MC_HOST_s=f"http://{credential}@127.0.0.1:9000")
        assert done.returncode == 0, done
        return done.stdout

    return call


def store(**settings):
    return {"ports": ["9000:9000"], "healthcheck": READY} | settings


def names(listing):
    return [json.loads(line)["key"].rstrip("/") for line in listing.splitlines()]


def status(engine, url, *options):
    return engine.host("curl", "--silent", "--output", "/dev/null", "--write-out", "%{http_code}", *options, url).stdout


@pytest.mark.parametrize("settings", [
    {"command": "server /data", "volumes": ["./created/by/the/engine:/data"]},
    {"command": "minio server --console-address :9001 /objects", "volumes": ["kept:/objects"]},
    {"command": "server", "volumes": ["kept:/srv/s3"], "environment": CREDENTIAL | {"MINIO_VOLUMES": "/srv/s3"}},
    {"volumes": ["./folder:/data"]},
], ids=["bind mount", "volume at another path", "MINIO_VOLUMES", "no command"])
def test_storage_that_belongs_to_root_keeps_the_data(up, mc, settings):
    project = up(["kept"], store=store(**settings))
    mc("mb", "s/lake")
    project("down")
    up(["kept"], store=store(**settings))
    assert names(mc("ls", "--json", "s")) == ["lake"]


@pytest.mark.parametrize(("script", "volumes"), [
    ("mkdir -p /objects/{logs,traces} && minio server /objects", []),
    ("mkdir -p /data/logs /data/traces; /usr/bin/docker-entrypoint.sh server /data", ["./folder:/data"]),
], ids=["no volume", "bind mount"])
def test_folders_that_a_shell_makes_become_buckets(up, mc, script, volumes):
    project = up(store=store(entrypoint=["sh", "-ec", script], volumes=volumes))
    assert names(mc("ls", "--json", "s")) == ["logs", "traces"]
    assert project("exec", "-T", "store", "sh", "-c", "stat -c %u /proc/$(pidof firnd)").strip() == "10001"
    project("stop", "--timeout=60")
    assert project.exit_code("store") == 0


def test_the_usual_health_checks_pass_and_fail_with_the_server(up, engine):
    checks = ["mc ready local", "curl -f http://localhost:9000/minio/health/live", ": >/dev/tcp/localhost/9000",
              "mc ls local | grep lake", "mc ls local '|' grep lake"]
    project = up(store=store(environment=CREDENTIAL | {"MINIO_DEFAULT_BUCKETS": "lake"}),
                 idle={"entrypoint": "sleep infinity"})
    containers = project.containers()
    for check in checks:
        assert [engine.attempt("exec", containers[name]["Id"], "sh", "-c", check).returncode == 0
                for name in ("store", "idle")] == [True, False], check


def test_the_ports_of_minio_s_settings_are_used_behind_a_shell(up, engine):
    up(store=store(entrypoint=["sh", "-c", "minio server --address :9001 /data & wait"],
                   ports=["9000:9001", "9090:9090"], environment=CREDENTIAL | {"MINIO_CONSOLE_ADDRESS": ":9090"}))
    assert [status(engine, f"http://127.0.0.1:{port}/") for port in (9000, 9090)] == ["403", "200"]


def test_certificates_in_root_s_home_are_found(up, engine, tmp_path):
    certificates = tmp_path / "certs"
    certificates.mkdir()
    Authority(tmp_path / "ca").issue("server")
    for source, name in {"server.crt": "public.crt", "server.key": "private.key"}.items():
        (certificates / name).write_bytes((tmp_path / "ca" / source).read_bytes())
    up(store=store(command="server /data", volumes=["./certs:/root/.minio/certs:ro"]))
    assert status(engine, "https://127.0.0.1:9000/minio/health/live", "--insecure") == "200"


def test_a_set_up_service_with_minio_s_client(up, mc, real_mc, engine):
    script = f"""mc alias set s http://store:9000 {USER} {PASSWORD}
        mc mb s/open s/closed
        mc anonymous set download s/open
        echo text | mc pipe s/open/key
        echo text | mc pipe s/closed/key
        mc admin user svcacct add --access-key application --secret-key application-secret s {USER}"""
    project = up(store=store(command="server /data"),
                 setup={"entrypoint": ["sh", "-ec", script], "depends_on": AFTER_THE_STORE,
                        "volumes": [f"{real_mc}:/usr/bin/mc:ro"]})
    assert project.exit_code("setup") == 0, project.logs()
    assert [status(engine, f"http://127.0.0.1:9000/{name}/key") for name in ("open", "closed")] == ["200", "403"]
    assert mc("cat", "s/closed/key", credential="application:application-secret") == "text\n"


def test_a_set_up_service_with_the_server_s_image(up, mc):
    script = f"""if mc alias set s http://store:9000 {USER} wrong-password; then exit 1; fi
        mc alias set s http://store:9000/ {USER} {PASSWORD}
        mc mb s/lake
        mc mb --ignore-existing s/lake s/logs
        if mc mb s/Not_A_Bucket || mc mb --with-lock s/locked || mc anonymous set public s/lake; then exit 1; fi"""
    project = up(store=store(command="server /data"),
                 setup={"entrypoint": ["sh", "-ec", script], "depends_on": AFTER_THE_STORE})
    assert project.exit_code("setup") == 0, project.logs()
    assert names(mc("ls", "--json", "s")) == ["lake", "logs"]
    for reason in ("SignatureDoesNotMatch", "InvalidBucketName", "--with-lock: this image has only"):
        assert reason in project.logs()


def test_a_script_beside_the_server_uploads_files(up, mc, tmp_path):
    files = {"a b+c&[1]%.csv": "1,2\n", "empty": "", "größe.txt": "x" * 2_000_000}
    (tmp_path / "seed").mkdir()
    for name, text in files.items():
        (tmp_path / "seed" / name).write_text(text)
    script = f"""minio server /data &
        until mc config host add here http://localhost:9000 {USER} {PASSWORD}; do sleep 1; done
        mc mb here/seed && mc cp /seed/* here/seed && mc cp /seed/empty here/seed/z/renamed &&
            mc cp /seed/empty here/seed/z && ! MC_HOST_here=http://a:b@localhost:9000 mc cp /seed/empty here/seed/y
        echo "set-up ended with $$?"; wait"""
    project = up(store=store(entrypoint=["sh", "-c", script], volumes=["./seed:/seed"]))
    poll(lambda: "set-up ended" in project.logs(), project.logs)
    assert "set-up ended with 0" in project.logs()
    assert names(mc("ls", "--json", "--recursive", "s/seed")) == [*files, "z/empty", "z/renamed"]
    assert {name: mc("cat", f"s/seed/{name}") for name in files} == files


def test_four_nodes_with_a_volume_for_each_drive(up, mc):
    def node(number):
        return store(hostname=f"node{number}", command="server http://node{1...4}/disk{1...2}",
                     environment={"MINIO_ROOT_USER": "operator", "MINIO_ROOT_PASSWORD": "a-long-cluster-secret"},
                     volumes=[f"disk{number}{disk}:/disk{disk}" for disk in (1, 2)],
                     ports=["9000:9000"] if number == 1 else [])

    up([f"disk{number}{disk}" for number in range(1, 5) for disk in (1, 2)],
       **{f"node{number}": node(number) for number in range(1, 5)})

    def drives():
        info = json.loads(mc("admin", "info", "--json", "s", credential="operator:a-long-cluster-secret"))["info"]
        return [[drive["state"] for drive in each["drives"]] for each in info["servers"]]

    poll(lambda: drives() == [["ok", "ok"]] * 4, drives)
