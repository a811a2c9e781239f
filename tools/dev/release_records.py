"""The parts of the release check, and the records of their results in build/release-check/records."""

import dataclasses
import hashlib
import json
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
STATE = ROOT / "build/release-check"
RECORDS = STATE / "records"
# The parts that build the files of a release, and their folders.
FOLDERS = {"files": ROOT / "build/dist/amd64", "files-arm64": ROOT / "build/dist/arm64"}
BUILDER_OF_NEED = {"programs": "files", "arm64": "files-arm64"}
PASSED = "passed"


@dataclasses.dataclass(frozen=True)
class Part:
    """One shard of a row of parts.txt."""

    row: str
    shard: int
    shards: int
    tier: str
    needs: tuple[str, ...]

    @property
    def name(self) -> str:
        return self.row if self.shards == 1 else f"{self.row}-{self.shard}"

    @property
    def builders(self) -> list[str]:
        """The parts that build the files that this one tests."""
        return [BUILDER_OF_NEED[need] for need in self.needs if need in BUILDER_OF_NEED]

    @property
    def files(self) -> list[str]:
        """The keys of FOLDERS whose contents the result of this part depends on."""
        return [self.name] if self.name in FOLDERS else self.builders


@dataclasses.dataclass(frozen=True)
class Record:
    commit: str
    outcome: str
    detail: str
    began: float
    seconds: float
    files: dict[str, str]
    """The digest of each folder that the part built or tested."""


def read_parts() -> list[Part]:
    parts = []
    for line in (ROOT / "tools/dev/parts.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            row, shards, tier, needs = line.split()
            parts += [Part(row, shard + 1, int(shards), tier, tuple(needs.split(","))) for shard in range(int(shards))]
    return parts


def git(*arguments: str) -> str:
    return subprocess.run(["git", "--no-optional-locks", *arguments], cwd=ROOT, check=True, stdout=subprocess.PIPE,
                          text=True).stdout.rstrip("\n")


def head() -> str:
    return git("rev-parse", "HEAD")


def uncommitted() -> list[str]:
    return [line[3:] for line in git("status", "--porcelain", "--untracked-files=normal").splitlines()]


def modification_times() -> dict[str, int]:
    """These reveal an edit that was undone while a part ran."""
    paths = {name: ROOT / name for name in git("ls-files", "-z").split("\0") if name}
    return {name: path.stat().st_mtime_ns for name, path in paths.items() if path.exists()}


def digest(folder: pathlib.Path) -> str:
    """Covers the name and the content of every file. It is empty if there is no file."""
    lines = []
    for path in sorted(filter(pathlib.Path.is_file, folder.rglob("*"))):
        with path.open("rb") as file:
            lines.append(f"{hashlib.file_digest(file, 'sha256').hexdigest()}  {path.relative_to(folder)}\n")
    return hashlib.sha256("".join(lines).encode()).hexdigest() if lines else ""


def write_record(name: str, record: Record) -> None:
    path = RECORDS / record.commit / f"{name}.json"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.with_suffix(".new").write_text(json.dumps(dataclasses.asdict(record), indent=2) + "\n")
    path.with_suffix(".new").rename(path)


def read_records(name: str) -> list[Record]:
    """The last result on each commit, oldest first. A damaged record counts as none."""
    records = []
    for path in RECORDS.glob(f"*/{name}.json"):
        try:
            records.append(Record(**json.loads(path.read_text())))
        except (ValueError, TypeError):
            continue
    return sorted(records, key=lambda record: record.began)


class Standing:
    """The results that hold for this commit and for the files that are on disk now."""

    def __init__(self) -> None:
        self.commit = head()
        self.digests = {name: digest(folder) for name, folder in FOLDERS.items()}

    def record(self, name: str) -> Record | None:
        return next((record for record in read_records(name) if record.commit == self.commit), None)

    def holds(self, name: str, files: list[str]) -> bool:
        record = self.record(name)
        return record is not None and record.outcome == PASSED and record.files == {
            each: self.digests[each] for each in files}

    def is_built(self, builder: str) -> bool:
        return self.holds(builder, [builder])

    def has_passed(self, part: Part) -> bool:
        return self.holds(part.name, part.files) and all(map(self.is_built, part.builders))

    def describe(self, part: Part) -> str:
        if record := self.record(part.name):
            if record.outcome == PASSED and not self.has_passed(part):
                return status_line(part, "outdated", record, "the files in build/dist have changed since")
            return status_line(part, record.outcome, record, record.detail)
        if earlier := [record for record in read_records(part.name) if record.outcome == PASSED]:
            return status_line(part, "outdated", earlier[-1], "passed on that commit")
        return f"{part.name:18} not run"


def status_line(part: Part, outcome: str, record: Record, detail: str) -> str:
    return f"{part.name:18} {outcome:10} {record.commit[:8]} {record.seconds / 60:3.0f} min  {detail}"
