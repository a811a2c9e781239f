"""A client of the site protocol (docs/internals/formats/site-protocol.md) that uses the key of a test's own site."""

import base64
import collections
import hmac
import os
import re
import time

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness.server import REPOSITORY
from harness.stopped_state import stopped_state

ERRORS = re.findall(r"^  (\w+),", (REPOSITORY / "base/include/firn/base/errc.h").read_text(), re.MULTILINE)
SUFFIX_BYTES = 2 + 16  # The status and the tag of a response of one block.


def varint(number):
    return bytes([number & 0x7F | 0x80]) + varint(number >> 7) if number >= 0x80 else bytes([number])


def encode(*members):
    """A struct from numbers, bytes and nested tuples. None leaves a member out."""
    encoded = b""
    for tag, member in enumerate(members, 1):
        if isinstance(member, int):
            encoded += varint(tag << 3) + varint(member)
        elif member is not None:
            nested = encode(*member) if isinstance(member, tuple) else member
            encoded += varint(tag << 3 | 2) + varint(len(nested)) + nested
    return encoded


def decode(data):
    """The values of each member, by its position from 1."""
    at, members = 0, collections.defaultdict(list)

    def number():
        nonlocal at
        at += 1
        byte = data[at - 1]
        return byte if byte < 0x80 else byte & 0x7F | number() << 7

    while at < len(data):
        tag, value = number(), number()
        if tag & 7 == 2:
            value, at = data[at:at + value], at + value
        members[tag >> 3].append(value)
    return members


def x25519(private_key, public_key):
    """The ladder of RFC 7748, section 5."""
    prime = 2**255 - 19
    scalar = int.from_bytes(private_key, "little") & (2**254 - 8) | 2**254
    point = int.from_bytes(public_key, "little")
    low, high = (1, 0), (point, 1)
    for bit in reversed(range(255)):
        swap = scalar >> bit & 1
        (x2, z2), (x3, z3) = (high, low) if swap else (low, high)
        aa, bb, da, cb = (x2 + z2) ** 2, (x2 - z2) ** 2, (x3 - z3) * (x2 + z2), (x3 + z3) * (x2 - z2)
        doubled = aa * bb % prime, (aa - bb) * (aa + 121665 * (aa - bb)) % prime
        added = (da + cb) ** 2 % prime, point * (da - cb) ** 2 % prime
        low, high = (added, doubled) if swap else (doubled, added)
    return (low[0] * pow(low[1], -1, prime) % prime).to_bytes(32, "little")


def mac(key, text):
    return hmac.digest(key, text, "sha256")


def stored_entry(state, name):
    """The struct in the one entry whose kind and key contain `name`."""
    return decode(state.rows("buckets")[state.only_key("buckets", name)][1 + 16 + 1:-8])


def unseal(server, state, sealed):
    """Opens a sealed value (docs/internals/formats/keys.md) of a single machine that does not use Vault."""
    key_id = sealed[1:17].hex().encode()
    stored = stored_entry(state, b"kms-key\0" + key_id)
    key, master = stored[4][0], decode(stored[3][0])[2][0].decode()
    if master:
        masters = dict(each.split(":") for each in server.full_environment()["FIRN_MASTER_KEY"].split(","))
        key = AESGCM(base64.b64decode(masters[master])).decrypt(key[:12], key[12:], key_id)
    return AESGCM(key).decrypt(sealed[17:29], sealed[29:], sealed[:17])


class CallFailed(Exception):
    """Its text is the reason of an unsigned rejection, or the name and the message of a signed error."""


class SiteClient:
    """Calls `receiver` as `sender`, which is restarted to read its key."""

    def __init__(self, sender, receiver):
        with stopped_state(sender.server) as state:
            stored = stored_entry(state, b"site-set\0")
            private_key = unseal(sender.server, state, stored[3][0])
        site_set = decode(stored[1][0])
        peer = next(member for member in map(decode, site_set[2]) if member[2] == [receiver.name.encode()])
        self.set, self.sender, self.receiver = site_set[1][0], stored[2][0], peer[1][0]
        info = "firn site key v1" + "".join(sorted([self.sender.hex(), self.receiver.hex()]))
        self.key = mac(mac(self.set.hex().encode(), x25519(private_key, peer[5][0])), info.encode() + b"\1")
        self.wire = receiver.server.wire()

    def headers(self, call, body, **changed):
        head = {"version": 1, "set": self.set, "sender": self.sender, "receiver": self.receiver,
                "time_ms": int(time.time() * 1000), "nonce": os.urandom(16), "once": 1} | changed
        text = base64.b64encode(encode(*head.values()))
        signed = b"".join(encode(part) for part in (b"request", text, call.encode(), body))
        return {"x-firn-site": text.decode(), "x-firn-site-signature": mac(self.key, signed).hex()}

    def send(self, call, body, headers):
        """The payload of the response."""
        response = self.wire.post(f"/firn/site/v1/{call}", body, headers=headers, sign=False)
        if response.status == 403:
            raise CallFailed(response.headers["x-firn-site-rejected"])
        payload = response.body[:-SUFFIX_BYTES]
        if response.status == 409:
            failure = decode(payload)
            raise CallFailed(f"{ERRORS[failure[1][0]]}: {failure[2][0].decode()}")
        assert response.status == 200, str(response)
        return payload

    def call(self, call, *members, **changed):
        body = encode(*members)
        return self.send(call, body, self.headers(call, body, **changed))

    def bucket(self, name):
        """The reference to a bucket in the receiver's summary, and its head."""
        for bound in map(decode, decode(self.call("summary"))[2]):
            binding = decode(bound[1][0])
            if binding[2] == [name.encode()]:
                return (name.encode(), binding[3][0]), bound[2][0]
        raise KeyError(name)
