"""Metadata and shard connections load their TLS files like S3 does."""

import json
import socket
import ssl
import sys

import pytest

from harness import seccomp
from harness.certificate_files import Chain, from_windows, replace, wait_until
from harness.certificates import Authority
from harness.cluster import METADATA_OFFSET, SHARD_OFFSET
from harness.server import DidNotStart


def presented(node, authority, identity):
    """The certificates on the metadata and the shard port, verified against the CA; None where the handshake fails."""
    context = ssl.create_default_context(cafile=authority.file)
    context.set_alpn_protocols(["h2"])
    context.load_cert_chain(*identity)

    def on(port):
        try:
            with socket.create_connection((node.host, port), timeout=30) as connection:
                with context.wrap_socket(connection, server_hostname=node.host) as tls:
                    return tls.getpeercert(binary_form=True)
        except OSError:
            return None

    return [on(node.port + METADATA_OFFSET), on(node.port + SHARD_OFFSET)]


def test_peers_accept_ordinary_forms_and_retry_rejected_files(make_cluster, tmp_path):
    authority = Authority(tmp_path / "authority")
    member = authority.issue("member")
    cluster = make_cluster(authority=authority)
    node = cluster.nodes[1]
    certificate, key, ca = tmp_path / "peer.crt", tmp_path / "peer.key", tmp_path / "ca.der"
    node.flags = [*node.flags, "--peer-tls-cert", str(certificate), "--peer-tls-key", str(key)]
    node.flags[node.flags.index("--peer-tls-ca") + 1] = str(ca)
    first = Chain(authority, "first")
    replace(ca, ssl.PEM_cert_to_DER_cert(first.root.decode()))
    replace(certificate, from_windows(first.middle + first.leaf))
    replace(key, first.converted_key("-aes256", "-passout", "pass:a passphrase"))
    with pytest.raises(DidNotStart, match="peer-tls-key.*peer.key: the private key is encrypted"):
        node.start()

    replace(key, first.converted_key("-outform", "DER"))
    cluster.start()
    assert presented(node, authority, member) == [first.der] * 2
    node.client().create_bucket(Bucket="bucket")
    node.client().put_object(Bucket="bucket", Key="k", Body=bytes(1 << 20))

    def rejected_by_both():
        assert presented(node, authority, member) == [first.der] * 2
        return all(
            f"keeping the old certificate for {kind} connections" in node.log_text() for kind in ("metadata", "shard")
        )

    replace(key, b"")
    wait_until(rejected_by_both, node.log_tail)

    second = Chain(authority, "second", starts_in=5)
    replace(key, second.key)
    replace(certificate, second.leaf + second.middle)
    wait_until(lambda: presented(node, authority, member) == [second.der] * 2, node.log_tail)


def test_a_node_without_memory_files_reads_its_tls_files_directly(make_cluster, tmp_path):
    profile = tmp_path / "profile.json"
    denied = {"names": ["memfd_create"], "action": "SCMP_ACT_ERRNO"}
    profile.write_text(json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [denied]}))
    cluster = make_cluster(authority=Authority(tmp_path / "authority"))
    node = cluster.nodes[1]
    command = node.command
    node.command = lambda: [sys.executable, seccomp.__file__, str(profile), *command()]
    cluster.start()
    node.client().create_bucket(Bucket="bucket")
    assert "memfd_create or /proc is not available" in node.log_text()
