"""Runs ruff on the Python files that lint-exempt.txt does not list, and mypy on those of them that are not tests."""

import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
RUFF = ["ruff", "check", "--quiet", "--no-cache", "--config", "tools/dev/ruff.toml"]
MYPY = ["mypy", "--strict", "--follow-imports=silent", "--allow-untyped-calls", "--ignore-missing-imports",
        "--no-error-summary", "--cache-dir=build/mypy"]


def checked_files() -> list[str]:
    listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.py"],
                            cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\0")
    exempt = set((ROOT / "tools/dev/lint-exempt.txt").read_text().splitlines())
    return [path for path in listed if path and path not in exempt and (ROOT / path).exists()]


def passes(tool: list[str], paths: list[str]) -> bool:
    return not paths or subprocess.run([sys.executable, "-m", *tool, *paths], cwd=ROOT).returncode == 0


def main() -> int:
    paths = checked_files()
    sources = [path for path in paths if "tests" not in pathlib.PurePath(path).parts]
    results = [passes(RUFF, paths), passes(MYPY, sources)]
    print(f"ruff: {len(paths)} files, mypy: {len(sources)} files, {'passed' if all(results) else 'failed'}")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
