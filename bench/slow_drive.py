#!/usr/bin/env python3
"""GETs while one drive is a hundred times slower than the others, beside GETs while all are alike.

  bench/slow_drive.py                  one node, six drives: as fast as flash, then as disks
  bench/slow_drive.py --nodes 4        four nodes of two drives

The target: 99 of 100 GETs take at most twice as long as with all drives alike, for a twentieth more reads. Nobody's
caches hold bodies. Needs what ./dev bench needs, and nbdkit and libnbd-bin, as root.
"""

import argparse
import mmap
import os
import pathlib
import random
import signal
import statistics
import sys
import tempfile
import time

from lib import clusters, drives, generator, machine, measure, servers
from lib.result_format import format_result
from lib.workloads import DATASET_SEED, KIB, MIB, Dataset

BENCH = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(BENCH.parent / "tests"))

from harness.failing_drives import DriveSet  # noqa: E402

SLOWER = 100
TARGET = 2
BUCKET = "slow-drive"
CLIENTS = 4
SLOW = 2  # Which drive. That of one node has data shards; of several nodes, it is on one that clients don't speak to.
DATA_SHARDS = 4  # One read of each is what a GET needs of these objects, which are one stripe.
# What a read of a healthy drive takes beyond the 0.1 ms of the stack under it.
DEVICES_MS = {"flash": 0, "disk": 5}
OBJECTS = {"64 KiB": (Dataset("k/", 64 * KIB, 600), 4000), "1 MiB": (Dataset("m/", MIB, 150), 1000)}


class SlowableDrives(drives.DriveSet):
    """As the bench's own, but for what makes one of them slow."""

    def __init__(self, root, count, read_ms):
        super().__init__()
        self._root, self._read_ms = pathlib.Path(tempfile.mkdtemp(dir=root)), read_ms
        self._set = DriveSet(self._root, "slow", "xfs", mib=1024, count=count)
        self.reattach(0)

    def reattach(self, slow_ms):
        """With one drive's reads so much slower; of a server that is stopped."""
        self._set.detach()
        for drive in self._set.drives:
            drive.read_ms = self._read_ms
        self._set.drives[SLOW].read_ms = slow_ms or self._read_ms
        self._set.attach()
        self.paths = self._set.directories
        self.devices = [drive.loop.removeprefix("/dev/") for drive in self._set.drives]

    def read_ms(self):
        """What a read of 16 KiB takes, the median of many."""
        path = self._set.drives[-1].mount_point / "probe"
        path.write_bytes(os.urandom(8 * MIB))
        os.sync()
        memory, took = mmap.mmap(-1, 16 * KIB), []
        file = os.open(path, os.O_RDONLY | os.O_DIRECT)
        for _ in range(200):
            began = time.perf_counter()
            os.preadv(file, [memory], random.randrange(512) * 16 * KIB)
            took.append((time.perf_counter() - began) * 1e3)
        os.close(file)
        path.unlink()
        return statistics.median(took)

    def remove(self):
        self._set.close()
        self._set.remove()


def run_gets(server, load, dataset, count, run):
    before = server.drives.counters()["reads"]
    options = {"op": "get", "size": dataset.size, "objects": dataset.objects, "prefix": dataset.prefix, "conc": CLIENTS,
               "seed": DATASET_SEED, "verify": True}
    found = load.must(server, BUCKET, **options, count=count, **{"pick-seed": run + 1})
    reads = server.drives.counters()["reads"] - before
    return {"p50_ms": found["p50_ms"], "p99_ms": found["p99_ms"], "max_ms": found["max_ms"],
            "ops_per_s": count / found["seconds"], "gets": count, "hedged_reads": reads - count * DATA_SHARDS}


