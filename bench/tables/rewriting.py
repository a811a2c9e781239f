"""Firn, DuckDB and delta-rs rewrite and sort the same files, with the same codec and level."""

import dataclasses
import json
import os
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator
from typing import Any

import duckdb
from pyiceberg.io.pyarrow import schema_to_pyarrow

from harness.catalog import pyiceberg_catalog
from harness.table_writer import TableWriter, parquet_bytes
from tables import rewrite_peers
from tables.meter import WAREHOUSE, Figures, Server
from tables.shapes import FILES, SHAPES

PROPERTIES = {"write.parquet.compression-codec": "zstd",
              "write.parquet.compression-level": str(rewrite_peers.ZSTD_LEVEL)}


def digest_of(paths: Iterable[pathlib.Path]) -> Any:
    with duckdb.connect() as db:
        return db.execute("select count(*), sum(hash(t)) from read_parquet(?) t", [list(map(str, paths))]).fetchall()


class Subject:
    """The same files as a table in Firn, and in a local folder for the peers."""

    def __init__(self, server: Server, folder: pathlib.Path, contents: Iterable[Any]) -> None:
        self.server, self.inputs, self.outputs = server, folder / "inputs", folder / "outputs"
        self.inputs.mkdir()
        self.table = TableWriter(server.firnd, WAREHOUSE, "t")
        schema, files = None, []
        for number, rows in enumerate(contents):
            schema = schema or self.create(rows.schema)
            body = parquet_bytes(rows.cast(schema), compression_level=rewrite_peers.ZSTD_LEVEL,
                                 store_decimal_as_integer=True)
            (self.inputs / f"{number:04}.parquet").write_bytes(body)
            files.append(self.table.raw_file(body, len(rows)))
        self.start, self.paths = self.table.commit(files), [file.path for file in files]
        self.expected = digest_of(self.inputs.iterdir())
        self.figures = {"files": len(files), "rows": self.expected[0][0],
                        "bytes": sum(path.stat().st_size for path in self.inputs.iterdir())}

    def create(self, schema: Any) -> Any:
        """Returns the schema with field ids."""
        created = pyiceberg_catalog(self.server.firnd, WAREHOUSE).create_table("db.t", schema, properties=PROPERTIES)
        self.table.refresh()
        return schema_to_pyarrow(created.schema())

    def check_outputs(self) -> Figures:
        paths = [path for path in self.outputs.glob("*.parquet") if not (self.inputs / path.name).exists()]
        assert digest_of(paths) == self.expected
        figures = {"files_after": len(paths), "bytes_after": sum(path.stat().st_size for path in paths)}
        shutil.rmtree(self.outputs)
        return figures

    def with_firn(self, sort_column: str) -> Figures:
        if sort_column:
            self.server.admin.policy(self.table.full_name, cluster_by=sort_column)
        before = self.server.worker_cpu_seconds()
        with self.server.window() as window:
            counts = self.server.job("compact", self.table.full_name, poll_seconds=2, method="rewrite")
        figures = {"cpu_s": window["firn_cpu_s"], "worker_cpu_s": self.server.worker_cpu_seconds() - before,
                   "peak_bytes": self.server.worker_peak_bytes(), "bytes_spilled": counts.get("bytes_spilled", 0)}
        self.outputs.mkdir()
        for number, file in enumerate(self.table.files()):
            (self.outputs / f"firn-{number}.parquet").write_bytes(self.table.objects.get(file.path))
        self.table.set_ref("main", "branch", self.start)
        return figures | self.check_outputs()

    def run_peer(self, job: rewrite_peers.Job) -> Figures:
        request = json.dumps(dataclasses.asdict(job)).encode()
        printed = subprocess.check_output([sys.executable, rewrite_peers.__file__], input=request, cwd=self.outputs)
        return dict(json.loads(printed))

    def with_peer(self, peer: str, sort_column: str) -> Figures:
        """On local files, so no store's work is counted."""
        shutil.copytree(self.inputs, self.outputs, copy_function=os.link)
        return self.run_peer(rewrite_peers.Job(peer, sort_column)) | self.check_outputs()

    def with_duckdb_over_s3(self, sort_column: str) -> Figures:
        """From and to the bucket, as Firn's job. Firn's time to serve it is counted."""
        firnd = self.server.firnd
        settings = {"s3_endpoint": f"{firnd.host}:{firnd.port}", "s3_url_style": "path", "s3_use_ssl": "false",
                    "s3_region": "us-east-1", "s3_access_key_id": firnd.access_key,
                    "s3_secret_access_key": firnd.secret_key,
                    "s3_uploader_max_filesize": "80GB"}  # Parts of 8 MB, which leave the memory to the sort.
        job = rewrite_peers.Job("duckdb", sort_column, self.paths, f"s3://{WAREHOUSE}/output.parquet", settings)
        self.outputs.mkdir()
        with self.server.window() as window:
            figures = self.run_peer(job)
        figures |= {"engine_cpu_s": figures["cpu_s"], "cpu_s": figures["cpu_s"] + window["firn_cpu_s"]}
        (self.outputs / "output.parquet").write_bytes(self.table.objects.get(job.output))
        return figures | self.check_outputs()


def run(folder: pathlib.Path, scale: float, alone: bool) -> Iterator[tuple[str, Figures]]:
    for name, shape in SHAPES.items():
        (folder / name).mkdir()
        with Server(folder / name, cores=1) as server:
            subject = Subject(server, folder / name, shape.files(max(2, round(FILES * scale))))
            yield f"{name} input", subject.figures
            for work, sort_column in (("rewrite", ""), ("sort", shape.sort_column)):
                yield f"{name} {work}: firn", subject.with_firn(sort_column)
                if alone:
                    continue
                yield f"{name} {work}: duckdb over S3", subject.with_duckdb_over_s3(sort_column)
                for peer in rewrite_peers.PEERS:
                    yield f"{name} {work}: {peer}", subject.with_peer(peer, sort_column)
