"""At feature level 1 a bucket has no notifications, and adding some names the cure."""

import pytest
from botocore.exceptions import ClientError

from harness.events import add_target, configure, rule
from harness.firn import Firn
from upgrade.test_feature_level import BUCKET, machine, restart_with  # noqa: F401


def test_the_empty_configuration_works_and_the_rest_needs_level_2(machine, firnd_0_1_0):  # noqa: F811
    current = machine.binary
    restart_with(machine, firnd_0_1_0).create_bucket(Bucket=BUCKET)
    s3 = restart_with(machine, current)
    configure(s3, BUCKET)
    assert list(s3.get_bucket_notification_configuration(Bucket=BUCKET)) == ["ResponseMetadata"]
    assert Firn(machine).json("event-target", "list") == {"targets": []}
    with pytest.raises(ClientError, match="firn raise-level"):
        configure(s3, BUCKET, rule("arn:firn:sqs::hook:webhook"))
    rejected = add_target(machine, "hook", "--url", machine.endpoint, "--skip-check", code=1)
    assert "firn raise-level" in rejected["error"]
    restart_with(machine, firnd_0_1_0).head_bucket(Bucket=BUCKET)
