"""Lifecycle rules, and waiting for their effects."""

import datetime
import time

from harness.firn import Firn

PAST = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
SHORT_DAY = ["--lifecycle-day", "1s", "--metrics-public"]


def rule(name, prefix="", **members):
    return {"ID": name, "Status": "Enabled", "Filter": {"Prefix": prefix}} | members


def put_rules(s3, bucket, *rules, **more):
    return s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": list(rules)}, **more)


def keys_of(s3, bucket):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
    return [entry["Key"] for page in pages for entry in page.get("Contents", [])]


def await_equal(observe, expected, seconds=120):
    deadline = time.monotonic() + seconds
    while (found := observe()) != expected:
        assert time.monotonic() < deadline, f"found {found!r}, expected {expected!r}"
        time.sleep(0.05)


def await_indexed(server, bucket):
    """Waits until the scan has ended and all changes so far are in the index."""

    def work():
        scan = Firn(server).json("lifecycle", "check", bucket)["scan"]
        return scan["running"], scan["pending_changes"]

    await_equal(work, (False, 0))


def await_days(s3, bucket, days):
    """Waits until lifecycle has expired an object that is written now. The bucket must not exist yet."""
    s3.create_bucket(Bucket=bucket)
    put_rules(s3, bucket, rule("clock", Expiration={"Days": days}))
    s3.put_object(Bucket=bucket, Key="clock", Body=b"")
    await_equal(lambda: keys_of(s3, bucket), [])
    s3.delete_bucket(Bucket=bucket)
