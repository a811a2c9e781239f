"""Turns the CSV files in s3://science/raw/ into partitioned Parquet, twice, and prints a sum over one partition."""

import os

import pyarrow.fs
import ray

ray.init(num_cpus=2, object_store_memory=200 << 20, include_dashboard=False, log_to_driver=False)
firn = pyarrow.fs.S3FileSystem(endpoint_override=os.environ["AWS_ENDPOINT_URL"], region="us-east-1")


def add_total(batch):
    return batch | {"total": batch["price"] * batch["quantity"]}


sales = ray.data.read_csv("s3://science/raw/", filesystem=firn).map_batches(add_total).materialize()
sales.write_parquet("s3://science/features/sales/", filesystem=firn, partition_cols=["region"])
sales.filter(lambda row: row["quantity"] > 0).write_parquet(
    "s3://science/features/sales/", filesystem=firn, partition_cols=["region"], mode=ray.data.SaveMode.OVERWRITE)
stored = ray.data.read_parquet("s3://science/features/sales/", filesystem=firn)
print(sum(row["total"] for row in stored.iter_rows() if row["region"] == "eu"))
