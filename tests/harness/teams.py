"""Teams with a warehouse, and the everyday work of their administrators."""

import json
from typing import Any

from harness.compaction import rows, small_files
from harness.firn import Firn
from harness.identities import Identity, root
from harness.table_writer import TableWriter


def firn_as(user: Identity) -> Firn:
    keys = {"AWS_ACCESS_KEY_ID": user.access_key, "AWS_SECRET_ACCESS_KEY": user.secret_key}
    return Firn(user.server, keys | ({"AWS_SESSION_TOKEN": user.token} if user.token else {}))


def admin_call(caller: Any, method: str, path: str, body: Any = None, **query: str) -> tuple[int, Any]:
    """The status, and the JSON or the text of the response."""
    user = root(caller)
    wire, path = user.wire(), f"/firn/admin/v1/{path}"
    options = {"query": list(query.items()), "headers": {"x-amz-security-token": user.token} if user.token else {}}
    content = b"" if body is None else json.dumps(body).encode()
    response = wire.get(path, **options) if method == "GET" else wire.post(path, body=content, **options)
    return response.status, json.loads(response.body) if response.status < 300 else response.body.decode()


def grant(caller: Any, level: str | None, target: str, **grantee: str) -> int:
    """Revokes without a level. Returns the status."""
    body = {"target": target} | grantee | ({"level": level} if level else {})
    return admin_call(caller, "POST", "grants" if level else "grants/revoke", body)[0]


def team_table(server: Any, warehouse: str, name: str = "orders") -> Any:
    """In the namespace `db`, with two snapshots."""
    table = TableWriter(server, warehouse, name)
    table.rest.send("POST", "namespaces", {"namespace": ["db"]})
    table.create().commit(small_files(table, 3))
    table.append(rows([30]))
    return table


def everyday_commands(table: Any, target: str, group: str) -> list[list[str]]:
    """In an order in which all succeed, for the administrator of `target`."""
    name, first = table.full_name, table.metadata["snapshots"][0]["snapshot-id"]
    lines = [f"table list {table.warehouse}", f"table show {name}", f"table snapshots {name}",
             f"table rollback {name} --to-snapshot {first} --force", f"table compact {name}", f"table history {name}",
             f"table expire {name} --older-than 0s", f"table trash {name}", f"table undo-expiry {name}",
             f"table orphans {name} --dry-run", f"table hold {name} --for 1s", f"table policy {target}",
             f"table policy {target} --expire-older-than 14d", f"grant read {name} --group {group}",
             f"grants {target}", f"table access {name}", f"revoke {name} --group {group}", f"usage {target}",
             f"table drop {name} --force", f"table dropped {table.warehouse}", f"table undrop {name}"]
    return [line.split() for line in lines + [f"quota show {target}"] * ("/" not in target)]
