"""The metadata rows of a stopped server (docs/internals/formats/metadata-keys.md), through RocksDB's C API."""

import contextlib
import ctypes
import shutil
from ctypes import POINTER, byref, c_char_p, c_size_t, c_uint64, c_void_p

FAMILIES = ("current", "uploads", "inline", "extents", "degraded", "freed", "buckets", "default")
ROCKSDB = "librocksdb.so"


def rocksdb(name, *arguments, returns=c_void_p, can_fail=False):
    function = getattr(ctypes.CDLL(ROCKSDB), f"rocksdb_{name}")
    function.restype = returns
    error = c_char_p()
    result = function(*arguments, *([byref(error)] if can_fail else []))
    assert not error.value, error.value
    return c_void_p(result) if returns is c_void_p else result


def xxh3(data, seed):
    function = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    function.restype = c_uint64
    return function(data, c_size_t(len(data)), c_uint64(seed))


class State:
    def __init__(self, folder):
        options = rocksdb("options_create")
        rocksdb("options_set_disable_auto_compactions", options, 1)
        count = len(FAMILIES)
        handles = (c_void_p * count)()
        names = (c_char_p * count)(*(name.encode() for name in FAMILIES))
        self.database = rocksdb("open_column_families", options, bytes(folder), count, names,
                                (c_void_p * count)(*[options] * count), handles, can_fail=True)
        self.families = {name: c_void_p(handle) for name, handle in zip(FAMILIES, handles, strict=True)}
        self.write_options = rocksdb("writeoptions_create")
        rocksdb("writeoptions_disable_WAL", self.write_options, 1)

    def rows(self, family):
        """The values by key, with their version byte and checksum."""
        cursor = rocksdb("create_iterator_cf", self.database, rocksdb("readoptions_create"), self.families[family])

        def read(part):
            size = c_size_t()
            start = rocksdb(part, cursor, byref(size), returns=POINTER(ctypes.c_char))
            return start[:size.value]

        found = {}
        rocksdb("iter_seek_to_first", cursor)
        while rocksdb("iter_valid", cursor, returns=ctypes.c_ubyte):
            found[read("iter_key")] = read("iter_value")
            rocksdb("iter_next", cursor)
        rocksdb("iter_destroy", cursor)
        return found

    def only_key(self, family, part):
        """The one key that contains `part`."""
        (key,) = [key for key in self.rows(family) if part in key]
        return key

    def delete(self, family, key):
        rocksdb("delete_cf", self.database, self.write_options, self.families[family], key, c_size_t(len(key)),
                can_fail=True)

    def put(self, family, key, payload):
        """Writes a row that is no object record, with a valid checksum."""
        value = b"\1" + payload
        value += xxh3(value, xxh3(key, FAMILIES.index(family))).to_bytes(8, "little")
        rocksdb("put_cf", self.database, self.write_options, self.families[family], key, c_size_t(len(key)), value,
                c_size_t(len(value)), can_fail=True)

    def close(self):
        for family in self.families.values():
            rocksdb("flush_cf", self.database, rocksdb("flushoptions_create"), family, can_fail=True)
            rocksdb("column_family_handle_destroy", family)
        rocksdb("close", self.database)


@contextlib.contextmanager
def stopped_state(server):
    """Stops the server, and starts it again with the changed state on all its drives."""
    assert server.stop() == 0
    first, *others = [drive / "meta" / "state" for drive in server.drives if (drive / "meta/state/CURRENT").exists()]
    state = State(first)
    try:
        yield state
    finally:
        state.close()
    (first / "VERIFIED").unlink(missing_ok=True)
    for folder in others:
        shutil.rmtree(folder)
        shutil.copytree(first, folder)
    server.start()
