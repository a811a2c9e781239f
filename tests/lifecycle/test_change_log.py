"""The change log of a running server."""

from harness import events
from harness.events import add_target, await_delivery, configure, eventually, rule
from harness.firn import Firn

make_webhook = events.make_webhook
ROWS = 'firn_change_log_rows{group="0"}'


def test_a_backlog_survives_a_kill_and_is_trimmed_once_it_is_delivered(make_server, make_webhook):
    server, hook = make_server(flags=["--metrics-public"]).start(), make_webhook()
    s3, arn = server.client(), add_target(server, "hook", "--url", hook.url)["arn"]
    for bucket in ("lake", "plain"):
        s3.create_bucket(Bucket=bucket)
    configure(s3, "lake", rule(arn))
    await_delivery(server, "hook")
    hook.stop()
    for number in range(20):
        for bucket in ("lake", "plain"):
            s3.put_object(Bucket=bucket, Key=f"k{number}")

    server.kill()
    server.start()
    eventually(lambda: server.metrics().get(ROWS) == 20)
    Firn(server).json("verify")

    hook.start()
    await_delivery(server, "hook")
    assert len(hook.events()) == 20
    eventually(lambda: server.metrics()[ROWS] == 0)
