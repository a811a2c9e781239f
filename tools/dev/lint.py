"""Runs ruff, mypy, shellcheck and clippy on the files that lint-exempt.txt does not list. mypy skips tests.

The console is checked by tsc, ESLint and Prettier.
"""

import argparse
import json
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
CRATE = "metadata/raft"
CONSOLE = ROOT / "console/web"
RUFF = [sys.executable, "-m", "ruff", "check", "--quiet", "--no-cache", "--config", "tools/dev/ruff.toml"]
MYPY = [sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", "--allow-untyped-calls",
        "--ignore-missing-imports", "--no-error-summary", "--cache-dir=build/mypy"]
SHELLCHECK = [str(pathlib.Path(sys.executable).with_name("shellcheck"))]
SHELL_SHEBANG = re.compile(rb"#!.*\b(ba|da)?sh\b")


def checked_files() -> list[str]:
    listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                            cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\0")
    exempt = set((ROOT / "tools/dev/lint-exempt.txt").read_text().splitlines())
    return [path for path in listed if path and path not in exempt and (ROOT / path).is_file()]


def is_shell(path: str) -> bool:
    with (ROOT / path).open("rb") as file:
        return path.endswith((".sh", ".bash")) or SHELL_SHEBANG.match(file.readline(80)) is not None


def passes(tool: list[str], paths: list[str]) -> bool:
    return not paths or subprocess.run([*tool, *paths], cwd=ROOT).returncode == 0


def clippy_passes(paths: list[str]) -> bool:
    """Clippy checks a whole crate, so its findings in exempt files are dropped here."""
    if not paths:
        return True
    run = subprocess.run(["cargo", "clippy", "--locked", "--quiet", "--all-targets", "--message-format=json"],
                         cwd=ROOT / CRATE, stdout=subprocess.PIPE, text=True,
                         env=os.environ | {"CARGO_TARGET_DIR": str(ROOT / "build/raft"),
                                           "RUSTFLAGS": "--cap-lints=warn"})
    messages = [json.loads(line).get("message") for line in run.stdout.splitlines()]
    findings = {message["rendered"] for message in messages if message and (
        message["level"] == "error" or any(f"{CRATE}/{span['file_name']}" in paths for span in message["spans"]))}
    print(*sorted(findings), sep="", end="")
    return run.returncode == 0 and not findings


def console_passes() -> bool:
    commands = [[str(CONSOLE / "install.sh")], ["npm", "run", "--silent", "lint"]]
    return all(subprocess.run(command, cwd=CONSOLE).returncode == 0 for command in commands)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="only ruff, mypy and shellcheck, which take seconds")
    quick = parser.parse_args().quick
    paths = checked_files()
    python = [path for path in paths if path.endswith(".py")]
    sources = [path for path in python if "tests" not in pathlib.PurePath(path).parts]
    shell = [path for path in paths if is_shell(path)]
    rust = [path for path in paths if path.endswith(".rs")]
    typescript = [path for path in paths if path.endswith((".ts", ".tsx"))]
    results = [passes(RUFF, python), passes(MYPY, sources), passes(SHELLCHECK, shell)]
    counts = f"ruff: {len(python)}, mypy: {len(sources)}, shellcheck: {len(shell)}"
    if not quick:
        results += [clippy_passes(rust), console_passes()]
        counts += f", clippy: {len(rust)}, ESLint: {len(typescript)}"
    print(f"files checked by {counts}; {'passed' if all(results) else 'failed'}")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
