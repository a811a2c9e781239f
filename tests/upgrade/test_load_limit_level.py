"""Release 0.4.0 would not apply a limit on load, so none can be set below feature level 5."""

from harness.firn import Firn
from harness.identities import make_user
from harness.server import find_binary


def test_a_limit_needs_level_5(make_server, earlier):
    server = make_server()
    server.binary = earlier
    server.start().add_bucket("lake")
    targets = [["lake"], ["--user", make_user(server).name]]
    server.binary = find_binary()
    server.restart()
    firn = Firn(server)
    for target in targets:
        assert "raise-level" in firn.refused("limit", "set", *target, "--requests", "5")
    firn.text("raise-level")
    for target in targets:
        assert "5 requests" in firn.text("limit", "set", *target, "--requests", "5")
