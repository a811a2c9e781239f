"""Reads a support bundle, and searches it for secrets."""

import base64
import pathlib
import urllib.parse
import zipfile


def unpack(path: pathlib.Path) -> dict[str, bytes]:
    with zipfile.ZipFile(path) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def encodings(secret: bytes) -> set[bytes]:
    """Plain, percent-encoded, hex, and base64 at each of the three offsets that it can have within a longer text."""
    forms = {secret, urllib.parse.quote(secret, safe="").encode(), secret.hex().encode(), secret.hex().upper().encode()}
    for offset in range(3):
        whole = secret[offset:offset + (len(secret) - offset) // 3 * 3]
        forms |= {base64.b64encode(whole), base64.urlsafe_b64encode(whole)}
    return forms


def leaks(files: dict[str, bytes], secrets: dict[str, str | bytes]) -> list[tuple[str, str]]:
    """The names of the secrets that appear, each with the file."""
    raw = {kind: secret.encode() if isinstance(secret, str) else secret for kind, secret in secrets.items()}
    return [(kind, name) for kind, secret in raw.items() for name, content in files.items()
            if any(form in name.encode() + content for form in encodings(secret))]
