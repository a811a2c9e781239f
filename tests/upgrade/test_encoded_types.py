"""Every struct that the programs encode is listed in tests/unit/formats (docs/internals/formats/compatibility.md).

All encoders and decoders of wire.h and call_codec.h visit a struct with `each_member`. The debug information of a
program names every instance of that template, also those that were inlined.
"""

import mmap
import pathlib
import re

import pytest

from harness.server import find_binary

FORMATS = pathlib.Path(__file__).resolve().parents[1] / "unit" / "formats"
INSTANCE = re.compile(rb"each_member<(?:const )?(firn::(?:[\w:]|\(anonymous namespace\))+)[,<]")


def encoded_structs(program):
    with open(program, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
        names = {name.decode() for name in INSTANCE.findall(content)}
    return {name.replace("(anonymous namespace)::", "").removeprefix("firn::") for name in names}


def recorded_structs():
    text = "".join(path.read_text() for path in [*FORMATS.glob("released/*.txt"), FORMATS / "unreleased.txt"])
    for old, new in re.findall(r"(?m)^([^#\n].*) => (.+)$", (FORMATS / "amended.txt").read_text()):
        text = re.sub(rf"(?<!\w){re.escape(old)}(?!\w)", new, text)
    return set(re.findall(r"(?m)^struct (\S+)$", text))


@pytest.mark.parametrize("program", ["firnd", "firn"])
def test_every_encoded_struct_is_recorded(program):
    encoded = encoded_structs(find_binary(program))
    assert "metadata::ChangeEntries" in encoded, f"{program} has no debug information, or each_member has another name"
    assert sorted(encoded - recorded_structs()) == [], "add these to tests/unit/formats/listed.txt, and record them"
