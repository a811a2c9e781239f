"""The single steps of the script. Each chooses its arguments, runs on both tables, and updates the record."""

import itertools

from harness.twin.record import DAY, FOLDER, HOUR, MINUTE, Branch, File, Loaded, Quota, Reader, Tag
from harness.twin.rows import DAYS, Batch

IMPORT_FOLDERS = (f"{FOLDER}/data", f"{FOLDER}/landing", "raw")
FOREIGN_KEYS = (f"{FOLDER}/README", f"{FOLDER}/checkpoint/offsets", f"{FOLDER}/_checkpoints/offsets")
NIGHT, WEEK = 12 * HOUR, 7 * DAY


class Steps:
    def __init__(self, pair, record, rng):
        self.pair, self.record, self.rng = pair, record, rng
        self.numbers = itertools.count(1)
        self.next_id = 0

    def batch(self, count=None, notes="short", day=None):
        first, self.next_id = self.next_id, self.next_id + (count or self.rng.randint(2, 9))
        batch = Batch(range(first, self.next_id), self.rng.randrange(DAYS) if day is None else day, notes)
        self.record.batches.append(batch)
        return batch

    def some_ids(self):
        """A range with at least one of the table's rows."""
        first = self.rng.choice(sorted(self.record.head.ids))
        return range(first, min(first + self.rng.randint(1, 6), self.next_id))

    def pause(self):
        self.pair.pause(self.rng.randint(2000, MINUTE))

    def idle(self, duration_ms=None):
        self.pair.idle(duration_ms or self.rng.choice([20 * MINUTE, 2 * HOUR, NIGHT, 2 * DAY, 4 * DAY, WEEK, 3 * WEEK]))

    def commit(self, kind, *arguments, added=(), removed=(), snapshots=1, subject=None):
        """Commits to main. Returns the new state, or None."""
        record, number = self.record, next(self.numbers)
        if not self.pair.change(kind, number, *arguments, subject=subject):
            return None
        ids = (record.head.ids if record.head else frozenset()).difference(removed).union(*(each.ids for each in added))
        state = record.new_state(number, record.head, ids, snapshots, is_append=bool(added))
        record.move_main(state, self.pair.clock.now_ms())
        if record.quota:
            record.quota.room_bytes -= sum(len(each.parquet) for each in added)
            record.quota.data_bytes = max(record.quota.data_bytes, record.data_bytes())
        self.pause()
        return state

    def create_table(self):
        setup = self.record.setup
        self.record.created_ms = self.pair.clock.now_ms()
        self.pair.change("create_table", FOLDER, setup.properties, setup.partitioned)
        self.pair.has_table = True
        self.pause()

    def set_sort_order(self):
        self.pair.change("set_sort_order")
        self.pause()

    def append(self, batches=None):
        batches = batches or [self.batch()]
        self.commit("append", batches, added=batches, snapshots=len(batches))

    def delete(self, ids=None, kind="delete"):
        """PyIceberg removes whole files in one snapshot, and rewrites the others in a second."""
        if self.record.head.ids:
            ids = ids or self.some_ids()
            self.commit(kind, ids, removed=ids, snapshots=2)

    def overwrite(self):
        if self.record.head.ids:
            ids, batch = self.some_ids(), self.batch()
            self.commit("overwrite", ids, batch, added=[batch], removed=ids, snapshots=3)

    def upload(self, folder=None, key=None):
        key = key or f"{folder or self.rng.choice(IMPORT_FOLDERS)}/{next(self.numbers)}.parquet"
        file = File(key, self.batch(), self.pair.clock.now_ms())
        self.pair.change("upload", key, file.batch)
        self.record.files.append(file)
        return file

    def upload_foreign(self, key=None):
        return self.upload(key=f"{key or self.rng.choice(FOREIGN_KEYS)}-{next(self.numbers)}")

    def download(self, file=None):
        if file := file or self.choose(self.record.files):
            self.pair.read("download", file.key, subject=file)

    def add_files(self, file=None):
        waiting = [each for each in self.record.files if each.key.endswith(".parquet") and not each.imported]
        if file := file or self.choose(waiting):
            file.imported = self.commit("add_files", file.key, added=[file.batch], subject=file)

    def add_files_again(self):
        whole = [file for file in self.record.files if file.imported and self.record.head.ids >= set(file.batch.ids)]
        if file := self.choose(whole):
            self.pair.read("add_files_again", file.key, subject=file)

    def drop_and_restore_column(self):
        self.pair.change("drop_column")
        self.idle(NIGHT)
        self.pair.read("restore_column")

    def create_branch(self):
        name = f"audit-{next(self.numbers)}"
        self.pair.change("create_branch", name)
        self.record.branches[name] = Branch(self.record.head, self.record.head, self.record.now_ms)
        self.append_to_branch(name)
        return name

    def append_to_branch(self, name=None):
        if name := name or self.choose(self.record.branches):
            branch, batch, number = self.record.branches[name], self.batch(), next(self.numbers)
            self.pair.change("append", number, [batch], name)
            branch.head = self.record.new_state(number, branch.head, branch.head.ids.union(batch.ids), 1, True)
            self.pause()

    def publish(self, name=None):
        """Like an engine, it fails if main has moved. The branch is removed in any case."""
        if name := name or self.choose(self.record.branches):
            branch = self.record.branches.pop(name)
            if branch.base is self.record.head and self.pair.change("fast_forward", name, subject=branch):
                self.record.move_main(branch.head, self.pair.clock.now_ms())
                # The next compaction moves the branch too, and no writer pause keeps it from racing with the removal.
                self.pair.await_rest()
            self.pair.change("remove_branch", name)
            self.pause()

    def create_tag(self, state=None):
        state, name = state or self.recent_state(), f"tag-{next(self.numbers)}"
        age_ms = self.rng.choice([None, None, 10 * DAY])
        if self.pair.change("create_tag", name, state.commit, age_ms, subject=state):
            self.record.tags[name] = Tag(state, age_ms)
        self.pause()

    def rollback(self, target=None):
        if target := target or self.choose(list(self.record.head.lineage())[1:4]):
            if self.pair.change("rollback", target.commit, subject=target):
                self.record.roll_back(target, self.pair.clock.now_ms())
            self.pause()

    def drop_and_restore(self):
        """An undrop fails for a table with a file outside its location, so the user registers that one."""
        is_outside = any(file.imported and not file.key.startswith(FOLDER) for file in self.record.files)
        self.pair.change("drop", not is_outside and self.rng.random() < 0.5)
        self.pair.has_table = False
        self.idle(self.rng.choice([20 * MINUTE, NIGHT, 6 * DAY]))
        self.pair.change("register" if is_outside else "undrop")
        self.pair.has_table = True
        self.pause()

    def choose(self, items):
        return self.rng.choice(list(items)) if items else None

    def recent_state(self):
        return self.rng.choice(self.record.log[-self.rng.choice([2, 8, 30]):])

    def expect(self, state, kind, *arguments, subject=None):
        """Also checks the table without maintenance, and so the script itself."""
        plain, _ = self.pair.read(kind, *arguments, subject=subject)
        assert (plain.result.ids, plain.result.count) == (state.ids, len(state.ids)), f"{kind}: not the rows of {state}"

    def scan(self):
        self.expect(self.record.head, "scan")

    def scan_in_duckdb(self):
        self.expect(self.record.head, "scan_in_duckdb")

    def scan_ref(self):
        heads = {name: tag.state for name, tag in self.record.tags.items()}
        heads |= {name: branch.head for name, branch in self.record.branches.items()}
        if name := self.choose(heads):
            self.expect(heads[name], "scan_ref", name, subject=name)

    def scan_snapshot(self, state=None):
        state = state or self.recent_state()
        self.expect(state, "scan_snapshot", state.commit, subject=state)

    def scan_as_of(self, state=None):
        state = state or self.recent_state()
        length_ms = (state.until_ms or self.record.now_ms) - state.since_ms
        self.expect(state, "scan_as_of", state.since_ms + int(length_ms * self.rng.uniform(0.1, 0.9)), subject=state)

    def start_reader(self, kind):
        self.pair.change("start_reader", kind)
        self.record.readers[kind] = Reader(self.record.head)

    def follow(self, kind):
        """Reads what is new, with the reader of that kind. One that has failed starts again at the head."""
        record = self.record
        if not (reader := record.readers.get(kind)):
            return self.start_reader(kind)
        new = list(itertools.takewhile(lambda state: state.commit > reader.state.commit, record.head.lineage()))
        _, worked = self.pair.read(kind, kind, subject=reader, may_fail=not record.is_on_main(reader.state))
        if not worked:
            self.start_reader(kind)
        elif kind == "read_increment":
            reader.state = record.head
        elif last := next((state for state in new if state.is_append), None):
            reader.state, reader.is_at_head = last, False

    def read_stream(self):
        self.follow("read_stream")

    def read_increment(self):
        self.follow("read_increment")

    def read_all_appends(self):
        self.pair.read("read_all_appends")

    def count_by_metadata(self):
        self.pair.read("count_by_metadata")

    def list_metadata(self):
        self.pair.read("list_metadata")

    def load(self):
        self.pair.change("load")
        self.record.loaded = Loaded(self.record.head, self.record.now_ms, self.record.metadata_files)

    def scan_loaded(self):
        if self.record.loaded:
            self.expect(self.record.loaded.state, "scan_loaded")

    def reopen_loaded(self):
        if self.record.loaded:
            self.pair.read("reopen_loaded")

    def write_to_loaded(self):
        """No other writer has committed since the load."""
        if self.rng.random() < 0.5:
            self.delete(kind="delete_in_loaded")
        else:
            batch = self.batch()
            self.commit("append_to_loaded", batch, added=[batch])
        self.record.loaded = None

    def set_quota(self, room_bytes):
        self.pair.change("set_quota", room_bytes)
        self.record.quota = Quota(room_bytes, self.record.data_bytes())

    def clear_quota(self):
        self.pair.change("clear_quota")
        self.record.quota = None

    def upload_as_neighbour(self, size_bytes):
        self.pair.read_until_rest("upload_as_neighbour", size_bytes, subject=size_bytes)
