"""What the pages for operators say, as far as it can be held against the tree and firnd."""

import os
import re
import subprocess

import yaml

from harness.server import REPOSITORY, find_binary

OPERATIONS = REPOSITORY / "docs" / "operations"
SECRETS = {"FIRN_ROOT_USER": "firn-test-root", "FIRN_ROOT_PASSWORD": "firn-test-secret",
           "FIRN_CLUSTER_KEY": "0123456789abcdef"}


def test_pages_that_are_named_are_there():
    named = [(path, REPOSITORY / page) for path in (REPOSITORY / "deploy").rglob("*") if path.is_file()
             for page in re.findall(r"docs/[\w/-]+\.md", path.read_text())]
    named += [(path, path.parent / page) for path in [REPOSITORY / "README.md", *OPERATIONS.glob("*.md")]
              for page in re.findall(r"\]\(([\w/.-]+\.md)", path.read_text())]
    assert len(named) > 20
    assert [(str(path), str(page)) for path, page in named if not page.exists()] == []
