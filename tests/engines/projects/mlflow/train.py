"""Logs a model and the folder `outputs`, and registers the model. Writes their ids to ids.json."""

import json

import mlflow
from sklearn.linear_model import LinearRegression

mlflow.set_experiment("prices")
with mlflow.start_run() as run:
    model = LinearRegression().fit([[0], [1], [2]], [1, 4, 7])
    logged = mlflow.sklearn.log_model(model, name="model", registered_model_name="prices",
                                      pip_requirements=["scikit-learn"])
    mlflow.log_artifacts("outputs")
with open("ids.json", "w") as file:
    json.dump({"experiment": run.info.experiment_id, "run": run.info.run_id, "model": logged.model_id}, file)
