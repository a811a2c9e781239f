"""Sends the same random S3 requests to MinIO and to Firn, and explains each difference."""
