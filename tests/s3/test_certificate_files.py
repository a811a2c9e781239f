"""The files of --tls-cert and --tls-key: ordinary forms work, others are explained, rejected ones are read again."""

import ssl
import subprocess

import pytest

from harness.certificate_files import Chain, from_windows, replace, wait_until
from harness.certificates import Authority
from harness.server import DidNotStart, find_binary

PASSPHRASE = ["-aes256", "-passout", "pass:a passphrase"]

# The contents of the certificate file and of the key file.
ACCEPTED = {
    "reversed chain": lambda c: (c.root + c.middle + c.leaf, c.key),
    "byte order marks and CRLF": lambda c: (from_windows(c.leaf) + from_windows(c.middle), from_windows(c.key)),
    "UTF-16": lambda c: ((c.leaf + c.middle).decode().encode("utf-16"), c.key.decode().encode("utf-16")),
    "no final line breaks": lambda c: (c.leaf.strip() + c.middle.strip(), c.key.strip()),
    "indented, with text": lambda c: (b"subject=x\n" + (c.leaf + c.middle).replace(b"\n", b"\n  "), c.key),
    "one file for both": lambda c: (c.key + c.middle + c.leaf,) * 2,
    "DER key": lambda c: (c.leaf + c.middle, c.converted_key("-outform", "DER")),
    "SEC 1 key after parameters": lambda c: (
        c.leaf + c.middle,
        c.openssl("ecparam", "-name", "prime256v1") + c.converted_key("-traditional"),
    ),
}

# The same, with the setting that is at fault and the words that explain it.
REJECTED = {
    "swapped": (lambda c: (c.key, c.leaf), "tls-cert", "swapped"),
    "encrypted": (lambda c: (c.leaf, c.converted_key(*PASSPHRASE)), "tls-key", "encrypted.*openssl pkey"),
    "encrypted, older format": (
        lambda c: (c.leaf, c.converted_key("-traditional", *PASSPHRASE)),
        "tls-key",
        "encrypted",
    ),
    "encrypted DER": (
        lambda c: (c.leaf, c.openssl("pkcs8", "-topk8", "-in", "leaf.key", "-outform", "DER", *PASSPHRASE[1:])),
        "tls-key",
        "encrypted",
    ),
    "another key": (lambda c: (c.middle, c.key), "tls-key", "does not match"),
    "certificate as key": (lambda c: (c.leaf, c.leaf), "tls-key", "no private key"),
    "signing request": (lambda c: ((c.folder / "leaf").read_bytes(), c.key), "tls-cert", "CERTIFICATE REQUEST"),
    "PKCS 12": (
        lambda c: (c.openssl("pkcs12", "-export", "-in", "leaf.crt", "-inkey", "leaf.key", *PASSPHRASE[1:]),) * 2,
        "tls-cert",
        "openssl pkcs12",
    ),
    "PKCS 7": (
        lambda c: (c.openssl("crl2pkcs7", "-nocrl", "-certfile", "leaf.crt"), c.key),
        "tls-cert",
        "openssl pkcs7",
    ),
    "truncated": (lambda c: (c.leaf + c.middle[:200], c.key), "tls-cert", "damaged"),
    "empty": (lambda c: (c.leaf, b""), "tls-key", "empty"),
    "text": (lambda c: (b"not found\n", c.key), "tls-cert", "PEM or DER"),
}


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path / "authority")


@pytest.fixture
def files(tmp_path):
    return {"tls-cert": tmp_path / "public.crt", "tls-key": tmp_path / "private.key"}


@pytest.fixture
def server(make_server, authority, files):
    flags = [word for setting, path in files.items() for word in (f"--{setting}", str(path))]
    return make_server(flags=flags, scheme="https", ca_file=authority.file)


def save(files, contents):
    for path, content in zip(files.values(), contents, strict=True):
        replace(path, content)


def presented(server):
    return ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((server.host, server.port)))


def wait_until_presented(server, chain):
    wait_until(lambda: presented(server) == chain.der, server.log_tail)


def test_ordinary_forms_work_at_start_and_on_reload(server, authority, files):
    for number, (name, form) in enumerate(ACCEPTED.items()):
        chain = Chain(authority, f"form-{number}")
        save(files, form(chain))
        if number == 0:
            server.start()
        wait_until_presented(server, chain)
        assert server.health("/firn/health/ready") == 200, f"{name}: the client could not verify the chain"


def test_der_files_work_for_the_server_and_the_cli(server, authority, files, tmp_path):
    def as_der(kind, path):
        return subprocess.run(["openssl", kind, "-in", path, "-outform", "DER"], check=True, capture_output=True).stdout

    certificate, key = authority.issue("server")
    save(files, (as_der("x509", certificate), as_der("pkey", key)))
    (tmp_path / "ca.der").write_bytes(as_der("x509", authority.file))
    server.start()
    command = [find_binary("firn"), "--endpoint", server.endpoint, "--ca-file", tmp_path / "ca.der", "status"]
    done = subprocess.run(command, env=server.full_environment(), capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("name", REJECTED)
def test_an_unusable_file_is_named_with_the_cause(server, authority, files, name):
    form, setting, words = REJECTED[name]
    save(files, form(Chain(authority, "server")))
    with pytest.raises(DidNotStart, match=f"{setting} {files[setting]}: .*{words}"):
        server.start()


def test_an_expired_certificate_and_a_missing_file_are_explained(server, authority, files):
    chain = Chain(authority, "old", starts_in=-3 * 86400)
    save(files, (chain.leaf, chain.key))
    with pytest.raises(DidNotStart, match="public.crt: the certificate expired on 20"):
        server.start()
    files["tls-key"].unlink()
    with pytest.raises(DidNotStart, match="private.key: cannot read the file: No such file"):
        server.start()


def test_a_rejected_certificate_is_served_once_it_is_valid(server, authority, files):
    old = Chain(authority, "old")
    save(files, (old.leaf + old.middle, old.key))
    server.start()
    new = Chain(authority, "new", starts_in=5)
    save(files, (new.leaf + new.middle, new.key))
    wait_until_presented(server, new)
    assert server.log_text().count("is not valid before") <= 1
