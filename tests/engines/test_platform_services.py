"""The container registry, Barman, vmbackup and KServe, with the settings of docs/pipelines/platform-services.md."""

import contextlib
import gzip
import hashlib
import json
import time

import pytest
import requests

from engines import downloads, programs
from engines.pipeline_page import isolated_page
from engines.pipelines import READ_ONLY, Service, assert_confined, local_files, store_objects, stored_objects
from engines.postgres_server import PostgresServer
from engines.registry_client import Repository, digest
from harness.audit import AuditFile
from harness.table_admin import wait_for

pytestmark = pytest.mark.engines
MIB = 1 << 20
REGISTRY = "http://127.0.0.1:5000/v2"
VICTORIA = "http://127.0.0.1:8428"


@pytest.fixture
def page(tmp_path):
    """The module's fixtures run before it, and can still download."""
    with isolated_page("platform-services", tmp_path, FIRN_DEFAULT_BUCKETS="platform",
                       FIRN_AUDIT_LOG=str(tmp_path / "audit.log")) as made:
        made.create_keys()
        yield made


def wait_for_operation(folder, name):
    audit = AuditFile(folder / "audit.log")
    wait_for(lambda: any((each["operation"], each["status"]) == (name, 200) for each in audit.read().values()))


@pytest.fixture(scope="module")
def registry_bin():
    return downloads.debian_programs("docker-registry")


def test_the_registry_stores_images_and_collects_garbage(registry_bin, page, tmp_path, rng):
    @contextlib.contextmanager
    def serving():
        with Service([registry_bin / "docker-registry", "serve", "registry.yml"], tmp_path, {}) as registry:
            registry.wait_for_url(f"{REGISTRY}/")
            yield Repository(f"{REGISTRY}/team/app")

    def stored_blobs():
        return set(map(digest, stored_objects(page.server, "platform", "registry/docker/registry/v2/blobs/").values()))

    (tmp_path / "registry.yml").write_text(page.block("Container registry", "yaml"))
    config, base, old, new = b"{}", rng.randbytes(40 * MIB), rng.randbytes(MIB), rng.randbytes(1000)
    with serving() as repository:
        deleted, kept = repository.push("old", config, [base, old]), repository.push("new", config, [base, new])
        repository.delete(deleted)
    assert stored_blobs() == set(map(digest, [config, base, old, new, deleted, kept]))
    wait_for_operation(tmp_path, "UploadPartCopy")

    programs.shell(page.block("Container registry", "sh"), tmp_path, registry_bin)
    assert stored_blobs() == set(map(digest, [config, base, new, kept]))
    with serving() as repository:
        layers = repository.pull("new")
    assert [digest(layer.content) for layer in layers] == [digest(base), digest(new)]
    assert all(layer.url.startswith(page.server.endpoint) for layer in layers)
    assert_confined(page.user("registry"), "s3://platform/registry/")


@pytest.fixture(scope="module")
def barman_bin():
    return programs.virtualenv("barman")


@pytest.fixture(scope="module")
def postgres(tmp_path_factory):
    server = PostgresServer(tmp_path_factory.mktemp("postgres") / "postgres.log")
    try:
        server.install()
        yield server
    finally:
        server.stop()


def test_barman_recovers_a_database_from_a_backup_and_its_wal(barman_bin, postgres, page):
    """PostgreSQL's user cannot reach the download cache, so the test runs the WAL commands on copies of the files."""
    def barman(script):
        programs.shell(page.block("Barman", "sh") + script, postgres.home, barman_bin)

    def wal_command(setting, name, folder):
        barman(page.properties("Barman")[setting].strip("'").replace("%f", name).replace("%p", f"{folder}/{name}"))

    def insert_and_archive(first):
        postgres.psql(f"insert into t select n, md5(n::text) from generate_series({first}, {first + 9999}) n")
        last = postgres.psql("select pg_walfile_name(pg_switch_wal())").strip()
        wait_for((postgres.home / f"data/pg_wal/archive_status/{last}.done").exists)
        for path in sorted((postgres.home / "spool").iterdir()):
            wal_command("archive_command", path.name, "spool")
            archived[path.name] = digest(path.read_bytes())
            path.unlink()

    archived = {}
    page.replacements["port=5432"] = f"port={postgres.port}"
    postgres.start("archive_mode = on\narchive_command = 'install -D %p ../spool/%f'\n")
    postgres.psql("create table t (id int, note text)")
    barman("barman-cloud-check-wal-archive $ARCHIVE")
    insert_and_archive(0)
    for first in (10_000, 20_000):
        barman(page.block("Barman", "sh", 1))
        insert_and_archive(first)

    assert len({key.partition("/")[0] for key in stored_objects(page.server, "platform", "postgres/main/base/")}) == 1
    retained = {key.rpartition("/")[2].removesuffix(".gz"): digest(gzip.decompress(content))
                for key, content in stored_objects(page.server, "platform", "postgres/main/wals/").items()}
    assert retained.items() < archived.items()

    barman(page.block("Barman", "sh", 2) + "mkdir restored/fetched")
    for name in retained:
        if not name.endswith(".backup"):
            wal_command("restore_command", name, "restored/fetched")
    postgres.recover("restored", "archive_mode = off\nrestore_command = 'cp fetched/%f %p'\n")
    assert postgres.psql("select * from t order by id").split() == [
        f"{n}|{hashlib.md5(str(n).encode()).hexdigest()}" for n in range(30_000)]
    assert_confined(page.user("barman"), "s3://platform/postgres/")


