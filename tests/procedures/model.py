"""What a store must contain. Each client owns one prefix of one bucket, so its changes have one order."""

import dataclasses
import functools
import itertools
import random

BUCKETS = {"plain": False, "versioned": True}
WAREHOUSE = "lake"


@dataclasses.dataclass(frozen=True)
class Version:
    """The size identifies the body, so a listing identifies unreadable versions too. A delete marker has no size."""

    size: int | None
    tag: str = ""
    # Distinguishes two copies of one body under the same key.
    write: int = dataclasses.field(default=0, compare=False, repr=False)


MARKER = Version(None)


@functools.lru_cache(256)
def body_of(size):
    return random.Random(size).randbytes(size)


def stored(state):
    """The key and size of each version. A state maps keys to their versions, newest first."""
    return {(key, version.size) for key, versions in state.items() for version in versions if version.size}


class Timeline:
    """The states of one client's data. The store may be in any state from `floor` on."""

    def __init__(self, name, initial):
        self.name, self.states = name, [initial]
        self.floor = 0

    @property
    def state(self):
        return self.states[self.floor]

    @property
    def is_certain(self):
        return self.floor == len(self.states) - 1

    def attempt(self, state):
        self.states.append(state)

    def acknowledge(self):
        self.floor = len(self.states) - 1

    def observe(self, found, where):
        allowed = self.states[self.floor:]
        assert found in allowed, f"{self.name} at {where} is\n  {found}\nbut must be one of\n  {allowed}"
        if not self.is_certain:
            self.reset(allowed[allowed.index(found)])

    def reset(self, state):
        self.attempt(state)
        self.acknowledge()

    def go_back(self, first, end):
        """The store is now in one of `states[first:end]`."""
        earlier = self.states[first:end]
        self.floor = len(self.states)
        self.states += earlier

    def removed_since(self, index):
        """The key and size of the versions whose bytes the store may have freed since that state."""
        writes = [{(key, each.size, each.write) for key, versions in state.items() for each in versions if each.size}
                  for state in self.states[index:]]
        return {(key, size) for before, after in itertools.pairwise(writes) for key, size, _ in before - after}
