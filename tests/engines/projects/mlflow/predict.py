"""Downloads a run's artifacts to the folder `downloaded`, and prints the registered model's prediction for 10."""

import sys

import mlflow

mlflow.artifacts.download_artifacts(run_id=sys.argv[1], dst_path="downloaded")
print(mlflow.sklearn.load_model("models:/prices/1").predict([[10]])[0])
