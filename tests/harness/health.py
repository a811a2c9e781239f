"""The health list of a server. Each code needs a call of `raised` and one of `cleared` in some test."""

from harness.sites import eventually


def problems(server, code=None):
    return [each for each in server.status()["problems"] if code in (None, each["code"])]


def raised(server, code, subject=None, seconds=60):
    """Waits for an entry of `code`, and returns it."""
    def matching():
        return [each for each in problems(server, code) if subject in (None, each["subject"])]

    return eventually(matching, seconds, lambda: (code, subject, problems(server)))[0]


def cleared(server, code, seconds=60):
    eventually(lambda: not problems(server, code), seconds, lambda: problems(server))


def healthy(server, seconds=60):
    eventually(lambda: not problems(server), seconds, lambda: problems(server))
