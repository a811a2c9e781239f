"""Runs a case of client_comparison with a client of minio-py.

A case's call is a tuple of arguments, or a function. The function's parameter has the method as `call`, the
`client`, and the store's values.
"""

import collections.abc
import dataclasses
import datetime
import inspect
import io
import json
import re
import traceback
import types

import urllib3
from minio.error import MinioAdminException, S3Error

from harness.client_comparison import Outcome, traced


def public_methods(kind):
    return [name for name, _ in inspect.getmembers(kind, callable) if not name.startswith("_")]


def plain(value):
    """A result as dictionaries and lists."""
    if isinstance(value, urllib3.BaseHTTPResponse):
        return {"status": value.status, "headers": plain(value.headers), "body": plain(value.data)}
    if isinstance(value, urllib3.HTTPHeaderDict):
        return {name.lower(): member for name, member in value.items()}
    if isinstance(value, bytes):
        return value.decode(errors="replace")
    if isinstance(value, str) and value.startswith(("{", "[", "null")):
        return json.loads(value)
    if isinstance(value, collections.abc.Mapping):
        return {name: plain(member) for name, member in value.items()}
    if isinstance(value, (list, tuple, collections.abc.Iterator)):
        return [plain(member) for member in value]
    if dataclasses.is_dataclass(value):
        return plain(vars(value))
    assert isinstance(value, (str, int, float, datetime.datetime, type(None))), f"unknown type of {value!r}"
    return value


def run(client, store, case):
    """An exception that does not carry the server's error code is a crash."""
    method = getattr(client, case.method)
    try:
        if callable(case.call):
            return Outcome(plain(case.call(types.SimpleNamespace(call=method, client=client, **store.values))))
        return Outcome(plain(method(*case.call)))
    except S3Error as error:
        return Outcome(error=error.code)
    except MinioAdminException as error:
        code = re.search(r'"Code": ?"([^"]+)"|<Code>(\w+)', str(error))
        return Outcome(error=code[1] or code[2]) if code else Outcome(crash=str(error))
    except Exception:  # noqa: BLE001
        return Outcome(crash=traceback.format_exc(-3))


def after(use):
    """The call of a method that only configures the client, followed by a use of the client."""
    return lambda s: (s.call(), use(s.client))


def trace(client, use):
    stream = io.StringIO()
    client.trace_on(stream)
    use(client)
    return traced(stream.getvalue())
