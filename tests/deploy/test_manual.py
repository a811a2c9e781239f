"""The manual's index and links, and the endpoints of its examples: none may fall back to AWS."""

import os
import pathlib
import re
import sys

import pytest

from deploy.test_addresses import own_network  # noqa: F401
from harness.manual import DOCS, FENCE, INDEX, PAGES, Terminal, blocks_of, set_up_block
from harness.server import REPOSITORY

INTERNALS = DOCS / "internals"
SET_UP_LINK = "README.md#set-up-your-shell"
AWS_COMMAND = re.compile(r"(?:^|[\s(])aws +(?!--endpoint-url)([a-z][\w-]*) ", re.M)
# For each service of `aws` that the manual uses: a command, and a text that only Firn's response has.
PROBES = {"s3": ("ls", "only-in-firn"), "s3api": ("list-buckets", "only-in-firn"),
          "iam": ("get-user", "000000000000"), "sts": ("get-caller-identity", "000000000000")}
# A client that does not use the shell's set-up, and the setting that keeps it away from AWS.
CLIENTS = {
    r"boto3\.(client|resource)\(": r"endpoint_url=|\.s3_options\(\)",
    r"S3FileSystem\(": r"endpoint_override=|endpoint_url",
    r"(?i)\b(deltalake|polars|pl|pandas|pd)\.\w+\(\"s3": r"(?i)endpoint_url",
    r"(?i)\bTYPE s3\b": r"(?is)\bTYPE s3\b[^;]*\bENDPOINT '",
    r"fs\.s3a\.(access|secret)": r"fs\.s3a\.endpoint=",
    r"fs\.native-s3\.enabled": r"\bs3\.endpoint\b",
    r"S3FileIO": r"\bs3\.endpoint\b",
    r"(load_catalog|SqlCatalog|RestCatalog)\(": r"/_iceberg|\bs3\.endpoint\b",
    r"DataLakeCatalog\(": r"storage_endpoint",
    r"\brclone \w": r"RCLONE_S3_ENDPOINT=|--s3-endpoint",
    r"\bs3cmd \S": r"--host\b",
    r'provider "aws"': r"endpoints \{",
}


def links_of(page):
    """The target and the fragment of each relative link."""
    for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", FENCE.sub("", page.read_text())):
        path, _, fragment = link.partition("#")
        yield (page.parent / path).resolve() if path else page, fragment


def anchors_of(page):
    headings = re.findall(r"^#+ (.*)", FENCE.sub("", page.read_text()), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def aws_services(markdown):
    """Those of the `aws` commands that name no endpoint."""
    return {service for block in blocks_of(markdown) for service in AWS_COMMAND.findall(block.text)}


def examples_without_endpoint(markdown):
    faults = [block.text for block in blocks_of(markdown) for client, setting in CLIENTS.items()
              if re.search(client, block.text) and not re.search(setting, block.text)]
    before_set_up = re.split(f"{re.escape(SET_UP_LINK)}|{re.escape(set_up_block())}", markdown)[0]
    return faults + [f"aws {service}: link to {SET_UP_LINK} first" for service in sorted(aws_services(before_set_up))]


def unlisted(index, pages):
    listed = {target for target, _ in links_of(index)} | {index}
    return [str(page) for page in pages if page not in listed and page.parent not in listed]


def test_the_index_lists_every_page_for_users_and_links_to_the_internals_once():
    assert unlisted(INDEX, [page for page in DOCS.rglob("*.md") if INTERNALS not in page.parents]) == []
    assert [target for target, _ in links_of(INDEX) if target.is_relative_to(INTERNALS)] == [INTERNALS / "README.md"]


def test_the_index_of_the_internals_lists_every_page():
    assert unlisted(INTERNALS / "README.md", INTERNALS.rglob("*.md")) == []


def test_the_addresses_that_releases_have_given_out_still_exist():
    lines = pathlib.Path(__file__).with_name("released_addresses.txt").read_text().splitlines()
    addresses = [line.partition("#") for line in lines if not line.startswith("#")]
    assert len(addresses) > 100
    assert [(name, fragment) for name, _, fragment in addresses
            if not (DOCS / name).exists() or (fragment and fragment not in anchors_of(DOCS / name))] == []


def test_the_index_of_decisions_lists_every_record_once_with_its_status():
    folder = INTERNALS / "decisions"
    row = r"^\| \[(\d{4})\]\((\1-\S+)\) \| .+ \| (?:in force|(?:amended|superseded) by \d{4}(?:, \d{4})*) \|$"
    listed = [name for _, name in re.findall(row, (folder / "README.md").read_text(), re.M)]
    assert sorted(listed) == sorted(page.name for page in folder.glob("*.md") if page.name != "README.md")


def test_links_lead_to_files_and_headings():
    links = [(page, target, fragment) for page in PAGES for target, fragment in links_of(page)]
    assert len(links) > 500
    assert [f"{page.relative_to(REPOSITORY)}: {target.name}#{fragment}" for page, target, fragment in links
            if not target.exists() or (fragment and fragment not in anchors_of(target))] == []


@pytest.mark.parametrize("marker", ["spark.sql.catalog.lake.type=rest", "iceberg.rest-catalog.uri=",
                                    "'catalog-type' = 'rest'", "iceberg.catalog.uri=", "TYPE iceberg",
                                    "DataLakeCatalog("],
                         ids=["Spark", "Trino", "Flink", "Kafka Connect", "DuckDB", "ClickHouse"])
def test_one_page_connects_an_engine_to_the_catalog(marker):
    pages = [page for page in PAGES for block in blocks_of(page.read_text())
             if marker in block.text and "/_iceberg" in block.text]
    assert pages == [DOCS / "tables" / "engines.md"]


def test_every_example_names_its_endpoint_or_follows_the_set_up():
    faults = {}
    for page in PAGES:
        name = os.path.relpath(page, DOCS)
        if found := examples_without_endpoint(page.read_text()):
            faults[name] = found
    assert faults == {}


@pytest.mark.parametrize("markdown", [
    "```sh\naws s3 ls\n```\n",
    f"1. List:\n\n   ```sh\n   id=$(aws sts get-caller-identity)\n   ```\n\n[Too late]({SET_UP_LINK})\n",
    '```python\nboto3.client("s3")\n```\n',
    "```sql\nCREATE SECRET (TYPE s3, KEY_ID 'K');\nATTACH 'lake' (TYPE iceberg, ENDPOINT 'http://firn');\n```\n",
], ids=["aws", "late link", "boto3", "duckdb"])
def test_a_missing_endpoint_is_found(markdown):
    assert len(examples_without_endpoint(markdown)) == 1


def test_the_set_up_sends_every_aws_service_to_firn(own_network, make_server, tmp_path):  # noqa: F811
    assert {service for page in PAGES for service in aws_services(page.read_text())} <= set(PROBES)
    server = make_server(credentials=("admin", "trial-password"), environment={"FIRN_DEFAULT_BUCKETS": "only-in-firn"})
    server.port = 9000
    server.start()
    # This `aws` ignores AWS_ENDPOINT_URL, as old versions do.
    terminal = Terminal(tmp_path, {"HOME": str(tmp_path), "PATH": f"{pathlib.Path(sys.executable).parent}:{os.defpath}",
                                   "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true", "AWS_EC2_METADATA_DISABLED": "true"})
    try:
        terminal.run(set_up_block())
        for service, (command, expected) in PROBES.items():
            assert expected in terminal.run(f"aws {service} {command}")
    finally:
        terminal.close()
