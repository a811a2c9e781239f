"""A pytest plugin for ceph/s3-tests that turns ACLs on in the buckets that the suite creates.

The suite assumes Ceph's default, ObjectWriter. Firn's default is that of AWS, BucketOwnerEnforced.
"""

import os

from botocore import handlers

# This test checks that a new bucket has no ownership controls.
UNCHANGED = "test_create_bucket_no_ownership_controls"


def set_object_ownership(params, **_):
    if UNCHANGED not in os.environ.get("PYTEST_CURRENT_TEST", ""):
        params.setdefault("ObjectOwnership", "ObjectWriter")


handlers.BUILTIN_HANDLERS.append(("before-parameter-build.s3.CreateBucket", set_object_ownership))
