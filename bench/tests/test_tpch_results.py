"""The comparison and the summary of TPC-H results."""

import unittest
from decimal import Decimal

from tpch import results


def sample(query: int, run: int, wall_s: float) -> results.Sample:
    return results.Sample(engine="duckdb", target="firn", query=query, run=run, wall_s=wall_s, server_cpu_s=wall_s / 10)


class Rows(unittest.TestCase):
    def test_may_differ_in_order_and_in_rounding_errors(self) -> None:
        self.assertTrue(results.same_rows([(0.1 + 0.2, "a"), (None, "b")], [(None, "b"), (0.3, "a")]))

    def test_may_differ_in_nothing_else(self) -> None:
        row = ("a", Decimal("1000000000.01"), 1.0)
        for other in ([], [row, row], [row[:2]], [("a", Decimal("1000000000.02"), 1.0)], [(*row[:2], 1.0001)]):
            self.assertFalse(results.same_rows([row], other), other)


class Summary(unittest.TestCase):
    def test_separates_the_first_run_from_the_medians_of_the_others(self) -> None:
        samples = [sample(query, run, wall_s * query) for query in (1, 2) for run, wall_s in enumerate((10, 1, 2, 9))]
        self.assertIn("| duckdb | firn | 30.0 | 3.00 | 6.00 | 0.600 |", results.markdown(samples))

    def test_of_one_run_has_no_later_runs(self) -> None:
        self.assertIn("| 1.00 | 0.100 | – | – |", results.markdown([sample(1, 0, 1)]))
