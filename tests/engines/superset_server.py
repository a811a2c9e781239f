"""Superset on the loopback interface, with a client of its REST API."""

import pathlib
import secrets
import subprocess
from typing import Any

import requests

from engines import programs
from harness.server import free_port
from harness.table_admin import wait_for

SECONDS_MAX = 900


class SupersetServer:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.address = f"127.0.0.1:{free_port()}"
        self.log_path = folder / "superset.log"
        self.process: subprocess.Popen[bytes] | None = None
        self.session = requests.Session()
        self.session.trust_env = False

    def start(self) -> None:
        """Returns when an administrator is signed in."""
        scripts, password = programs.virtualenv("superset"), secrets.token_hex()
        configuration = self.folder / "superset_config.py"
        configuration.write_text(f"SECRET_KEY = '{secrets.token_hex()}'\nSQLLAB_TIMEOUT = {SECONDS_MAX}\n")
        settings = {"SUPERSET_CONFIG_PATH": str(configuration)}
        for command in ("db upgrade", "init", "fab create-admin --username admin --firstname A --lastname A "
                                              f"--email admin@example.com --password {password}"):
            programs.run([scripts / "superset", *command.split()], self.folder, settings)
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                [scripts / "gunicorn", "--bind", self.address, "--timeout", "0", "superset.app:create_app()"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                env=programs.environment(self.folder, settings))
        wait_for(self.is_listening, SECONDS_MAX)
        login = self.call("POST", "security/login", {"username": "admin", "password": password, "provider": "db"})
        self.session.headers["Authorization"] = f"Bearer {login['access_token']}"
        self.session.headers["X-CSRFToken"] = self.call("GET", "security/csrf_token/")["result"]

    def is_listening(self) -> bool:
        assert self.process is not None and self.process.poll() is None, self.log_path.read_text()
        return "Listening at" in self.log_path.read_text()

    def call(self, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        response = self.session.request(method, f"http://{self.address}/api/v1/{path}", json=body, timeout=SECONDS_MAX)
        assert response.ok, f"{path}: {response.status_code} {response.text}\n{self.log_path.read_text()[-4000:]}"
        return response.json()

    def add_database(self, uri: str) -> int:
        return int(self.call("POST", "database/", {"database_name": "lake", "sqlalchemy_uri": uri})["id"])

    def sql_lab(self, database: int, sql: str) -> list[dict[str, Any]]:
        return list(self.call("POST", "sqllab/execute/", {"database_id": database, "sql": sql})["data"])

    def chart(self, database: int, schema: str, table: str, query: dict[str, Any]) -> list[dict[str, Any]]:
        """Adds the table as a dataset, and requests a chart's data. Superset writes the SQL."""
        dataset = self.call("POST", "dataset/", {"database": database, "schema": schema, "table_name": table})["id"]
        response = self.call("POST", "chart/data", {"datasource": {"id": dataset, "type": "table"}, "queries": [query]})
        return list(response["result"][0]["data"])

    def stop(self) -> None:
        self.session.close()
        if self.process is not None:
            self.process.terminate()  # Gunicorn ends its worker.
            self.process.wait()
