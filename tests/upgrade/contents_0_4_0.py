"""The contents of the folder level-4/ in drives/0.4.0.tar.xz. These values must not change.

The rest of that archive is contents_0_2_0.py and contents_0_3_0.py, as release 0.4.0 writes them. Holds, sessions and
running jobs are not included, because they expire.
"""

# By dialect, the keys that remain of uploads to UPLOADED_KEYS. The buckets are like-aws and like-minio.
UPLOADED_KEYS = ["/a", "a"]
STORED_KEYS = {"aws": ["/a", "a"], "minio": ["a"]}
OBJECT_BYTES = 20_000

WAREHOUSE, NAMESPACE = "lake", "lake/db"
LIFETIME = "33000d"  # Nothing may expire with the age of the archive.
POLICIES = {
    WAREHOUSE: {"managed": "on", "expire_older_than": LIFETIME, "trash_retention": LIFETIME, "restore_points": "off"},
    NAMESPACE: {"expire_max_snapshots": "500", "writer_pause": "7m", "compaction_window": "06:00-23:30"},
}
# Each table has a snapshot for each of these ranges of ids. Then "expired" loses all but the last one, "dropped" is
# dropped, and "purged" is dropped with its files.
TABLES = ["expired", "dropped", "purged"]
SNAPSHOTS = [range(10), range(20), range(30)]
# This table's metadata is so large that each file shares its snapshots with the previous one.
STREAM, STREAM_COMMITS, STREAM_SUMMARY = "stream", 6, {"padding": "x" * 60_000}

ISSUER = "https://login.example.com/realms/data"  # Never contacted: its keys are stored.
TOKEN_EXPIRY = 4_102_444_800  # 2100-01-01
GRANTS = {"sales:admins": ("admin", NAMESPACE), "analysts": ("read", f"{NAMESPACE}.{STREAM}")}
# The groups in each user's token. The sessions of "former" were ended after its token was issued.
TOKEN_GROUPS = {"lead": ["/sales/admins"], "analyst": ["analysts"], "former": ["/sales/admins"]}
