"""The steady clients of level 2 as an LDAP user, with opaque ETags, a journal and the audit table."""

import collections
import re

from harness import versions
from harness.firn import Firn
from harness.identities import Identity, document, iam
from harness.ldap import sign_in
from harness.steady_clients import STRIPED
from harness.system_tables import (
    AUDIT,
    FAST,
    KEEP_ALL,
    await_key,
    await_rows,
    is_loss,
    journal_of,
    journal_status,
    rows_of,
)
from upgrade.contents_0_3_0 import OPAQUE_ETAG
from upgrade.level_2_clients import BUCKET, RIGHTS, Level2Clients

FLAGS = [*FAST, "--audit-table", AUDIT, "--opaque-etags", "--sse-c-over-http"]
LOGIN = "ann"
LAST_KEY = "last-change"


class Level3Clients(Level2Clients):
    """The nodes need FLAGS and the settings of `slapd`."""

    def __init__(self, cluster, seed, slapd):
        self.dn = slapd.add_user(LOGIN)
        self.group = slapd.add_group("data", self.dn)
        self.session = None
        self.puts = []  # The request ids of the acknowledged ones.
        super().__init__(cluster, seed)

    def prepare(self, node):
        node.client().create_bucket_metadata_configuration(Bucket=BUCKET, MetadataConfiguration=KEEP_ALL)
        Firn(node).json("ldap", "add-group", self.group)
        iam(node).put_group_policy(GroupName=self.group, PolicyName="all", PolicyDocument=document(RIGHTS))
        self.session = sign_in(node, LOGIN)
        key = Firn(node).json("key", "add", self.dn)
        return Identity(node, key["access_key"], key["secret_key"])

    def counting_client(self, node):
        def record(http_response, parsed, **_):
            if http_response.status_code == 200:
                self.puts.append(parsed["ResponseMetadata"]["RequestId"])

        s3 = super().counting_client(node)
        s3.meta.events.register("after-call.s3.PutObject", record)
        return s3

    def wait_for_more(self, more, seconds=60):
        """Then each node that is up accepts the previous node's session, and begins the next one."""
        super().wait_for_more(more, seconds)
        for node in sorted(self.up, key=lambda node: node.number):
            self.session.at(node).s3.head_bucket(Bucket=BUCKET)
            self.session = sign_in(node, LOGIN)

    def check(self, node):
        super().check(node)
        s3 = node.client()
        for key, version, mode, digest in self.written:
            if mode == "plain":
                found = s3.head_object(Bucket=BUCKET, Key=key, VersionId=version)
                is_opaque = bool(re.fullmatch(OPAQUE_ETAG, found["ETag"])) and digest.hex() not in found["ETag"]
                assert is_opaque if found["ContentLength"] == STRIPED else found["ETag"] == f'"{digest.hex()}"', key
        self.check_journal(node)
        self.check_audit_table(node)

    def check_journal(self, node):
        """One row for each version and marker, also for those of a repeated request."""
        listed, _ = versions.list_versions(node.wire(), BUCKET)
        # The journal follows the bucket's log in order. Once it has a later change, a missing row is lost, not late.
        node.client().put_object(Bucket=BUCKET, Key=LAST_KEY, Body=b"")
        try:
            rows = [row for row in await_key(node, journal_of(BUCKET), LAST_KEY) if row["key"] != LAST_KEY]
        except AssertionError as timeout:
            raise AssertionError(f"the journal is late, with {len(rows_of(node, journal_of(BUCKET)))} of {len(listed)} "
                                 f"rows: {journal_status(node.client(), BUCKET)}") from timeout
        found = collections.Counter((row["key"], row["version_id"], row["is_delete_marker"]) for row in rows)
        wanted = collections.Counter((key, version, kind == "DeleteMarker") for key, version, kind, _ in listed)
        assert not wanted - found, "the journal has lost rows"
        assert not found - wanted, "the journal has extra rows"
        assert {row["requester"] for row in rows} == {self.user.access_key}
        assert "Error" not in journal_status(node.client(), BUCKET)

    def check_audit_table(self, node):
        """One row for each acknowledged upload. An orderly stop loses no record."""
        puts = set(self.puts)
        assert len(puts) == len(self.written)
        await_rows(node, AUDIT, lambda row: row["request_id"] in puts, len(puts))
        rows = rows_of(node, AUDIT)
        assert [row for row in rows if is_loss(row)] == []
        found = collections.Counter((row["request_id"], row["status"], row["principal"]) for row in rows
                                    if row["request_id"] in puts)
        assert found == {(each, 200, f"arn:aws:iam::000000000000:user/{self.dn}"): 1 for each in puts}
