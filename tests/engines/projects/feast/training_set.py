"""Adds a row to the offline store, saves a point-in-time join, and prints the online features after materializing."""

import datetime
import json
import os

import pandas
from feast import FeatureStore
from feast.infra.offline_stores.file_source import SavedDatasetFileStorage


def day(number, hour=0):
    return datetime.datetime(2025, 1, number, hour, tzinfo=datetime.UTC)


def main():
    store = FeatureStore(".")
    store.write_to_offline_store("spending", pandas.DataFrame(
        {"customer_id": [1], "event_timestamp": [day(20)], "spent": [5000]}))

    wanted = pandas.DataFrame({"customer_id": [1, 2, 3, 1], "event_timestamp": [day(n, 12) for n in (3, 5, 15, 21)]})
    storage = SavedDatasetFileStorage(path="s3://feast/training/january.parquet",
                                      s3_endpoint_override=os.environ["FEAST_S3_ENDPOINT_URL"])
    store.create_saved_dataset(store.get_historical_features(wanted, ["spending:spent"]), "january", storage)

    store.materialize(day(1), day(31))
    online = store.get_online_features(["spending:spent"], [{"customer_id": each} for each in (1, 2, 3)])
    print(json.dumps(online.to_dict()["spent"]))


if __name__ == "__main__":  # `feast apply` imports every file of the project.
    main()
