"""The text form of a result: JSON with one line for each row."""

import json
from typing import Any

# Keys whose entries are rows, as is every entry of the top level.
TABLES = ("rows", "servers", "extras", "floors", "profiles", "samples")


def format_result(result: dict[str, Any]) -> str:
    return "{\n" + ",\n".join(f" {json.dumps(key)}: {_section(key, value)}" for key, value in result.items()) + "\n}\n"


def _section(key: str, value: Any) -> str:
    if key not in TABLES or not value:
        return _line(value)
    if isinstance(value, dict):
        return "{\n" + ",\n".join(f"  {json.dumps(str(name))}: {_line(row)}" for name, row in value.items()) + "\n }"
    return "[\n" + ",\n".join(f"  {_line(row)}" for row in value) + "\n ]"


def _line(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"))
