"""Fixtures of the catalog's tests. Each test has a warehouse of its own, with the namespace `db`."""

import pytest

from harness.catalog import Rest, pyiceberg_catalog


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture
def warehouse(server, bucket):
    Rest(server, bucket).create_namespace("db")
    return bucket


@pytest.fixture
def rest(server, warehouse):
    return Rest(server, warehouse)


@pytest.fixture
def catalog(server, warehouse):
    """PyIceberg's."""
    return pyiceberg_catalog(server, warehouse)
