"""Two teams sign in with Keycloak. Each runs its own warehouse, and is refused next door."""

import pytest
from playwright.sync_api import expect

from harness.console import screenshots
from harness.console_tables import rows_of, table_path
from harness.console_teams import work_in_console
from harness.firn import Firn
from harness.identities import make_user
from harness.teams import everyday_commands, team_table

pytestmark = pytest.mark.engines

LEADS = {"sales": "sam", "hr": "hanna"}


def test_each_team_runs_its_own_warehouse(make_server, keycloak, open_console):
    server = make_server().with_console().start()
    keycloak.add_to(server)
    platform, reader = Firn(server), make_user(server, name="analyst")
    platform.text("group", "add", "analysts")
    for team in LEADS:
        platform.text("bucket", "create", f"{team}-lake")
        platform.text("group", "add", f"{team}-admins")
        platform.text("grant", "admin", f"{team}-lake", "--group", f"{team}-admins")
    tables = {team: team_table(server, f"{team}-lake") for team in LEADS}

    for team, other in (("hr", "sales"), ("sales", "hr")):
        lead, neighbour = keycloak.firn(server, LEADS[team]), keycloak.firn(server, LEADS[other])
        for words in everyday_commands(team_table(server, f"{team}-lake", "events"), f"{team}-lake", "analysts"):
            assert "not authorized" in neighbour.run(*words).stderr, words
            lead.text(*words)

        page = keycloak.console(open_console, server, LEADS[team])
        work_in_console(page, tables[team], reader)
        page.goto("/tables")
        expect(rows_of(page, "Tables")).to_have_count(2)
        expect(page.get_by_role("main")).not_to_contain_text(f"{other}-lake")
        for tab in ("rows", "snapshots", "maintenance", "access"):
            page.goto(table_path(tables[other].full_name, tab))
            expect(page.get_by_role("main")).to_contain_text("needs the right")
            expect(page.get_by_role("button", name="Compact now")).to_have_count(0)
        screenshots(page, "team-next-door")
