"""The goals of `./dev bench distance`, and its table. Pure."""

from lib.program import Json
from lib.words import number, table

# Round trips are counted from a time, which includes the servers' work. So they are rounded for their goal.
ROUND_TRIPS_MAX = {
    "HEAD, round trips": 2, "HEAD, round trips, p90": 3,
    "HEAD after a pause, round trips": 2, "HEAD after a pause, round trips, p90": 3,
    "HEAD by 16 clients, round trips": 2, "HEAD by 16 clients, round trips, p90": 3,
    "loadTable, round trips": 2, "commit, round trips": 8,
}
AT_MOST = {
    "idle, default groups, % of a core": 1, "idle, default groups, KB/s between nodes": 10,
    "idle, 16 groups, % of a core": 2, "failover, default groups, s": 1.5, "failover, 16 groups, s": 1.5,
    "streamed commit, plain, KB on the link": 100, "streamed commit, encrypted, KB on the link": 100,
    "repeated footer read, remote requests": 0,
}
AT_LEAST = {
    "commits to one table at 5 ms, per second": 15, "200 KiB objects replicated at 80 ms, MB/s": 100,
    "deletes at 80 ms, per second": 500, "1 MiB objects to a tier at 30 ms, per second": 250,
}
AT_MOST_MINIO = ("last run at 30 ms, s",)


def goal_of(name: str, row: Json) -> str:
    value = row["firn"]
    if name in ROUND_TRIPS_MAX:
        goal, is_reached = f"≤ {ROUND_TRIPS_MAX[name]}", round(value) <= ROUND_TRIPS_MAX[name]
    elif name in AT_MOST:
        goal, is_reached = f"≤ {AT_MOST[name]}", value <= AT_MOST[name]
    elif name in AT_LEAST:
        goal, is_reached = f"≥ {AT_LEAST[name]}", value >= AT_LEAST[name]
    elif name in AT_MOST_MINIO and "minio" in row:
        goal, is_reached = "≤ MinIO", value <= row["minio"]
    else:
        return ""
    return f"{goal}: {'reached' if is_reached else 'missed'}"


def markdown(result: Json) -> str:
    lines = [[row["row"], name, number(row["firn"]), number(row.get("minio")), goal_of(name, row)]
             for name, row in result["rows"].items()]
    return "\n".join(table(["row", "figure", "Firn", "MinIO", "goal"], lines))
