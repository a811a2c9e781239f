"""The files and commands of deploy/examples, adapted to a server of a test."""

import pathlib
import re
import shlex
import subprocess

from harness.firn import Firn
from harness.server import REPOSITORY, FirnServer

FOLDER = REPOSITORY / "deploy" / "examples"
README = (FOLDER / "README.md").read_text()
SPARK_FILE = FOLDER / "spark" / "spark-defaults.conf"
TRINO_FILE = FOLDER / "trino" / "lake.properties"
ENDPOINT = "http://firn:9000"
SPARK_CATALOG = "spark.sql.catalog.lake"


def parse_properties(text: str) -> dict[str, str]:
    return dict(line.split("=", 1) for line in text.splitlines() if line and not line.startswith("#"))


def read_settings(file: pathlib.Path, endpoint: str = ENDPOINT, credential: str = "KEY:SECRET") -> dict[str, str]:
    text = re.sub(r"\$\{ENV:LAKE_CREDENTIAL}|env:LAKE_CREDENTIAL", lambda _: credential, file.read_text())
    return parse_properties(text.replace(ENDPOINT, endpoint))


def spark_catalog(endpoint: str, warehouse: str, credential: str) -> dict[str, str]:
    """The properties of Iceberg's Java library, without Spark's prefix."""
    prefix = f"{SPARK_CATALOG}."
    return {name.removeprefix(prefix): value for name, value in read_settings(SPARK_FILE, endpoint, credential).items()
            if name.startswith(prefix)} | {"warehouse": warehouse}


def trino_catalog(endpoint: str, warehouse: str, credential: str) -> dict[str, str]:
    """The properties for CREATE CATALOG, which takes the connector separately."""
    properties = read_settings(TRINO_FILE, endpoint, credential) | {"iceberg.rest-catalog.warehouse": warehouse}
    assert properties.pop("connector.name") == "iceberg"
    return properties


def readme_command(pattern: str) -> str:
    """A command that the README must give in the same form for Compose and for Kubernetes."""
    compose, kubernetes = re.findall(pattern, README)
    assert compose == kubernetes
    return str(compose)


def create_engine_key(server: FirnServer) -> str:
    """Runs the README's pipeline, and returns KEY:SECRET."""
    printed = Firn(server).text(*shlex.split(readme_command(r" firn (user add .*) \|")))
    line = subprocess.run(shlex.split(readme_command(r"awk '.*'")), input=printed, capture_output=True, text=True,
                          check=True).stdout
    return parse_properties(line)["LAKE_CREDENTIAL"]
