"""Runs dbt when a CSV file appears in s3://landing/inbox/, and then deletes the files that were there before dbt."""

import datetime

from airflow.providers.amazon.aws.operators.s3 import S3DeleteObjectsOperator, S3ListOperator
from airflow.providers.amazon.aws.sensors.s3 import S3KeySensor
from airflow.providers.standard.operators.bash import BashOperator
from airflow.sdk import DAG

FILES = "inbox/*.csv"

with DAG("orders", schedule="@continuous", max_active_runs=1, start_date=datetime.datetime(2025, 1, 1),
         default_args={"aws_conn_id": "firn"}, is_paused_upon_creation=False):
    wait = S3KeySensor(task_id="wait", bucket_name="landing", bucket_key=FILES, wildcard_match=True, poke_interval=2)
    files = S3ListOperator(task_id="list", bucket="landing", prefix=FILES, apply_wildcard=True)
    build = BashOperator(task_id="dbt", bash_command='cd "$DBT_PROJECT_DIR" && "$DBT" build')
    delete = S3DeleteObjectsOperator(task_id="delete", bucket="landing", keys=files.output)
    wait >> files >> build >> delete
