"""Forks between sites, and the buckets in which a returning site keeps its unreplicated changes."""

import json
import socket

import pytest
from botocore.exceptions import ClientError

from harness.sites import contents, eventually

REPORT = "firn-report/"


def bucket_names(site):
    return [bucket["Name"] for bucket in site.s3.list_buckets()["Buckets"]]


def error_of(call, **arguments):
    """The status, code and message of a request that fails."""
    with pytest.raises(ClientError) as raised:
        call(**arguments)
    response = raised.value.response
    return response["ResponseMetadata"]["HTTPStatusCode"], response["Error"]["Code"], response["Error"]["Message"]


def begin_put(site, bucket, length):
    """The connection of a PUT that has sent its head, and waits for 100 Continue."""
    client = site.server.client(signature_version="s3v4")
    host, target = client.generate_presigned_url("put_object", {"Bucket": bucket, "Key": "slow"}).split("/", 3)[2:]
    connection = socket.create_connection((site.server.host, site.server.port), timeout=60)
    head = f"PUT /{target} HTTP/1.1\r\nHost: {host}\r\nContent-Length: {length}\r\nExpect: 100-continue\r\n\r\n"
    connection.sendall(head.encode())
    return connection


def status_line(connection):
    return connection.recv(4096).split(b"\r\n")[0]


def fail_over(old, new):
    """Kills the writer, and promotes its stopped replica."""
    old.server.kill()
    new.server.start()
    new.firn.json("site", "promote", "--force")


def await_returned(site, bucket):
    """The kept versions and the first page of the report."""
    eventually(lambda: bucket in bucket_names(site), explain=site.server.log_tail)
    report = json.loads(site.s3.get_object(Bucket=bucket, Key=f"{REPORT}1.json")["Body"].read())
    return [row for row in contents(site.s3, bucket) if not row["Key"].startswith(REPORT)], report


def identities(rows):
    """The versions among the rows of `contents`, regardless of which is the latest."""
    return {(row["Key"], row["VersionId"], row["md5"]) for row in rows if "md5" in row}


def await_removals(site, count):
    """Waits until so many retired buckets have gone without a returned bucket."""
    eventually(lambda: site.server.log_text().count("removed the retired copy") >= count, explain=site.server.log_tail)


def assert_consistent(server):
    verified = server.run_job("verify")
    assert verified["problems"] == 0, verified
    assert server.run_job("fsck")["problems"] == 0
