"""Functions that Spark's Python workers import. They are pickled by name."""

import time


def at_time(key: int, end: int) -> int:
    """Returns `key` at the Unix time `end`."""
    time.sleep(max(end - time.time(), 0))
    return key
