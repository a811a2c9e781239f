"""Requests as lists of header lines, for repeated headers and for headers that differ between signing and sending."""

import hashlib
import http.client

from harness import sigv4
from harness.wire import read_answer


def chunked(body, size=7):
    """`body` in the chunked transfer coding."""
    pieces = [body[at : at + size] for at in range(0, len(body), size)]
    return b"".join(b"%x\r\n%s\r\n" % (len(piece), piece) for piece in [*pieces, b""])


def send_lines(wire, method, target, signed=(), body=b"", sent=None, framed=None, signed_query=None):
    """Signs the header lines `signed` and sends the lines `sent`, by default the same. Nothing is added to frame the
    body. `framed` is sent in place of `body`, and `signed_query` is signed in place of the query, as it stands."""
    when, payload = sigv4.now(), hashlib.sha256(body).hexdigest()
    common = [("host", wire.host), ("x-amz-content-sha256", payload), ("x-amz-date", f"{when:%Y%m%dT%H%M%SZ}")]
    values = {}
    for name, value in [*common, *signed]:
        values.setdefault(name, []).append(str(value))
    names = sorted(values)
    path, _, query = target.partition("?")
    if signed_query is None:
        signed_query = "&".join(sorted(pair if "=" in pair else pair + "=" for pair in query.split("&") if pair))
    canonical = "\n".join(
        [
            method,
            path,
            signed_query,
            *(f"{name}:{','.join(values[name])}" for name in names),
            "",
            ";".join(names),
            payload,
        ]
    )
    authorization = (
        f"AWS4-HMAC-SHA256 Credential={wire.signer.access_key}/{wire.signer.scope(when)}, "
        f"SignedHeaders={';'.join(names)}, Signature={wire.signer.signature(when, canonical)}"
    )
    lines = [*common, *(signed if sent is None else sent), ("authorization", authorization)]
    head = f"{method} {target} HTTP/1.1\r\n" + "".join(f"{name}: {value}\r\n" for name, value in lines) + "\r\n"
    with wire.socket() as connection:
        connection.sendall(head.encode() + (body if framed is None else framed))
        response = http.client.HTTPResponse(connection, method=method)
        response.begin()
        return read_answer(response, method)
