"""The goals of `./dev bench distance`."""

import unittest

from distance import report


class Goals(unittest.TestCase):
    def test_round_trips_are_rounded(self):
        self.assertEqual(report.goal_of("HEAD, round trips", {"firn": 2.2}), "≤ 2: reached")
        self.assertEqual(report.goal_of("HEAD, round trips", {"firn": 2.9}), "≤ 2: missed")

    def test_a_goal_beside_minio_needs_its_figure(self):
        name = report.AT_MOST_MINIO[0]
        self.assertEqual(report.goal_of(name, {"firn": 2, "minio": 1}), "≤ MinIO: missed")
        self.assertEqual(report.goal_of(name, {"firn": 2}), "")
