"""The command line, scratch folder and result files of `./dev bench rereads`, `ceilings` and `distance`."""

import argparse
import contextlib
import os
import pathlib
import shlex
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

from . import drives, machine, servers
from .result_format import format_result

Json = dict[str, Any]

ROOT = pathlib.Path(__file__).resolve().parents[2]
DRIVE_BYTES = 3 << 30


def positive_numbers(text: str) -> list[int]:
    numbers = [int(word) for word in text.split(",")]
    if min(numbers) < 1:
        raise argparse.ArgumentTypeError("the numbers must be positive")
    return numbers


def plain_parser(name: str, description: str | None, rows: list[str]) -> argparse.ArgumentParser:
    """For servers that are not pinned, and have directories as drives."""
    def row(text: str) -> str:
        if text not in rows:
            raise argparse.ArgumentTypeError(f"no such row: {text}")
        return text

    parser = argparse.ArgumentParser(prog=f"./dev bench {name}", description=description)
    parser.add_argument("rows", nargs="*", type=row, default=rows, metavar="ROW",
                        help=f"{', '.join(rows)}; all by default")
    parser.add_argument("--firnd", type=pathlib.Path, default=os.environ.get("FIRND", ROOT / "build/release/bin/firnd"),
                        help="default: $FIRND, or the release build")
    parser.add_argument("--scale", type=float, default=1.0, help="multiplies the size of every row")
    parser.add_argument("--name", default=name, help="of the result")
    parser.add_argument("--results", type=pathlib.Path, default=ROOT / "build/bench-results",
                        help="directory for DATE-NAME.json and .md; default: build/bench-results")
    parser.set_defaults(plain_drives=True)
    return parser


def new_parser(name: str, description: str | None, rows: list[str]) -> argparse.ArgumentParser:
    parser = plain_parser(name, description, rows)
    parser.add_argument("--flags", type=shlex.split, default=[], help="more flags for firnd: --flags='--NAME VALUE'")
    parser.add_argument("--server-cpus", default="0", help="cores of the servers, as taskset takes them")
    parser.add_argument("--client-cpus", default="1", help="cores of the generator")
    parser.add_argument("--plain-drives", action="store_true", default=False, help="directories, not loop devices")
    return parser


@contextlib.contextmanager
def scratch_folder() -> Iterator[pathlib.Path]:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("bench: terminated"))  # So that `finally` cleans up.
    with tempfile.TemporaryDirectory(prefix="firn-bench-") as folder:
        yield pathlib.Path(folder)


class Result:
    """Saved after every row, so that an interrupted run keeps its figures."""

    def __init__(self, options: argparse.Namespace, command: str, markdown: Callable[[Json], str]) -> None:
        if not options.firnd.exists():
            sys.exit(f"bench: there is no {options.firnd}: ./dev build, or --firnd PATH")
        self.plain = options.plain_drives or not drives.can_make_loops()
        described = machine.describe(ROOT, sys.argv[1:])
        described["command"] = described["command"].replace("bench/run.py", f"./dev bench {command}")
        self.data: Json = {
            "name": options.name, "complete": False, "machine": described, "scale": options.scale,
            "drives": (drives.PlainDrives if self.plain else drives.LoopDrives).kind,
            "firnd_sha256": servers.sha256_of(options.firnd), "load_average": [os.getloadavg()[0]], "rows": {},
        }
        self._options, self._markdown = options, markdown
        options.results.mkdir(parents=True, exist_ok=True)
        self._path = options.results / f"{described['date'][:10]}-{options.name}"

    def setup(self, folder: pathlib.Path, drive_count: int, nodes: int = 1) -> servers.Setup:
        def new_drives(name: str) -> Any:
            return drives.new_drives(name, DRIVE_BYTES, drive_count, plain=self.plain)
        return servers.Setup(folder, self._options.server_cpus, new_drives, nodes=nodes)

    def keep(self, name: str, row: Json) -> None:
        self.data["rows"][name] = row
        self._save()

    def finish(self) -> None:
        self.data["complete"] = True
        self.data["load_average"].append(os.getloadavg()[0])
        print(self._save())
        print(f"{self._path}.md and .json", file=sys.stderr)

    def _save(self) -> str:
        page = "\n".join([*heading(self.data), self._markdown(self.data)])
        pathlib.Path(f"{self._path}.json").write_text(format_result(self.data), "utf-8")
        pathlib.Path(f"{self._path}.md").write_text(page + "\n", "utf-8")
        return page


def heading(result: Json) -> list[str]:
    about = result["machine"]
    return [f"# {result['name']}, {about['date']}" + ("" if result["complete"] else " (incomplete)"), "",
            f"`{about['command']}` on {about['cpu']}, {about['cores']} cores, Linux {about['kernel']}. "
            f"Load average: {', then '.join(f'{load:.1f}' for load in result['load_average'])}.",
            f"Drives: {result['drives']}. firnd {result['firnd_sha256'][:16]}, revision {about['revision']}.", ""]
