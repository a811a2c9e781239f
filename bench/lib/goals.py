"""Firn's lead over its peers, and the goals for it. Pure: takes the dictionary that is saved as JSON."""

from typing import Any, NamedTuple

from . import figures
from .words import number, spread, table

Json = dict[str, Any]

OURS, EARLIER = "firn", "firn-other"
PEERS = ("minio", "seaweedfs", "garage")
# The rows of --peers. The cheapest peer should take at least this many times Firn's CPU time. Cold rows have no goal.
CPU_LEAD: dict[str, float | None] = {
    "put-4k": 8, "put-64k": 5, "put-1m": 6.5, "put-64m-by-2": 2, "multipart-64m": 2.5,
    "multipart-5m-parts-crc": None, "multipart-64m-parts-crc": None,
    "get-4k": 10, "head-4k": 4, "get-64k": 9, "get-1m": 5, "get-64m": 3, "range-64k": 10, "range-1m": 7,
    "get-64m-x3": 2, "range-64k-x3": 5, "range-1m-x3": 3,
    "list-flat": 14, "list-delimiter": 8, "copy-64m": 15, "delete-batch": 15,
}
# The rows of --no-compat, and the share of MinIO's CPU time that Firn may take when neither computes MD5.
NO_MD5_TARGETS = {"put-64m-by-2": 0.5, "multipart-64m": 0.5}
# The rows of --production, and the share of MinIO's CPU time that Firn may take in each.
PRODUCTION_ROWS = (
    "put-4k", "put-64k", "put-1m", "put-64m-alone", "put-64m-by-2", "multipart-64m", "get-4k", "head-4k", "get-64k",
    "get-1m", "get-64m-x3", "range-64k-x3", "range-1m-x3", "list-flat", "list-delimiter", "copy-64m", "delete-batch",
)
PRODUCTION_TARGET = 0.5
THROUGHPUT_LEAD = {"get-64m": 1.5}
COLD_CPU_RATIO_MAX = 1.05  # To the earlier build.


class Lead(NamedTuple):
    times: float
    peer: str


def median_of(row: Json, server: str, key: str) -> float | None:
    """None if the server did not run the row, or failed in it."""
    median = row["servers"].get(server, {}).get("median", {})
    return None if median.get("errors") else median.get(key)


def of_peers(row: Json, key: str) -> dict[str, float]:
    return {peer: value for peer in PEERS if (value := median_of(row, peer, key))}


def cost_key(row: Json) -> str:
    return "cpu_us_per_key" if row["per_key"] else "cpu_ms_per_op"


def cpu_multiples(row: Json) -> dict[str, float]:
    """Each peer's CPU time divided by Firn's."""
    ours = median_of(row, OURS, cost_key(row))
    return {peer: cost / ours for peer, cost in of_peers(row, cost_key(row)).items()} if ours else {}


def cpu_lead(row: Json) -> Lead | None:
    return min((Lead(times, peer) for peer, times in cpu_multiples(row).items()), default=None)


def throughput_lead(row: Json) -> Lead | None:
    ours, theirs = median_of(row, OURS, "ops_per_s"), of_peers(row, "ops_per_s")
    return min(Lead(ours / rate, peer) for peer, rate in theirs.items()) if ours and theirs else None


def lead_cells(lead: Lead | None, goal: float | None) -> list[str]:
    shown = f"{number(lead.times)} ({lead.peer})" if lead else "–"
    if goal is None:
        return [shown, ""]
    return [shown, f"{goal:g}: " + ("not measured" if lead is None else "reached" if lead.times >= goal else "missed")]


def server_cells(row: Json, names: list[str], key: str) -> list[str]:
    return ["failed" if row["servers"][name]["median"].get("errors") else number(median_of(row, name, key))
            for name in names]


def peer_sections(result: Json) -> list[str]:
    names = [server["name"] for server in result["servers"] if server["name"] in (OURS, *PEERS)]
    if names != [OURS, *PEERS] or not result["rows"]:
        return []
    cpu, rates, tails = [], [], []
    for name, row in result["rows"].items():
        label = name + (" (µs per key)" if row["per_key"] else "")
        cpu.append([label, *server_cells(row, names, cost_key(row)), *lead_cells(cpu_lead(row), CPU_LEAD.get(name))])
        rates.append([name, *server_cells(row, names, "ops_per_s"),
                      *lead_cells(throughput_lead(row), THROUGHPUT_LEAD.get(name))])
        tails.append([name, *server_cells(row, names, "p99_ms")])
    head = ["workload", *names]
    return ["## Peers: server CPU, ms per operation", "", *table([*head, "lead over the cheapest peer", "goal"], cpu),
            "## Peers: operations per second", "", *table([*head, "lead over the fastest peer", "goal"], rates),
            "## Peers: p99, ms", "", *table(head, tails)]


def cold_section(result: Json) -> list[str]:
    lines = []
    for name, row in result["rows"].items():
        if name.endswith("-cold") and OURS in row["servers"] and EARLIER in row["ratios"]:
            ratio = row["ratios"][EARLIER].get("cpu_ms_per_op")
            lines.append([name, *server_cells(row, [OURS, EARLIER], "cpu_ms_per_op"), spread(ratio),
                          figures.verdict(ratio and ratio["median"], COLD_CPU_RATIO_MAX)])
    head = ["workload", f"{OURS}, CPU ms", f"{EARLIER}, CPU ms", "ratio", f"at most {COLD_CPU_RATIO_MAX}"]
    return ["## Cold reads beside the other build", "", *table(head, lines)] if lines else []


def sections(result: Json) -> list[str]:
    return peer_sections(result) + cold_section(result)
