"""Airflow's API server and scheduler on the loopback interface, with SQLite and the local executor."""

import contextlib
import pathlib
import secrets
from collections.abc import Mapping
from typing import Any

import requests

from engines import programs
from engines.pipelines import Service
from harness.server import free_port


class AirflowServer:
    """`home` has airflow.cfg and the folder `dags`. The programs end with `cleanup`."""

    def __init__(self, home: pathlib.Path, variables: Mapping[str, str], cleanup: contextlib.ExitStack) -> None:
        airflow, port = programs.virtualenv("airflow") / "airflow", free_port()
        self.url = f"http://127.0.0.1:{port}"
        settings = {
            "AIRFLOW_HOME": str(home),
            "AIRFLOW__API__HOST": "127.0.0.1",
            "AIRFLOW__API__PORT": str(port),
            "AIRFLOW__API__BASE_URL": self.url,
            "AIRFLOW__API__SECRET_KEY": secrets.token_hex(32),
            "AIRFLOW__API_AUTH__JWT_SECRET": secrets.token_hex(32),
            "AIRFLOW__CORE__LOAD_EXAMPLES": "False",
            "AIRFLOW__CORE__PARALLELISM": "1",
            "AIRFLOW__CORE__SIMPLE_AUTH_MANAGER_ALL_ADMINS": "True",
            **variables,
        }
        programs.run([airflow, "db", "migrate"], home, settings)
        programs.run([airflow, "dags", "reserialize"], home, settings)
        cleanup.enter_context(Service([airflow, "api-server"], home, settings)).wait_for_url(
            f"{self.url}/api/v2/monitor/health")
        self.token = requests.get(f"{self.url}/auth/token", timeout=120).json()["access_token"]
        self.scheduler = cleanup.enter_context(Service([airflow, "scheduler", "--skip-serve-logs"], home, settings))

    def get(self, path: str) -> Any:
        response = requests.get(f"{self.url}/api/v2/{path}", timeout=120,
                                headers={"Authorization": f"Bearer {self.token}", "Accept": "application/json"})
        assert response.ok, response.text
        return response.json()

    def log(self, task: dict[str, Any]) -> str:
        """As the web interface shows it."""
        path = f"dags/{task['dag_id']}/dagRuns/{task['dag_run_id']}/taskInstances/{task['task_id']}/logs/1"
        return "\n".join(str(line) for line in self.get(path)["content"])

    def wait_for_task(self, dag: str, name: str, state: str, count: int) -> list[dict[str, Any]]:
        """Until the task has that state in `count` runs. Fails at once if any task fails."""

        def reached() -> list[dict[str, Any]]:
            tasks = self.get(f"dags/{dag}/dagRuns/~/taskInstances?order_by=start_date")["task_instances"]
            assert not [self.log(task) for task in tasks if task["state"] == "failed"]
            found = [task for task in tasks if (task["task_id"], task["state"]) == (name, state)]
            return found if len(found) >= count else []

        return self.scheduler.wait_for(reached)
