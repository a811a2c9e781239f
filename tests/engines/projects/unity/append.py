"""Appends each further argument, a list of rows in JSON, to the table that the first one names. Prints all rows."""

import json
import sys

import pyarrow
from pyiceberg.catalog import load_catalog

batches = [pyarrow.Table.from_pylist(json.loads(text)) for text in sys.argv[2:]]
table = load_catalog("unity").create_table_if_not_exists(sys.argv[1], batches[0].schema)
for batch in batches:
    table.append(batch)
print(json.dumps(table.scan().to_arrow().to_pylist()))
