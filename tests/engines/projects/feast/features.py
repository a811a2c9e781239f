import datetime
import os

from feast import Entity, FeatureView, Field, FileSource, ValueType
from feast.types import Int64

customer = Entity(name="customer", join_keys=["customer_id"], value_type=ValueType.INT64)
source = FileSource(name="spending", path="s3://feast/spending.parquet", timestamp_field="event_timestamp",
                    s3_endpoint_override=os.environ["FEAST_S3_ENDPOINT_URL"])
spending = FeatureView(name="spending", entities=[customer], schema=[Field(name="spent", dtype=Int64)], source=source,
                       ttl=datetime.timedelta(days=30))
