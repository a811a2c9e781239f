"""Without --timeout, `firn` gives up on a frozen node and waits for a busy one."""

import contextlib
import threading

from harness.catalog_proxy import CatalogProxy
from harness.firn import Firn
from harness.terminal import OnTerminal


def test_the_default_ends_on_a_frozen_node_and_waits_for_a_busy_one(make_server):
    release = threading.Event()

    def respond_when_released(_):
        release.wait(300)
        return 200, {"defaults": {}, "overrides": {}, "namespaces": []}

    with contextlib.closing(CatalogProxy(respond_when_released)) as catalog:
        slow = Firn(make_server("busy").start()).start("catalog", "add", "slow", "--url", catalog.url, "--timeout", 300)
        frozen = make_server("frozen").start()
        frozen.suspend()
        with OnTerminal(Firn(frozen), "status", size=(40, 400)) as shown:
            shown.expect(f"Waiting for {frozen.endpoint}")
            assert shown.finish() == 1
        # The slow request began earlier, so it has outlasted the same limit.
        still_waits = slow.poll() is None
        release.set()
        assert (still_waits, slow.communicate(timeout=60)[1], slow.returncode) == (True, "", 0)
    (message,) = shown.screen()
    assert "timed out after 15 s waiting for the response" in message and "frozen" in message
