"""After random grants, revocations, renames and drops, `firn table access` equals a model and every real request."""

import collections
import dataclasses
import itertools
import os

from harness.catalog import SCHEMA, Rest, table_path
from harness.firn import Firn
from harness.identities import Identity, assume_role, deny, document, iam, make_user
from harness.table_rights import catalog_arn, prefix_of, vended
from harness.teams import admin_call, grant

NAMESPACES, USERS, GROUP = ("a", "ab"), ("ann", "bob"), "team"
NAMES = [(space, name) for space in NAMESPACES for name in ("t", "u")]
TARGETS = ["lake", "s3://lake/", *(f"lake/{space}.{name}" for space, name in NAMES),
           *(form.format(space) for space in NAMESPACES for form in ("lake/{}", "s3://lake/{}/"))]
LEVELS = {"read": {"read"}, "write": {"read", "write"}, "admin": {"read", "write", "share"}}


@dataclasses.dataclass
class Table:
    key: str
    held: dict = dataclasses.field(default_factory=dict)  # By user and rights: vended credentials of earlier steps.


def s3_rights(keys, key):
    wire, headers = keys.wire(), {"x-amz-security-token": keys.token} if keys.token else {}
    statuses = {"read": wire.get(f"/lake/{key}", headers=headers).status,
                "write": wire.put(f"/lake/{key}", body=b"x", headers=headers).status}
    assert set(statuses.values()) <= {200, 403}
    return {right for right, status in statuses.items() if status == 200}


def covers(target, inner):
    return inner == target or inner.startswith((target + "/", target + "."))


class Trial:
    def __init__(self, server, rng):
        self.server, self.rng, self.counts = server, rng, collections.Counter()
        server.client().create_bucket(Bucket="lake")
        self.rest = Rest(server, "lake")
        for space in NAMESPACES:
            self.rest.create_namespace(space)
        iam(server).create_group(GroupName=GROUP)
        self.keys, self.clients = {}, {}
        for name in USERS:
            user, added = make_user(server, name=name), Firn(server).json("key", "add", name, "--service-account")
            service = Identity(server, added["access_key"], added["secret_key"])
            self.keys[name] = [user, service, assume_role(user)]
            self.clients[name] = [Rest(server, "lake", each) for each in (user, service)]
        self.tables, self.grants, self.denied, self.members = {}, {}, {}, set()

    def granted(self, user, matches):
        holders = {user, GROUP} if user in self.members else {user}
        return {right for (holder, target), level in self.grants.items() if holder in holders and matches(target)
                for right in LEVELS[level]}

    def change_grant(self):
        rng = self.rng
        revokes = rng.random() < len(self.grants) / 8
        holder, target = rng.choice(list(self.grants if revokes else itertools.product([*USERS, GROUP], TARGETS)))
        level, by = None if revokes else rng.choice(list(LEVELS)), rng.choice(USERS)
        denied = f"lake/{self.denied.get(by)}"
        lacks = by in self.denied and (covers(target, denied) or covers(denied, target))
        may = target.startswith("lake") and "share" in self.granted(by, lambda each: covers(each, target))
        outlasts = by == holder or (holder == GROUP and level == "admin" and by in self.members)
        may = may and (revokes or not (lacks or outlasts))
        grantee = {"group" if holder == GROUP else "user": holder}
        assert grant(rng.choice(self.keys[by]), level, target, **grantee) == (200 if may else 403), (by, level, target)
        assert may or grant(self.server, level, target, **grantee) == 200
        self.counts["changes by a team"] += may
        self.grants[holder, target] = level
        if revokes:
            del self.grants[holder, target]

    def change_membership(self):
        user, client = self.rng.choice(USERS), iam(self.server)
        change = client.remove_user_from_group if user in self.members else client.add_user_to_group
        change(GroupName=GROUP, UserName=user)
        self.members ^= {user}

    def change_deny(self):
        user = self.rng.choice(USERS)
        if self.denied.pop(user, None):
            iam(self.server).delete_user_policy(UserName=user, PolicyName="deny")
            return
        self.denied[user] = self.rng.choice(NAMESPACES)
        statement = deny("s3tables:*", catalog_arn("lake", f"table/{self.denied[user]}/*"))
        iam(self.server).put_user_policy(UserName=user, PolicyName="deny", PolicyDocument=document(statement))

    def change_table(self):
        name, other = self.rng.sample(NAMES, 2)
        if name not in self.tables:
            created = self.rest.ok("POST", f"namespaces/{name[0]}/tables", {"name": name[1], "schema": SCHEMA})
            self.tables[name] = Table(prefix_of(created["metadata"]) + "data/f")
            assert self.server.wire().put(f"/lake/{self.tables[name].key}", body=b"x").status == 200
        elif other not in self.tables:
            source, destination = ({"namespace": [space], "name": table} for space, table in (name, other))
            self.rest.ok("POST", "tables/rename", {"source": source, "destination": destination})
            self.tables[other] = self.tables.pop(name)
            self.counts["renames"] += 1
        else:
            self.rest.ok("DELETE", table_path(name[1], name[0]))
            table = self.tables.pop(name)
            assert not any(s3_rights(keys, table.key) for keys in table.held.values())
            self.counts["drops"] += 1

    def check(self, space, name, table):
        qualified, path = f"lake/{space}.{name}", table_path(name, space)
        review = admin_call(self.server, "GET", "tables/access", table=qualified)[1]["access"]
        for user in USERS:
            by_catalog, by_s3 = ({row["right"] for row in review if (row["name"], row["via"]) == (user, via)}
                                 for via in ("catalog", "s3"))
            possible = set() if self.denied.get(user) == space else {"read", "write"}
            assert by_catalog == possible & self.granted(user, lambda target: covers(target, qualified))
            assert by_s3 == possible & self.granted(user, f"s3://lake/{table.key}".startswith)
            assert [s3_rights(keys, table.key) for keys in self.keys[user]] == [by_s3] * 3
            client = self.rng.choice(self.clients[user])
            commit = client.send("POST", path, {"requirements": [], "updates": []})
            credentials = client.send("GET", f"{path}/credentials")
            assert (credentials.ok, commit.ok) == ("read" in by_catalog, "write" in by_catalog)
            if credentials.ok:
                table.held.setdefault((user, frozenset(by_catalog)), vended(self.server, credentials.json()))
            for (owner, at_first), keys in table.held.items():
                assert owner != user or s3_rights(keys, table.key) == by_catalog & at_first
            self.counts["allowed" if by_catalog | by_s3 else "refused"] += 1


def test_the_review_equals_what_every_credential_can_do(make_server, rng, full):
    """FIRN_ACCESS_MODEL_STEPS replaces the number of steps."""
    trial = Trial(make_server().start(), rng)
    for _ in range(3):
        trial.change_table()
    changes = [trial.change_grant, trial.change_table, trial.change_membership, trial.change_deny]
    for _ in range(int(os.environ.get("FIRN_ACCESS_MODEL_STEPS", 2000 if full else 80))):
        rng.choices(changes, [5, 3, 1, 1])[0]()
        for (space, name), table in trial.tables.items():
            trial.check(space, name, table)
    print(dict(trial.counts))
    assert trial.counts["allowed"] and trial.counts["refused"]
    assert not full or all(trial.counts[each] for each in ("renames", "drops", "changes by a team"))
