"""The contents of the folder level-5/ in drives/0.5.0.tar.xz. These values must not change.

The rest of that archive is contents_0_2_0.py, contents_0_3_0.py and contents_0_4_0.py, as release 0.5.0 writes them.
"""

import datetime

from upgrade.contents_0_2_0 import FUTURE, body

OBJECT_BYTES = 20_000  # Too large to be stored in the metadata.


def bodies(*keys, label=""):
    return {key: body(key + label, OBJECT_BYTES) for key in keys}


# The cluster. In the bucket CODED, each key names the erasure coding that it was written with.
CODED, FIRST_CODING, CODING = "coded", "4+2", "2+1"

# Requests and bytes a second, by kind and name. The user "member" is in the group, and has no limit of its own.
LIMITS = {("bucket", "limited"): (3, 1 << 20), ("group", "etl"): (4, 0), ("user", "spark"): (5, 2 << 20)}

DELTA, LOG_ENTRY = "delta", f"t/_delta_log/{0:020}.json"

WAREHOUSE = "lake"  # Versioned.
POLICIES = {
    WAREHOUSE: {"delete_versions": "on", "trash_retention": "33000d"},
    f"{WAREHOUSE}/db.points": {"daily_points": "3", "monthly_points": "1000"},
    f"{WAREHOUSE}/db.timed": {"retain_rows": "400d", "retain_by": "at"},
}
# The table "points" has one append for each of these ages in days. The row's id is the position in this list.
COMMIT_AGES = [40, 2, 0]
# Row retention has removed the first of these rows from the table "timed".
PAST = datetime.datetime(2000, 1, 1, tzinfo=datetime.UTC)
TIMED_ROWS = [{"id": 1, "at": PAST}, {"id": 2, "at": FUTURE}]
# The trash of the table "trashed" has one file of OBJECT_BYTES, which shares them with its noncurrent version.

# The bucket SAVED has a backup in the vault. These are its objects below "files/" at two points. Its table "t" has the
# row 0 at the first point, and also the row 1 at the second.
SAVED = "saved"
POINTS = [bodies("files/", "files/deleted", "files/replaced"), bodies("files/") | bodies("files/replaced", label="2")]

# Redis was down when the key BACKLOG was written. The name of each target is also its key in Redis.
NOTIFIED, BACKLOG = "notified", "backlog"
REDIS_FORMATS = {"index": "namespace", "log": "access"}

# The vault. These objects were deleted after its scheduled metadata backup, which holds their data.
HELD, HELD_OBJECTS = "held", bodies("first", "second")

# The sites. East is the writer of this bucket, and both forward requests.
FORWARDED, FORWARDED_OBJECTS = "forwarded", bodies("through-west")
