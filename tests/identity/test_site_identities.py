"""Users, keys and policies between sites."""

import pytest
from botocore.exceptions import ClientError

from harness import oidc, site_proxy, sites
from harness.identities import allow, assume_role, error_code, make_user, root
from harness.revocations import Victim, all_have_access, can_list, make_victims, restore, with_access
from harness.site_calls import CallFailed, SiteClient
from harness.sites import eventually
from harness.web_users import web_session

make_site, pair, proxy_for = sites.make_site, sites.pair, site_proxy.proxy_for


def states(site):
    return {row["site"]: row["state"] for row in site.status()["identities"]}


def settle(home, *copies):
    wanted = {home.name: "manager"} | {copy.name: "in_sync" for copy in copies}
    eventually(lambda: wanted.items() <= states(home).items(), explain=home.status)


def withhold_identities(proxy):
    """Returns when no call that passed the proxy earlier can still be under way."""
    proxy.hook = lambda call, _: site_proxy.DROP if call == "identities" else None
    calls = proxy.calls["identities"]
    eventually(lambda: proxy.calls["identities"] > calls)


def test_revocations_reach_a_site_that_was_down(pair):
    east, west = pair
    victims = make_victims(east.server)
    settle(east, west)
    assert all_have_access(victims, west.server)
    assert can_list(assume_role(victims[0].user.at(west.server)), east.server)
    with pytest.raises(ClientError, match="Site east manages users"):
        make_user(west.server)
    assert not can_list(root(east.server), west.server)
    assert not can_list(assume_role(root(east.server)), west.server)

    west.server.stop()
    for victim in victims:
        victim.revoke(east.server)
    newcomer = make_user(east.server, allow("s3:*"))
    assert states(east)["west"] == "unknown"
    west.server.start()
    settle(east, west)
    assert not with_access(victims, west.server) and not with_access(victims, east.server)
    assert can_list(newcomer, west.server)


def test_a_returning_home_has_its_revocations_repeated(pair):
    east, west = pair
    victims = make_victims(east.server)
    settle(east, west)
    west.server.stop()
    for victim in victims:
        victim.revoke(east.server)
    east.server.kill()
    west.server.start()
    west.firn.json("site", "promote", "--force")
    assert all_have_access(victims, west.server)
    newcomer = make_user(west.server, allow("s3:*"))

    east.server.start()
    assert not with_access(victims, east.server)
    settle(west, east)
    assert not with_access(victims, east.server) and not with_access(victims, west.server)
    assert can_list(newcomer, east.server)
    with pytest.raises(ClientError, match="Site west manages users"):
        make_user(east.server)


def test_a_returning_home_ends_a_web_users_sessions_again(pair):
    east, west = pair
    with oidc.Provider() as provider:
        east.firn.text("oidc", "add", provider.url, "--client-id", oidc.CLIENT_ID, "--policy-claim", "policy")
        ann, bob = (web_session(east.server, provider.token(sub=name, policy="readwrite")) for name in ("ann", "bob"))
    settle(east, west)
    west.server.stop()
    east.firn.text("oidc", "end-sessions", provider.url, "ann")
    east.server.kill()
    west.server.start()
    west.firn.json("site", "promote", "--force")
    assert can_list(ann, west.server)
    east.server.start()
    settle(west, east)
    assert [can_list(user, site.server) for user in (ann, bob) for site in pair] == [False, False, True, True]


@pytest.mark.faults_only
def test_a_restored_home_gets_its_revocations_back(pair):
    east, west = pair
    victims, bystander = make_victims(east.server), Victim(east.server, "delete key")
    settle(east, west)
    east.server.run_job("backup", query=[("file", str(east.server.root / "backup"))])
    for victim in victims:
        victim.revoke(east.server)
    settle(east, west)
    restore(east.server, east.server.root / "backup")
    east.server.start()
    eventually(lambda: not with_access(victims, east.server))
    eventually(lambda: bystander.access(west.server) == (True, False))
    assert not with_access(victims, west.server)
    assert can_list(assume_role(bystander.user.at(west.server)), east.server)


