"""The commands of `firn table`, through the admin API or through the program.

A test's firnd runs no job by itself unless its environment includes AUTOMATIC. Options are named as the flags are:
`admin.expire("lake/db.t", older_than="0s", retain_last=2, dry_run=True)`.
"""

import json
import time
from collections.abc import Callable
from typing import Any, TypeVar

from harness.firn import Firn
from harness.server import FirnServer

T = TypeVar("T")
Json = dict[str, Any]
Option = str | int | bool

# Automatic jobs, without the delay after a commit and without a CPU limit.
AUTOMATIC = {"FIRN_TABLE_MAINTENANCE": "auto", "FIRN_TABLE_DELAY": "0", "FIRN_TABLE_CPU": "6400"}


class AdminError(Exception):
    """The server rejected a request. A job that ran and failed is no such error: its outcome is "failed"."""

    def __init__(self, status: int, body: str) -> None:
        super().__init__(f"{status} {body}")
        self.status = status
        self.body = body


def wait_for(look: Callable[[], T], seconds: float = 60) -> T:
    """The first true result of `look`."""
    began = time.monotonic()
    while not (found := look()):
        assert (waited := time.monotonic() - began) < seconds, "the condition never held"
        time.sleep(min(max(0.02, waited / 20), 0.25))  # On a busy machine, the polls would take the job's CPU.
    return found


class TableAdmin:
    """Each method returns what the command prints with --json. Starts no process."""

    def __init__(self, server: FirnServer, seconds: float = 300) -> None:
        self.server = server
        self.seconds = seconds

    def call(self, method: str, path: str, /, **parameters: Option) -> Json:
        query = [(name, json.dumps(value) if isinstance(value, bool) else str(value))
                 for name, value in parameters.items()]
        wire = self.server.wire()
        response = (wire.get if method == "GET" else wire.post)(f"/firn/admin/v1/{path}", query=query)
        if response.status >= 300:
            raise AdminError(response.status, response.body.decode())
        result: Json = json.loads(response.body)
        return result

    def start(self, job: str, table: str, **options: Option) -> str:
        """Requests a job, such as compact or empty-trash. Returns the request's id."""
        return str(self.call("POST", f"tables/{job}", table=table, **options)["request"])

    def poll(self, request: str) -> Json:
        """{"state": "queued" | "running" | "done", "node", "progress", "result"}, from any node."""
        return self.call("GET", f"tables/requests/{request}")

    def wait(self, request: str) -> Json:
        result: Json = wait_for(lambda: self.poll(request).get("result", {}), self.seconds)
        return result

    def run(self, job: str, table: str, **options: Option) -> Json:
        return self.wait(self.start(job, table, **options))

    def compact(self, table: str, **options: Option) -> Json:
        return self.run("compact", table, **options)

    def expire(self, table: str, **options: Option) -> Json:
        return self.run("expire", table, **options)

    def retain(self, table: str, **options: Option) -> Json:
        return self.run("retain", table, **options)

    def orphans(self, table: str, **options: Option) -> Json:
        return self.run("orphans", table, **options)

    def empty_trash(self, table: str, **options: Option) -> Json:
        return self.run("empty-trash", table, **options)

    def restore_trash(self, table: str, **options: Option) -> Json:
        return self.run("restore-trash", table, **options)

    def trash(self, table: str) -> Json:
        return self.call("GET", "tables/trash", table=table)

    def show(self, table: str) -> Json:
        return self.call("GET", "tables/show", table=table)

    def history(self, table: str) -> Json:
        """{"table", "history": [a job's JSON with "manual", "node" and times, newest first]}"""
        return self.call("GET", "tables/history", table=table)

    def policy(self, target: str, **settings: Option) -> Json:
        """Changes the settings given, for a table, a warehouse or a catalog. The value "default" resets one."""
        return self.call("POST" if settings else "GET", "tables/policy", target=target, **settings)

    def hold(self, table: str, duration: str, name: str = "") -> Json:
        """The duration "0s" releases it."""
        return self.call("POST", "tables/hold", table=table, name=name, **{"for": duration})

    def holds(self, table: str) -> list[str]:
        """Their causes."""
        return [hold["cause"] for hold in self.show(table)["files"]["holds"]]

    def undrop(self, table: str, new_name: str = "", **options: Option) -> Json:
        return self.call("POST", "tables/undrop", table=table, **options, **{"as": new_name})

    def tables(self, warehouse: str = "") -> list[Json]:
        """The rows of `firn table list`."""
        page = self.call("GET", "tables", warehouse=warehouse)
        rows = list(page["tables"])
        while "next" in page:
            page = self.call("GET", "tables", warehouse=warehouse, after=page["next"])
            rows += page["tables"]
        return rows


class TableCli(TableAdmin):
    """Runs the jobs through the program `firn`, and checks its exit code."""

    def run(self, job: str, table: str, **options: Option) -> Json:
        words = ["trash", table, "--" + job.removesuffix("-trash")] if job.endswith("-trash") else [job, table]
        for name, value in options.items():
            flag = "--" + name.replace("_", "-")
            if value is not False:
                words += [flag] if value is True else [flag, str(value)]
        key = {"AWS_ACCESS_KEY_ID": self.server.access_key, "AWS_SECRET_ACCESS_KEY": self.server.secret_key}
        done = Firn(self.server, key).run("table", *words, "--json", seconds=self.seconds)
        result: Json = json.loads(done.stdout)
        assert "outcome" in result and done.returncode == (result["outcome"] == "failed"), done
        return result
