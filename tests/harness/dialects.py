"""The dialects of buckets."""

from harness.firn import Firn


def as_minio(server, *directories):
    """From its next start on, the server has MinIO's command line. The default is its drives."""
    server.command = lambda: [str(server.binary), "server", "--address", f"127.0.0.1:{server.port}",
                              *map(str, directories or server.drives)]
    return server


def dialect_of(server, bucket):
    return Firn(server).json("bucket", "show", bucket)["dialect"]


def set_dialect(server, bucket, dialect):
    Firn(server).json("bucket", "set", bucket, "--dialect", dialect)


def keys_of(s3, bucket):
    return [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]
