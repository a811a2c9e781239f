"""The text form of results."""

import json
import pathlib
import unittest

from lib.result_format import format_result

RESULTS = pathlib.Path(__file__).parents[1] / "results"


class ResultFormat(unittest.TestCase):
    def test_a_row_takes_one_line_and_nothing_is_lost(self):
        result = {"name": 'a "b"', "rows": {"get": {"runs": [1.5, None]}, "put": {}}, "samples": [{"q": 1}, {"q": 2}],
                  "extras": {}, "profiles": None}
        text = format_result(result)
        self.assertEqual(json.loads(text), result)
        self.assertIn('  "get": {"runs":[1.5,null]},', text.splitlines())
        self.assertIn('  {"q":2}', text.splitlines())

    def test_published_results_have_this_form_and_are_cited(self):
        page = "".join((RESULTS.parents[1] / name).read_text() for name in ("docs/performance.md", "bench/profiles.md"))
        paths = list(RESULTS.glob("*.json"))
        self.assertTrue(paths)
        for path in paths:
            text = path.read_text()
            self.assertTrue(text == format_result(json.loads(text)), f"{path.name} is not in the compact form")
            self.assertTrue(f"`{path.name}`" in page or f"/{path.name})" in page, f"no figure rests on {path.name}")