@pytest.fixture(scope="module")
def victoria_bin():
    return downloads.debian_programs("victoria-metrics")


def exported_samples():
    requests.get(f"{VICTORIA}/internal/force_flush", timeout=60).raise_for_status()
    response = requests.get(f"{VICTORIA}/api/v1/export", params={"match[]": "load"}, timeout=60)
    return sorted((at, series["metric"]["host"], value) for series in map(json.loads, response.text.splitlines())
                  for at, value in zip(series["timestamps"], series["values"], strict=True))


def test_vmbackup_restores_incremental_and_copied_backups(victoria_bin, page, tmp_path, rng):
    @contextlib.contextmanager
    def serving(folder):
        command = [victoria_bin / "victoria-metrics", f"-storageDataPath={folder}", "-httpListenAddr=127.0.0.1:8428"]
        with Service(command, tmp_path, {}, folder) as service:
            service.wait_for_url(f"{VICTORIA}/health")
            yield service

    def run(block):
        programs.shell(page.block("vmbackup", "sh") + page.block("vmbackup", "sh", block), tmp_path, victoria_bin)

    start = int(time.time()) - 86_400
    samples = [((start + second) * 1000, host, rng.randrange(10**6)) for second in range(4000) for host in "abcde"]
    with serving("data") as victoria:
        for end in (10_000, 20_000):
            lines = "".join(f'load{{host="{host}"}} {value} {at}\n' for at, host, value in samples[end - 10_000:end])
            requests.post(f"{VICTORIA}/api/v1/import/prometheus", data=lines, timeout=60).raise_for_status()
            victoria.wait_for(lambda end=end: len(exported_samples()) == end)
            run(1)
        run(2)
    wait_for_operation(tmp_path, "CopyObject")

    run(3)
    # The key of a small file is its path, followed by one segment with its size and offset.
    stored = {key.rpartition("/")[0]: content
              for key, content in stored_objects(page.server, "platform", "metrics/daily/").items() if "/" in key}
    assert stored and stored.items() <= local_files(tmp_path / "restored").items()
    with serving("restored"):
        assert exported_samples() == samples
    assert_confined(page.user("vmbackup"), "s3://platform/metrics/")


@pytest.fixture(scope="module")
def kserve_python():
    return programs.virtualenv("kserve") / "python"


def test_kserve_downloads_a_model_with_a_read_only_key(kserve_python, page, tmp_path, rng):
    model = {"config.json": b"{}", "weights/part 1+2.bin": rng.randbytes(20 * MIB), "tokens/de/wörter.txt": b"firn\n"}
    store_objects(page.server, "platform", model, "models/churn/v1/")
    store_objects(page.server, "platform", {"models/churn/v10/newer.json": b"{}", "private/churn/v1/a.json": b"{}"})
    script, settings = page.block("KServe", "python"), page.properties("KServe")

    programs.run([kserve_python, "-c", script], tmp_path, settings)
    assert local_files(tmp_path / "model") == model

    with pytest.raises(programs.Failed, match="AccessDenied"):
        programs.run([kserve_python, "-c", script.replace("/models/", "/private/")], tmp_path, settings)
    assert_confined(page.user("kserve"), "s3://platform/models/", READ_ONLY)