def measure_all(server, load, slow_ms, run, results):
    """One run of each size, of a server that starts anew on these drives."""
    server.stop()
    server.drives.reattach(slow_ms)
    server.start(uncached=True)
    measure.wait_until_quiet(server)  # By then all nodes have found each other.
    for size, (dataset, count) in OBJECTS.items():
        run_gets(server, load, dataset, count // 4, -1)  # Warms up: who is slow must be found out.
        result = run_gets(server, load, dataset, count, run)
        results[size]["slow" if slow_ms else "alike"].append(result)
        print(f"{size}, {'one slow' if slow_ms else 'all alike'}: "
              + ", ".join(f"{name} {value:.3g}" for name, value in result.items()), file=sys.stderr, flush=True)


def measure_device(server, load, runs):
    server.fresh()
    load.must(server, BUCKET, op="bucket", count=1, conc=1)
    for dataset, _ in OBJECTS.values():
        load.must(server, BUCKET, **dataset.load_options(), seed=DATASET_SEED)
    read_ms = server.drives.read_ms()
    results = {size: {"alike": [], "slow": []} for size in OBJECTS}
    for run in range(runs):
        for slow_ms in (0, round(read_ms * SLOWER)):
            measure_all(server, load, slow_ms, run, results)
    server.remove()
    return {"read_ms": read_ms, "sizes": results}


def median(runs, key):
    return statistics.median(run[key] for run in runs)


def rows(device, found):
    for size, runs in found["sizes"].items():
        alike, slow = runs["alike"], runs["slow"]
        ratio = median(slow, "p99_ms") / median(alike, "p99_ms")
        yield (f"| {device}, {found['read_ms']:.2f} ms | {size} "
               f"| {median(alike, 'p50_ms'):.3g} | {median(slow, 'p50_ms'):.3g} "
               f"| {median(alike, 'p99_ms'):.3g} | {median(slow, 'p99_ms'):.3g} | {ratio:.2f} "
               f"| {median(alike, 'hedged_reads'):.0f} | {median(slow, 'hedged_reads'):.0f} "
               f"| {median(slow, 'gets') * DATA_SHARDS:.0f} "
               f"| {'reached' if ratio <= TARGET else 'MISSED'} |")


def report(data):
    about = data["machine"]
    return "\n".join([
        f"# {data['name']}, {about['date']}", "",
        f"`{about['command']}`. GETs of {CLIENTS} clients, {data['nodes']} node(s), {data['runs']} runs each, medians. "
        f"One drive's reads take {SLOWER} times as long as the others'; caches of bodies are off. "
        "Hedged are reads beyond those of the data shards.", "",
        f"- Machine: {about['cpu']}, {about['cores']} cores, Linux {about['kernel']}.",
        f"- Revision {about['revision']}; harness {about['harness_sha256'][:16]}.", "",
        "| drives, one read | object | p50 ms, alike | p50 ms, one slow | p99 ms, alike | p99 ms, one slow "
        f"| ratio of p99 | hedged, alike | hedged, one slow | of reads | p99 at most {TARGET} times |",
        "|---" * 11 + "|",
        *(line for device, found in data["devices"].items() for line in rows(device, found))])


def parse():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("devices", nargs="*", metavar="DEVICE", help=f"of {', '.join(DEVICES_MS)}; default: all")
    p.add_argument("--firnd", type=pathlib.Path, default=BENCH.parent / "build/release/bin/firnd")
    p.add_argument("--nodes", type=int, default=1, help="1, or 4 and more with two drives each")
    p.add_argument("--runs", type=int, default=3)
    p.add_argument("--name", default="slow-drive", help="of the result")
    p.add_argument("--results", type=pathlib.Path, help="keep DATE-NAME.md and .json there")
    return p.parse_args()


def main():
    asked = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("bench: terminated"))  # So that `finally` cleans up.
    count = drives.DRIVES if asked.nodes == 1 else asked.nodes * clusters.DRIVES_EACH
    about = machine.describe(BENCH.parent, sys.argv[1:])
    about["command"] = about["command"].replace("bench/run.py", "bench/slow_drive.py")
    data = {"name": asked.name, "nodes": asked.nodes, "runs": asked.runs, "machine": about, "devices": {}}
    with tempfile.TemporaryDirectory(prefix="firn-bench-", dir=drives.MEMORY) as folder:
        load = generator.Generator(generator.build(pathlib.Path(folder)), "1")
        for device in asked.devices or DEVICES_MS:
            setup = servers.Setup(pathlib.Path(folder), "0",
                                  lambda _, ms=DEVICES_MS[device]: SlowableDrives(folder, count, ms), nodes=asked.nodes)
            server = (servers.Firnd if asked.nodes == 1 else clusters.FirndNodes)("firn", asked.firnd, setup)
            try:
                data["devices"][device] = measure_device(server, load, asked.runs)
            finally:
                server.remove()
    text = report(data)
    print(text)
    if asked.results:
        path = asked.results / f"{about['date'][:10]}-{asked.name}"
        path.with_suffix(".json").write_text(format_result(data), "utf-8")
        path.with_suffix(".md").write_text(text + "\n", "utf-8")


if __name__ == "__main__":
    main()
