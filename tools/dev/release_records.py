"""The parts of the release check, and the records of their results in build/release-check/records."""

import dataclasses
import functools
import hashlib
import json
import pathlib
import re
import tarfile

from part_inputs import EVERYTHING, ROOT, Tree, git

STATE = ROOT / "build/release-check"
RECORDS = STATE / "records"
# The parts that build the files of a release, and their folders.
FOLDERS = {"files": ROOT / "build/dist/amd64", "files-arm64": ROOT / "build/dist/arm64"}
BUILDER_OF_NEED = {"programs": "files", "arm64": "files-arm64"}
PROFILE = ROOT / "build/optimized/firnd.profdata"
PASSED = "passed"


@dataclasses.dataclass(frozen=True)
class Part:
    """One shard of a row of parts.txt."""

    row: str
    shard: int
    shards: int
    tier: str
    check: str
    cores: str
    needs: tuple[str, ...]
    words: tuple[str, ...]
    """Its tests and modules."""

    @property
    def name(self) -> str:
        return self.row if self.shards == 1 else f"{self.row}-{self.shard}"

    @property
    def builders(self) -> list[str]:
        """The parts that build the files that this one tests."""
        return [BUILDER_OF_NEED[need] for need in self.needs if need in BUILDER_OF_NEED]


@dataclasses.dataclass(frozen=True)
class Record:
    commit: str
    outcome: str
    detail: str
    began: float
    seconds: float
    key: str
    """The digest of the part's inputs and of the programs that it tested."""
    read: dict[str, str]
    """The hash of each further file that its tests opened, such as a page."""
    folder: str = ""
    programs: str = ""
    """A part that builds files records the digests of their folder and of their programs."""


def read_parts() -> list[Part]:
    parts = []
    for entry in re.findall(r"^\w.*(?:\n .*)*", (ROOT / "tools/dev/parts.txt").read_text(), re.MULTILINE):
        row, shards, tier, check, cores, needs, *words = entry.split()
        parts += [Part(row, shard + 1, int(shards), tier, check, cores, tuple(needs.split(",")), tuple(words))
                  for shard in range(int(shards))]
    return parts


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


def digest_of_programs(folder: pathlib.Path) -> str:
    """Covers the tarball's programs and libraries, and the list of third-party code with its versions.

    firnd embeds the manual, so the profile of its optimization stands in for it. Its sources are inputs of every part.
    """
    found = hashlib.sha256(PROFILE.read_bytes() if PROFILE.exists() and folder == FOLDERS["files"] else b"")
    for tarball in folder.glob("firn-*-linux-*.tar.gz"):
        with tarfile.open(tarball, "r|gz") as archive:
            for member in archive:
                name = member.name.partition("/")[2]  # The top folder's name has the commit.
                covered = name.startswith(("bin/", "lib/")) or name.endswith("/third-party-licenses.txt")
                if covered and name != "bin/firnd" and member.isfile() and (file := archive.extractfile(member)):
                    found.update(name.encode() + hashlib.sha256(file.read()).digest())
    return found.hexdigest()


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
    """The results that hold for the inputs in this commit, and for the files that are on disk now."""

    def __init__(self) -> None:
        self.commit = head()
        self.tree = Tree(self.commit)
        self.inputs = functools.cache(self.tree.inputs)
        self.look_at_files()

    def look_at_files(self) -> None:
        self.folders = {name: digest(folder) for name, folder in FOLDERS.items()}

    def inputs_of(self, part: Part) -> set[str]:
        return self.inputs(part.words, part.name in FOLDERS)

    def programs(self, builder: str) -> str | None:
        """The digest of the programs on disk, if that part built them."""
        built = [record for record in read_records(builder) if record.folder == self.folders[builder]]
        return built[-1].programs if built and built[-1].outcome == PASSED else None

    def key(self, part: Part) -> str:
        files = [self.folders[name] if EVERYTHING in part.words else self.programs(name) for name in part.builders]
        return hashlib.sha256(f"{self.tree.digest(self.inputs_of(part))} {files}".encode()).hexdigest()

    def record(self, part: Part) -> Record | None:
        """The last result with today's inputs."""
        key = self.key(part)
        return next((record for record in reversed(read_records(part.name)) if record.key == key), None)

    def change_since(self, part: Part, record: Record) -> str | None:
        if part.name in FOLDERS and record.folder != self.folders[part.name]:
            return "the files in build/dist have changed since"
        changed = [path for path, content in record.read.items() if self.tree.files.get(path) != content]
        return f"{changed[0]} has changed since" if changed else None

    def has_passed(self, part: Part) -> bool:
        record = self.record(part)
        return record is not None and record.outcome == PASSED and self.change_since(part, record) is None

    def last_pass(self, part: Part) -> Record | None:
        return next((record for record in reversed(read_records(part.name)) if record.outcome == PASSED), None)

    def describe(self, part: Part) -> str:
        if record := self.record(part):
            change = self.change_since(part, record) if record.outcome == PASSED else None
            outcome, detail = ("outdated", change) if change else (record.outcome, record.detail)
        elif records := read_records(part.name):
            record = records[-1]
            outcome, detail = record.outcome, record.detail
            if outcome == PASSED:
                outcome, detail = "outdated", "its tests or the programs have changed since"
        else:
            return f"{part.name:20} not run"
        return status_line(part, outcome, record.commit, f"{record.seconds / 60:.0f}", detail)


def status_line(part: Part, outcome: str, commit: str, minutes: str, detail: str) -> str:
    return f"{part.name:20} {outcome:10} {commit[:8]} {minutes:>3} min  {detail}"
