"""A certificate with an intermediate CA, and the forms in which people save it."""

import codecs
import pathlib
import ssl
import subprocess
import time

from harness.certificates import CA_KEY_USAGE, EXTENSIONS, KEY

# `openssl ca` is the only command of OpenSSL 3.0 that sets the start of the validity.
CA_SETTINGS = """[ca]
default_ca = test
[test]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
policy = names
[names]
commonName = supplied
"""


class Chain:
    """A new certificate for 127.0.0.1 below a new intermediate CA of `authority`, valid from `starts_in` seconds on."""

    def __init__(self, authority, name, starts_in=-60):
        self.folder = folder = authority.folder / name
        folder.mkdir()
        (folder / "ca.ext").write_text(f"basicConstraints=critical,CA:TRUE\n{CA_KEY_USAGE}\n")
        (folder / "leaf.ext").write_text(EXTENSIONS)
        (folder / "index").touch()
        (folder / "ca.conf").write_text(CA_SETTINGS)
        for each in ("middle", "leaf"):
            self.openssl("req", "-new", *KEY, "-subj", f"/CN={name}-{each}", "-keyout", f"{each}.key", "-out", each)
        issuer = ["-CA", authority.file, "-CAkey", authority.key]
        self.openssl("x509", "-req", "-in", "middle", *issuer, "-days", "2", "-extfile", "ca.ext", "-out", "middle.crt")
        start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + starts_in + s)) for s in (0, 86400))
        command = "ca -batch -notext -config ca.conf -cert middle.crt -keyfile middle.key -in leaf -extfile leaf.ext"
        self.leaf = self.openssl(*command.split(), "-startdate", start, "-enddate", end)
        (folder / "leaf.crt").write_bytes(self.leaf)
        self.middle, self.key = (folder / "middle.crt").read_bytes(), (folder / "leaf.key").read_bytes()
        self.root = authority.file.read_bytes()
        self.der = ssl.PEM_cert_to_DER_cert(self.leaf.decode())

    def openssl(self, *arguments):
        return subprocess.run(
            ["openssl", *map(str, arguments)], cwd=self.folder, check=True, capture_output=True
        ).stdout

    def converted_key(self, *options):
        return self.openssl("pkey", "-in", "leaf.key", *options)


def from_windows(text):
    return codecs.BOM_UTF8 + text.replace(b"\n", b"\r\n")


def replace(path, contents):
    """Atomically, as certificate managers do."""
    new = pathlib.Path(f"{path}.new")
    new.write_bytes(contents)
    new.replace(path)


def wait_until(condition, describe, seconds=60):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, describe()
        time.sleep(0.1)
