"""The cost of Delta protection for expiry: python -m size.delta_expiry DIR OBJECTS OBJECTS_PER_FOLDER [ROUNDS]"""

import os
import pathlib
import shutil
import subprocess
import sys

from harness import lifecycle_rules
from harness.firn import Firn
from size.meter import SizedServer, await_true
from size.objects import Bucket
from tables.meter import WAREHOUSE, Figures

FOLDERS_PER_PREFIX = 100  # The load generator's.


def measure(bucket: Bucket, filled: pathlib.Path, mode: str) -> Figures:
    """Deletion is paused on a copy of the drives. The scan for the new rule can thus end before the measurement."""
    firnd, firn = bucket.firnd, Firn(bucket.firnd)
    firnd.kill()
    shutil.rmtree(firnd.root, ignore_errors=True)
    subprocess.run(["cp", "--archive", filled, firnd.root], check=True)
    firnd.start()
    firn.text("bucket", "set", WAREHOUSE, "--delta", mode)
    rule = lifecycle_rules.rule("all", Expiration={"Date": lifecycle_rules.PAST})
    lifecycle_rules.put_rules(firnd.client(), WAREHOUSE, rule)
    await_true(lambda: firnd.metrics().get("firn_lifecycle_scanned_total", 0) >= bucket.count)

    def expire() -> None:
        firn.text("deletion", "resume")
        await_true(lambda: bucket.objects() == 0)

    return bucket.server.step(bucket.objects(), expire)


def run(folder: pathlib.Path, count: int, per_folder: int, rounds: int = 1) -> None:
    with SizedServer(folder) as server:
        per_prefix = per_folder * FOLDERS_PER_PREFIX
        bucket = Bucket(server, folder, count // per_prefix * per_prefix)
        for number in range(count // per_prefix):
            bucket.load("put", "expire/", under=f"app-{number % 10}/{number // 10}/", count=per_prefix)
        server.await_rest()
        assert server.firnd.stop(600) == 0
        filled = server.firnd.root.rename(folder / "filled")
        for mode in ("off", "protect") * rounds:
            print(mode, measure(bucket, filled, mode), flush=True)
        shutil.rmtree(filled)


if __name__ == "__main__":
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    run(pathlib.Path(sys.argv[1]), *map(int, sys.argv[2:]))
