"""Runs each argument as a statement, and prints the rows of the last one."""

import json
import sys

from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
results = [spark.sql(statement).collect() for statement in sys.argv[1:]]
print(json.dumps([row.asDict() for row in results[-1]]))
