"""Release 0.4.0 would take a Redis target for a webhook, so none is stored below feature level 5."""

from harness.events import add_target
from harness.firn import Firn
from upgrade.test_feature_level import machine, raise_level, restart_with  # noqa: F401


def arns(server):
    return [target["arn"] for target in Firn(server).json("event-target", "list")["targets"]]


def test_a_redis_target_waits_for_level_5(machine, earlier):  # noqa: F811
    machine.environment |= {"MINIO_NOTIFY_REDIS_ENABLE": "on", "MINIO_NOTIFY_REDIS_ADDRESS": "127.0.0.1:1",
                            "MINIO_NOTIFY_REDIS_KEY": "objects"}
    flags = ["--redis", "127.0.0.1:1", "--key", "objects", "--skip-check"]
    current, machine.binary = machine.binary, earlier
    machine.start()
    add_target(machine, "index", *flags, code=1)
    add_target(machine, "hook", "--url", "http://127.0.0.1:1/", "--skip-check")

    restart_with(machine, current)
    assert "needs feature level 5" in machine.log_text()
    assert "needs feature level 5" in add_target(machine, "index", *flags, code=1)["error"]
    add_target(machine, "bus", "--brokers", "127.0.0.1:1", "--topic", "t", "--skip-check")
    restart_with(machine, earlier)
    assert arns(machine) == ["arn:firn:sqs::bus:kafka", "arn:firn:sqs::hook:webhook"]

    restart_with(machine, current)
    assert raise_level(machine).returncode == 0
    restart_with(machine, current)
    assert "arn:firn:sqs::_:redis" in arns(machine)
