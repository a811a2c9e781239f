"""The harness must notice a violated invariant in any server's log."""

from harness.invariants import MARK, WATCH


def test_a_violation_is_reported_once_even_if_its_log_is_deleted(make_server):
    server = make_server().start()
    with open(server.log_path, "ab", buffering=0) as log:
        log.write(MARK + b"running\n")
        assert [line.split()[-1] for line in WATCH.take_violations()] == ["running"]
        log.write(MARK + b"killed\n")
    server.kill()
    server.log_path.unlink()
    assert [line.split()[-1] for line in WATCH.take_violations()] == ["killed"]