def test_a_switchover_loses_no_change(make_site, proxy_for):
    east, west = make_site("east"), make_site("west")
    proxy = proxy_for(east)
    east.add(west)
    settle(east, west)
    withhold_identities(proxy)
    last = make_user(east.server, allow("s3:*"))
    assert [(row["state"], row["lag_changes"]) for row in east.status()["identities"]][1] == ("behind", 3)
    command = east.firn.start("site", "switchover", "west")
    eventually(lambda: states(west) == {"east": "syncing", "west": "syncing"}, explain=west.status)
    assert [error_code(make_user, site.server) for site in (east, west)] == ["AccessDenied"] * 2
    assert command.poll() is None
    proxy.hook = lambda *_: None
    command.communicate(timeout=60)
    assert command.returncode == 0
    assert can_list(last, west.server)
    first = make_user(west.server, allow("s3:*"))
    settle(west, east)
    assert can_list(first, east.server) and can_list(last, east.server)


def test_data_waits_for_earlier_revocations_and_a_key_can_be_blocked_locally(make_site, proxy_for):
    east, west = make_site("east"), make_site("west")
    proxy = proxy_for(east)
    east.add(west)
    east.s3.create_bucket(Bucket="lake")
    victim, leaked = Victim(east.server, "delete key"), Victim(east.server, "delete key")
    east.settle()
    settle(east, west)

    withhold_identities(proxy)
    victim.revoke(east.server)
    east.s3.put_object(Bucket="lake", Key="later", Body=b"secret")
    polls = proxy.calls["summary"]
    eventually(lambda: proxy.calls["summary"] >= polls + 4)
    assert error_code(victim.user.at(west.server).s3.get_object, Bucket="lake", Key="later") == "NoSuchKey"

    west.firn.json("site", "block", "--key", leaked.user.access_key)
    assert leaked.access(west.server) == (False, False)
    assert f"Site west blocks the access key {leaked.user.access_key}" in east.firn.text("site", "status")
    proxy.hook = lambda *_: None
    eventually(lambda: error_code(west.s3.head_object, Bucket="lake", Key="later") is None)
    assert victim.access(west.server) == leaked.access(west.server) == (False, False)
    assert leaked.access(east.server) == (True, True)
    west.firn.json("site", "block", "--key", leaked.user.access_key, "--undo")
    assert leaked.access(west.server) == (True, True)


def test_a_site_keeps_its_own_identities_and_gets_no_secrets_with_a_bucket_list(make_site):
    east, west = make_site("east"), make_site("west")
    east.s3.create_bucket(Bucket="lake")
    ours, theirs = Victim(east.server, "delete key"), make_user(west.server, allow("s3:*"))
    assert "keys of its own" in east.admin_for(west).refused(*east.add_words(west))
    east.add(west, "--bucket", "lake")
    east.settle()
    assert states(east) == {"east": "manager", "west": "separate"}
    assert ours.access(west.server) == (False, False)
    with pytest.raises(CallFailed, match="access_denied"):
        SiteClient(west, east).call("identities", (None, b""))

    east.firn.json("site", "set", "west", "--all-buckets")
    eventually(lambda: "of its own" in west.server.log_text())
    assert states(east)["west"] == "conflict"
    assert can_list(theirs, west.server)
    west.firn.text("user", "remove", theirs.name)
    settle(east, west)
    assert ours.access(west.server) == (True, True)
    sent = SiteClient(west, east).call("identities", (None, b""))
    assert len(sent) > 300 and ours.user.secret_key.encode() not in sent and ours.user.name.encode() not in sent

    # The removed site knows the token key.
    eventually(lambda: states(east)["west"] == "in_sync")
    east.firn.json("site", "remove", "west")
    eventually(lambda: ours.access(east.server) == (True, False))
    west.firn.json("site", "remove", "west")
    assert ours.access(west.server) == (True, False)
    assert can_list(make_user(west.server, allow("s3:*")), west.server)
