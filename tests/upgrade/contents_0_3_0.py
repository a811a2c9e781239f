"""The contents of the folder cluster/ in drives/0.3.0.tar.xz. These values must not change.

The rest of that archive is contents_0_2_0.py, as release 0.3.0 writes it. The file cluster/ids.json holds only what a
server chose: ids, times, opaque ETags and the users' access keys.
"""

import uuid

from harness.identities import allow, deny, document
from harness.ldap import PASSWORD, ldif, user_dn
from upgrade.contents_0_2_0 import MARKER, Version

OPAQUE_ETAG = r'"[0-9a-f]{32}-1"'
MD5_BYTES_MAX = 16 << 10  # Larger bodies and parts get an opaque ETag, and are erasure-coded.

RAW, HOMES = "raw", "homes"  # Both have a journal. Only RAW is versioned.
AUDIT = "audit/firn.requests"
BUCKETS = [RAW, HOMES, "audit", "aws-s3"]
EXPIRATION = {RAW: {"Expiration": "DISABLED"}, HOMES: {"Expiration": "ENABLED", "Days": 100_000}}

PUBLIC = Version(RAW, "public/page", (1_000,))
PRIVATE = Version(RAW, "private/page", (1_000,))
# Written by root while all nodes were up, so as 4+2.
WIDE = [
    PUBLIC, PRIVATE,
    Version(RAW, "report", (MD5_BYTES_MAX,)),
    Version(RAW, "report", (MD5_BYTES_MAX + 1,), 2),
    Version(RAW, "report", MARKER, 3),
    Version(RAW, "wide/gr\u00fc\u00dfe + \u96ea", (300_000,)),
    Version(RAW, "wide/encrypted", (17_000,), mode="kms"),
]
# Written by root while node 3 was down, so as 3+3.
NARROW = [
    Version(RAW, "narrow/inline", (200,), mode="s3"),
    Version(RAW, "narrow/small", (20_000,)),
    Version(RAW, "narrow/large", (1_200_000,)),
    Version(RAW, "narrow/multipart", (5 << 20, 20_000), multipart=True),
    Version(RAW, "narrow/encrypted", (17_000,), mode="c"),
]
UPLOAD = Version(RAW, "open", (30_000,))
HOME = Version(HOMES, "bob/notes", (100,))  # Written by bob, who was denied the key INTRUSION.
INTRUSION = "ann/notes"
# Not yet in the system tables: the changes are in the change log, and the audit records in a spool on node 2.
BACKLOG = [Version(RAW, "report", (50_000,), 4), Version(RAW, "late", (300,)), Version(RAW, "late", MARKER, 2)]
VERSIONS = [*WIDE, *NARROW, HOME, *BACKLOG]

# Each LDAP user has one access key. The user "disabled" is disabled in Firn, and "absent" was deleted in LDAP.
USERS = ["ann", "bob", "auditor", "disabled", "absent"]
GROUPS = {"data": ["ann", "bob", "disabled", "absent"], "interns": ["bob"]}
GROUP_POLICIES = {
    "data": document(allow("s3:GetObject", f"arn:aws:s3:::{RAW}/*")),
    "interns": document(deny("s3:GetObject", f"arn:aws:s3:::{RAW}/private/*")),
}
BOB_POLICY = document(allow("s3:*", f"arn:aws:s3:::{HOMES}/${{ldap:username}}/*"))
AUDITOR_READS = [AUDIT, f"aws-s3/b_{RAW}.journal"]
RELAX_RULES = "1.3.6.1.4.1.4203.666.5.12"  # OpenLDAP's control that lets a client choose an entryUUID.


def fill_directory(slapd, users):
    """Adds the groups and these users. Firn stores each entryUUID, and treats another one as another person."""
    for login in users:
        attributes = {"objectClass": "inetOrgPerson", "uid": login, "cn": login, "sn": login, "userPassword": PASSWORD,
                      "entryUUID": str(uuid.uuid5(uuid.NAMESPACE_X500, user_dn(login)))}
        slapd.change(f"dn: {user_dn(login)}\ncontrol: {RELAX_RULES} true\nchangetype: add\n{ldif(*attributes.items())}")
    for name, members in GROUPS.items():
        slapd.add_group(name, *(user_dn(login) for login in members if login in users))
