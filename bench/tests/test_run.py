"""The command line, and what a bench leaves."""

import contextlib
import io
import pathlib
import tempfile
import unittest

import run

from lib import servers, workloads
from lib.bench import Bench


class CommandLine(unittest.TestCase):
    def refused(self, *arguments):
        with contextlib.redirect_stderr(io.StringIO()) as shown, self.assertRaises(SystemExit) as ended:
            run.parse(arguments)
        self.assertEqual(ended.exception.code, 2)
        return shown.getvalue()

    def test_a_server_without_its_parts_is_refused_with_what_they_are(self):
        said = self.refused("--against", "http://host:9000")
        self.assertIn("'http://host:9000' is not NAME=ENDPOINT,PID,ACCESS,SECRET", said)

    def test_a_given_server_is_read(self):
        self.assertEqual(run.parse(["--against", "o=http://127.0.0.1:1,7,a,s"]).against[0].pid, 7)

    def test_peers_are_single_servers_without_tls(self):
        self.assertIn("--peers cannot be combined", self.refused("--peers", "--tls"))

    def test_md5_is_off_on_both_sides_or_on_neither(self):
        self.assertIn("--no-compat cannot be combined", self.refused("--no-compat", "--peers"))
        for flags, expected in ((["--no-compat"], 1), ([], 0)):
            options = run.parse([*flags, "--firnd", "/bin/true", "--against-minio", "/bin/true", "--plain-drives"])
            made = run.make_servers(options, run.make_setup(options, pathlib.Path("unused"))[0])
            self.assertEqual([server.command(False).count("--no-compat") for server in made], [expected] * 3)

    def test_production_has_tls_and_a_master_key_on_both_clusters_and_shows_no_secret(self):
        self.assertIn("--production cannot be combined", self.refused("--production", "--peers"))
        options = run.parse(["--production", "--firnd", "/bin/true", "--against-minio", "/bin/true", "--no-osync"])
        with tempfile.TemporaryDirectory() as folder:
            setup, _ = run.make_setup(options, pathlib.Path(folder))
            firn, minio = run.make_servers(options, setup)
        self.assertEqual(firn.command(False)[-1].count("--peer-tls-ca"), 4)
        self.assertEqual(minio.command(False)[-1].count("--certs-dir"), 4)
        for server in (firn, minio):
            self.assertIn(setup.master_key, server.environment().values())
            self.assertFalse([secret for secret in (setup.master_key, *server.root_key) if secret in str(server.about())])

    def test_a_profile_is_of_firnd(self):
        self.assertIn("--profile is of firnd", self.refused("--profile", "--without-firnd"))


class Memory(unittest.TestCase):
    def test_holds_what_the_runs_of_a_family_write(self):
        """Each server's, when nothing that was overwritten is freed before the family ends."""
        for family, rows in workloads.families(workloads.ROWS).items():
            written = sum(data.size * data.objects for data in {row.dataset for row in rows if not row.writes})
            for row in rows:
                options = workloads.options_of(row, 0, runs=run.RUNS)
                if row.writes or row.op == "copy":
                    written += row.dataset.size * options["count"] * (1 if row.fresh else run.RUNS)
            self.assertLessEqual(written * 6 / 4, run.NEEDED_BYTES_PER_SERVER, family)


class Result(unittest.TestCase):
    def test_of_a_bench_that_ended_early_says_why(self):
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            options = run.parse(["--name", "early", "--results", name, "--plain-drives", "--plain-parent", name])
            setup, plain = run.make_setup(options, folder)
            bench = Bench([servers.Minio("minio", "/bin/false", setup)], None, run.RUNS, 1, print)
            result = run.Result(options, bench, setup, plain, pathlib.Path(__file__))
            with self.assertRaisesRegex(RuntimeError, "ended at its start"):
                run.measure(bench, ["put-4k"], options, folder, setup, result)
            page = next(folder.glob("*-early.md")).read_text("utf-8")
            self.assertIn("- ended early: minio ended at its start", page)


if __name__ == "__main__":
    unittest.main()
