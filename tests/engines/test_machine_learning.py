"""MLflow, Ray Data and Feast, with the settings of docs/pipelines/machine-learning.md.

Polars writes the inputs and reads the results, in memory. It shares no code with the programs' pyarrow.
"""

import datetime
import io
import json
import tempfile

import polars
import pytest
import requests

from deploy.test_addresses import own_network  # noqa: F401
from engines import programs
from engines.pipelines import Service, copy_project, granted_user, key_variables, stored_objects
from harness.server import free_port

pytestmark = pytest.mark.engines
MIB = 1 << 20


def put(server, path, body=b""):
    response = server.wire().put(path, body=body)
    assert response.status == 200, str(response)


def parquet_rows(content, *columns):
    return polars.read_parquet(io.BytesIO(content)).select(columns).rows()


def last_line(printed):
    return json.loads(printed.splitlines()[-1])


@pytest.mark.parametrize("route", ["through the server", "presigned", "direct"])
def test_mlflow_stores_loads_and_deletes_artifacts(default_server, tmp_path, rng, route):
    server, bin, project = default_server, programs.virtualenv("mlflow"), copy_project("mlflow", tmp_path)
    put(server, "/science")
    user = granted_user(server, "mlflow", "write s3://science/mlflow/")
    outputs = {"weights.bin": rng.randbytes(12 * MIB), "plots/loss & gain.txt": b"0.25\n"}
    for name, content in outputs.items():
        (project / "outputs" / name).parent.mkdir(parents=True, exist_ok=True)
        (project / "outputs" / name).write_bytes(content)

    port, database = free_port(), ["--backend-store-uri", "sqlite:///mlflow.db"]
    quiet = {"MLFLOW_DISABLE_TELEMETRY": "true", "MLFLOW_MODEL_CATALOG_URI": ""}
    storage = key_variables(user) | {"MLFLOW_S3_ENDPOINT_URL": server.endpoint}
    client = quiet | {"MLFLOW_TRACKING_URI": f"http://127.0.0.1:{port}"}
    artifacts = ["--artifacts-destination", "s3://science/mlflow"]
    if route == "direct":
        artifacts, client = ["--no-serve-artifacts", "--default-artifact-root", "s3://science/mlflow"], client | storage
    else:
        for direction in ("UPLOAD", "DOWNLOAD"):
            client |= {f"MLFLOW_ENABLE_PROXY_MULTIPART_{direction}": str(route == "presigned"),
                       f"MLFLOW_MULTIPART_{direction}_MINIMUM_FILE_SIZE": str(5 * MIB),
                       f"MLFLOW_MULTIPART_{direction}_CHUNK_SIZE": str(5 * MIB)}

    command = [bin / "mlflow", "server", "--port", str(port), "--workers", "1", *database, *artifacts]
    with Service(command, project, quiet | storage | {"MLFLOW_SERVER_ENABLE_JOB_EXECUTION": "false"}) as tracking:
        tracking.wait_for_url(f"http://127.0.0.1:{port}/health")
        programs.run([bin / "python", "train.py"], project, client)
        ids = json.loads((project / "ids.json").read_text())
        run = f"mlflow/{ids['experiment']}/{ids['run']}/artifacts/"
        model = f"mlflow/{ids['experiment']}/models/{ids['model']}/artifacts/"
        assert stored_objects(server, "science", run) == outputs
        assert ids["run"].encode() in stored_objects(server, "science", model)["MLmodel"]
        # The client sends presigned parts of 5 MiB. boto3's have 8 MiB.
        etag = server.client().head_object(Bucket="science", Key=f"{run}weights.bin")["ETag"]
        assert etag.endswith('-3"' if route == "presigned" else '-2"')

        assert last_line(programs.run([bin / "python", "predict.py", ids["run"]], project, client)) == pytest.approx(31)
        assert {name: (project / "downloaded" / name).read_bytes() for name in outputs} == outputs
        assert ("/mlflow-artifacts/presigned/" in tracking.log_path.read_text()) == (route == "presigned")

        requests.post(f"http://127.0.0.1:{port}/api/2.0/mlflow/runs/delete", json={"run_id": ids["run"]},
                      timeout=60).raise_for_status()
        programs.run([bin / "mlflow", "gc", *database], project, client)
        assert stored_objects(server, "science", run) == {}
        assert "MLmodel" in stored_objects(server, "science", model)


@pytest.fixture
def ray_bin():
    """Must come before own_network, which reaches no package index."""
    return programs.virtualenv("ray")


def test_ray_data_turns_csv_into_partitioned_parquet(ray_bin, own_network, default_server, tmp_path):  # noqa: F811
    """Ray listens on all addresses, so it gets a network of its own."""
    server, project = default_server, copy_project("ray", tmp_path)
    put(server, "/science")
    user = granted_user(server, "ray", "read s3://science/raw/", "write s3://science/features/")
    sales = [(n, ("eu", "us", "asia")[n % 3], n * 7919 % 1000, n % 5) for n in range(4000)]
    for part in range(4):
        lines = ["id,region,price,quantity", *(",".join(map(str, row)) for row in sales[part::4])]
        put(server, f"/science/raw/{part}.csv", "\n".join(lines).encode())

    with tempfile.TemporaryDirectory() as sockets:  # The path of a Unix socket must be short.
        printed = programs.run([ray_bin / "python", "features.py"], project, key_variables(user) | {
            "AWS_ENDPOINT_URL": server.endpoint, "RAY_USAGE_STATS_ENABLED": "0", "RAY_TMPDIR": sockets})

    expected = [(n, region, price * quantity) for n, region, price, quantity in sales if quantity > 0]
    found = [(n, key.partition("/")[0], total)
             for key, content in stored_objects(server, "science", "features/sales/region=").items()
             for n, total in parquet_rows(content, "id", "total")]
    assert sorted(found) == expected
    assert last_line(printed) == sum(total for _, region, total in expected if region == "eu")


def day(number, hour=0):
    return datetime.datetime(2025, 1, number, hour, tzinfo=datetime.UTC)


def test_feast_keeps_its_registry_and_offline_store_in_firn(default_server, tmp_path):
    server, bin, project = default_server, programs.virtualenv("feast"), copy_project("feast", tmp_path)
    put(server, "/feast")
    user = granted_user(server, "feast", "write s3://feast/")
    columns = ["customer_id", "event_timestamp", "spent"]
    history = [(customer, day(number), customer * 100 + number) for customer in (1, 2, 3) for number in range(1, 11)]
    polars.DataFrame(history, schema=columns, orient="row").write_parquet(source := io.BytesIO())
    put(server, "/feast/spending.parquet", source.getvalue())

    settings = key_variables(user) | {"FEAST_S3_ENDPOINT_URL": server.endpoint, "FEAST_USAGE": "false"}
    programs.run([bin / "feast", "apply"], project, settings)
    assert last_line(programs.run([bin / "python", "training_set.py"], project, settings)) == [5000, 210, 310]

    stored = stored_objects(server, "feast")
    assert sorted(stored) == ["registry.pb", "spending.parquet", "training/january.parquet"]
    assert b"s3://feast/training/january.parquet" in stored["registry.pb"]
    assert sorted(parquet_rows(stored["spending.parquet"], *columns)) == sorted([*history, (1, day(20), 5000)])
    assert sorted(parquet_rows(stored["training/january.parquet"], *columns)) == [
        (1, day(3, 12), 103), (1, day(21, 12), 5000), (2, day(5, 12), 205), (3, day(15, 12), 310)]
