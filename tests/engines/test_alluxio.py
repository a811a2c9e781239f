"""Alluxio's master and worker cache a folder, with the settings of docs/pipelines/seatunnel-and-alluxio.md."""

import contextlib

import pytest

from engines import class_path, downloads, jvm, programs
from engines.pipeline_page import isolated_page
from engines.pipelines import Service, assert_confined, local_files, store_objects, stored_objects
from harness.programs import make_tree

pytestmark = pytest.mark.engines

MODULES = ("core-server-master", "core-server-worker", "underfs-s3a", "underfs-local", "shell")
ARTIFACTS = [*(f"org.alluxio:alluxio-{module}:2.9.6" for module in MODULES), "javax.xml.bind:jaxb-api:2.3.1"]
SMALL_CLUSTER = {
    **{f"alluxio.{role}.hostname": "127.0.0.1" for role in ("master", "worker", "user")},
    "alluxio.master.journal.type": "UFS",
    "alluxio.master.metastore": "HEAP",
    "alluxio.master.update.check.enabled": "false",
    "alluxio.master.worker.connect.wait.time": "1s",
    "alluxio.security.authorization.permission.enabled": "false",
    "alluxio.user.block.size.bytes.default": "8MB",
    "alluxio.worker.tieredstore.level0.alias": "SSD",
    "alluxio.worker.tieredstore.level0.dirs.path": "${alluxio.home}/cache",
    "alluxio.worker.tieredstore.level0.dirs.quota": "512MB",
}


class Alluxio:
    def __init__(self, home):
        """Lays out the jars as the distribution does, which Maven does not have."""
        for folder in ("cache", "journal", "lib", "logs", "webui/master/build", "webui/worker/build"):
            (home / folder).mkdir(parents=True)
        paths = class_path.resolve(ARTIFACTS)
        for jar in paths:
            if jar.name.startswith("alluxio-underfs-"):
                (home / "lib" / jar.name).symlink_to(jar)
        self.home = home
        self.java = [*jvm.command(downloads.java(17), home, paths), f"-Dalluxio.home={home}",
                     f"-Dalluxio.conf.dir={home}/conf",
                     *jvm.opens("java.lang", "java.nio", "jdk.internal.ref", "sun.nio.ch")]

    @contextlib.contextmanager
    def running(self, settings):
        jvm.write_properties(self.home / "conf" / "alluxio-site.properties", SMALL_CLUSTER | settings)
        programs.run([*self.java, "alluxio.cli.Format", "master"], self.home, {})
        with Service([*self.java, "alluxio.master.AlluxioMaster"], self.home, {}, "master") as master:
            master.wait_for_url("http://127.0.0.1:19999/metrics/json/")
            with Service([*self.java, "alluxio.worker.AlluxioWorker"], self.home, {}, "worker") as worker:
                worker.wait_for_url("http://127.0.0.1:30000/metrics/json/")
                yield

    def fs(self, *words):
        return programs.run([*self.java, "alluxio.cli.fs.FileSystemShell", *words], self.home, {})


def test_alluxio_writes_through_and_reads_uncached_objects(tmp_path, rng):
    alluxio, files = Alluxio(tmp_path / "alluxio"), local_files(make_tree(tmp_path / "tree", rng))
    uncached = {"large.bin": rng.randbytes(20 << 20), "day=1/small.txt": b"not written by Alluxio"}
    with isolated_page("seatunnel-and-alluxio", tmp_path) as page:
        page.create_keys()
        store_objects(page.server, "lake", uncached, "cached/old/")
        with alluxio.running(page.properties("Alluxio")):
            # A worker's first request must be alone: see the page.
            assert alluxio.fs("cat", "/old/day=1/small.txt") == "not written by Alluxio"
            alluxio.fs("copyFromLocal", tmp_path / "tree", "/new")
            assert stored_objects(page.server, "lake", "cached/new/") == files
            assert "-" in page.server.client().head_object(Bucket="lake", Key="cached/new/large.bin")["ETag"]

            alluxio.fs("copyToLocal", "/old", tmp_path / "read")
            assert local_files(tmp_path / "read") == uncached

            alluxio.fs("mv", "/new", "/moved")
            alluxio.fs("rm", "-R", "/old")
            assert stored_objects(page.server, "lake", "cached/") == {f"moved/{name}": files[name] for name in files}
        assert_confined(page.user("alluxio"), "s3://lake/cached/")
