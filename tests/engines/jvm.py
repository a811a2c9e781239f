"""Settings and measurements that all Java engines share."""

import os
import pathlib

# The serial collector and the first-tier compiler cost the least CPU on short runs.
SHORT_RUN_FLAGS = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
ENVIRONMENT = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "us-east-1", "LANG": "C.UTF-8"}


def cpu_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
