"""Follows docs/operations/site-failover.md, and runs each of its shell blocks as written."""

import pathlib
import re
import subprocess
import sys
import textwrap

from harness.server import REPOSITORY, find_binary
from harness.site_tables import BUCKET, append, create_table, create_warehouse, ids, lose_writer
from harness.sites import contents, eventually, make_site  # noqa: F401

PAGE = REPOSITORY / "docs" / "operations" / "site-failover.md"


class Runbook:
    """The page's shell blocks in order. Only the sites' URLs are replaced."""

    def __init__(self, *sites):
        self.sites = {site.name: site for site in sites}
        self.blocks = [(section.partition("\n")[0], textwrap.dedent(block))
                       for section in PAGE.read_text().split("\n## ")
                       for block in re.findall(r"```sh\n(.*?)```", section, re.S)]

    def run(self, heading):
        """The output of the next block, which must be under that heading."""
        section, script = self.blocks.pop(0)
        assert section == heading
        site = self.sites[re.match(r"# at (\w+)\n", script)[1]]
        for each in self.sites.values():
            script = script.replace(f"https://{each.name}.example.com:9000", each.url)
        environment = site.firn.full_environment() | site.server.sdk_environment()
        environment["FIRN_ENDPOINT"] = site.url
        environment["PATH"] = f"{find_binary().parent}:{pathlib.Path(sys.executable).parent}:{environment['PATH']}"
        done = subprocess.run(["bash", "-e", "-c", script], env=environment, cwd=site.server.root, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=180)
        assert done.returncode == 0, done
        return done.stdout


def test_the_runbook_works_as_written(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    book = Runbook(east, west)
    create_warehouse(east)
    create_table(east, "events")

    east.add(west)
    append(east, "events")
    east.settle()
    assert ids(east, "events") == list(range(20))

    def last_writes():
        append(east, "events")
        east.s3.put_object(Bucket=BUCKET, Key="unreplicated", Body=b"late")

    lose_writer(east, west, last_writes)
    assert "Nothing was changed" in book.run("Failover")
    assert "west is now the writer of 1 bucket" in book.run("Failover")
    assert ids(west, "events") == list(range(20))
    append(west, "events")
    assert "db.events" in book.run("Failover")
    assert f"resumed in {BUCKET}" in book.run("Failover")

    east.server.start()
    west.settle()
    book.run("Failback")
    eventually(lambda: len(east.s3.list_buckets()["Buckets"]) == 2)
    returned = book.run("Failback")
    assert "unreplicated" in returned and "lost_table_commits" in returned
    book.run("Failback")
    append(east, "events")
    east.settle()
    assert ids(west, "events") == list(range(40))
    assert contents(east.s3, BUCKET) == contents(west.s3, BUCKET)
    assert book.blocks == []
