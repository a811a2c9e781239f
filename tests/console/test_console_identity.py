"""The console's Identity pages. Every change is made by keyboard, and its effect is checked with boto3."""

import json
import re
import urllib.parse

import pytest
from playwright.sync_api import expect

from harness.console import check_page, press, type_into
from harness.firn import Firn
from harness.identities import Identity, allow, assume_role, document, error_code, iam, make_user, trust, unique
from harness.server import REPOSITORY

# Searches the page, the browser's storage, and the caches of queries and mutations, which React's tree leads to.
STATE_CONTAINS = """(secret) => {
    const root = document.getElementById("root");
    const container = root[Object.keys(root).find((key) => key.startsWith("__reactContainer"))];
    const caches = [];
    for (const pending = [container.stateNode.current]; pending.length > 0; ) {
        const fiber = pending.pop();
        if (fiber.memoizedProps?.client?.getQueryCache) caches.push(fiber.memoizedProps.client);
        pending.push(...[fiber.child, fiber.sibling].filter(Boolean));
    }
    if (caches.length !== 1) throw new Error("the query cache was not found");
    const entries = [...caches[0].getQueryCache().getAll(), ...caches[0].getMutationCache().getAll()];
    const places = [entries.map((entry) => entry.state), {...localStorage}, {...sessionStorage}, location.href,
                    history.state, document.cookie, document.documentElement.outerHTML];
    return JSON.stringify(places).includes(secret);
}"""


@pytest.fixture
def lake(console_server):
    """A bucket with the object `report`."""
    name = unique("lake")
    console_server.client().create_bucket(Bucket=name)
    console_server.client().put_object(Bucket=name, Key="report", Body=b"figures")
    return name


def read_error(identity, bucket):
    return error_code(identity.s3.get_object, Bucket=bucket, Key="report")


def record(collection, name):
    return f"/identity/{collection}?name={urllib.parse.quote(name, safe='')}"


def field(page, name, role="textbox"):
    return page.get_by_role(role, name=name, exact=True)


def submit(page, label):
    """Presses the dialog's button, and waits until the dialog has closed."""
    button = page.get_by_role("dialog").get_by_role("button", name=label, exact=True)
    press(page, button)
    expect(page.get_by_role("dialog").locator("form")).to_have_count(0)


def confirm(page, label, subject, typed=False):
    press(page, "button", f"{label} {subject}")
    if typed:
        type_into(page, f"Type {subject} to confirm", subject)
    submit(page, label)


def choose(page, group, name):
    picker = page.get_by_role("dialog").get_by_role("group", name=group, exact=True)
    expect(picker.get_by_role("checkbox").first).to_be_visible()
    if picker.get_by_placeholder("Filter").count():
        type_into(page, picker.get_by_placeholder("Filter"), name)
    press(page, picker.get_by_role("checkbox", name=name, exact=True), key="Space")


def take_key(page, server):
    """Reads the new key from its dialog and closes it. The page must then hold no copy of the secret."""
    access_key, secret_key = (page.get_by_role("group", name=name, exact=True).locator("pre").inner_text()
                              for name in ("Access key", "Secret key"))
    page.keyboard.press("Enter")
    assert page.evaluate(STATE_CONTAINS, secret_key), "a stray Enter must not close the dialog"
    press(page, "button", "Done")
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert not page.evaluate(STATE_CONTAINS, secret_key)
    return Identity(server, access_key, secret_key)


def test_a_new_user_gets_a_key_that_works_until_it_is_disabled(open_console, console_server, lake):
    name = unique("spark")
    page = open_console(console_server, "/identity")
    press(page, "button", "Add user")
    type_into(page, field(page, "Name"), name)
    choose(page, "Policies", "readonly")
    check_page(page, "identity-add-user")
    submit(page, "Add")
    check_page(page, "identity-secret")
    user = take_key(page, console_server)
    assert user.s3.get_object(Bucket=lake, Key="report")["Body"].read() == b"figures"
    assert error_code(user.s3.put_object, Bucket=lake, Key="new", Body=b"") == "AccessDenied"
    check_page(page, "identity-users")

    press(page, "link", name)
    for subject in (user.access_key, name):
        confirm(page, "Disable", subject)
        assert read_error(user, lake) == "InvalidAccessKeyId"
        confirm(page, "Enable", subject)
        assert read_error(user, lake) is None
    check_page(page, "identity-user")
    confirm(page, "Detach", "readonly")
    assert read_error(user, lake) == "AccessDenied"

    press(page, "button", f"Remove {name}")
    expect(page.get_by_role("dialog").get_by_role("button", name="Remove")).to_be_disabled()
    page.keyboard.press("Escape")
    expect(page.get_by_role("button", name=f"Remove {name}")).to_be_focused()
    confirm(page, "Remove", name, typed=True)
    expect(page).to_have_url(re.compile("/identity/users$"))
    expect(page.get_by_role("link", name=name)).to_have_count(0)
    assert read_error(user, lake) == "InvalidAccessKeyId"


def test_a_service_account_is_limited_by_its_policy(open_console, console_server, lake):
    owner = make_user(console_server, allow("s3:*"))
    page = open_console(console_server, "/identity/keys")
    press(page, "button", "Create key")
    type_into(page, field(page, "User", "combobox"), owner.name)
    type_into(page, "Description", "Nightly export")
    press(page, page.get_by_role("checkbox", name="Service account"), key="Space")
    press(page, field(page, "Expires", "combobox"), key="ArrowDown")
    type_into(page, "Policy", document(allow("s3:GetObject")))
    check_page(page, "identity-add-key")
    submit(page, "Create")
    account = take_key(page, console_server)
    assert read_error(account, lake) is None
    assert error_code(account.s3.delete_object, Bucket=lake, Key="report") == "AccessDenied"
    stored = Firn(console_server).json("key", "show", account.access_key)
    assert stored["expires_unix_ms"] - stored["created_unix_ms"] == pytest.approx(86_400_000, abs=600_000)
    expect(page.get_by_role("row").filter(has_text=account.access_key)).to_contain_text("Nightly export")
    check_page(page, "identity-keys")

    press(page, "button", f"Policy {account.access_key}")
    expect(page.get_by_role("dialog")).to_contain_text('"Action": "s3:GetObject"')
    page.keyboard.press("Escape")
    confirm(page, "Remove", account.access_key)
    assert read_error(account, lake) == "InvalidAccessKeyId"


def test_a_policy_edit_takes_effect_and_explain_names_its_statement(open_console, console_server, lake):
    user, name = make_user(console_server), unique("analysts")
    page = open_console(console_server, "/identity/policies")
    press(page, "button", "Add policy")
    type_into(page, field(page, "Name"), name)
    submit(page, "Add")
    expect(page.get_by_role("heading", level=1)).to_have_text(name)
    Firn(console_server).json("policy", "attach", name, "--user", user.name)
    assert read_error(user, lake) == "AccessDenied"

    press(page, "button", "Edit document")
    invalid = document(allow("s3:GetObject", Condition={"StringEqualz": {"aws:username": "x"}}))
    type_into(page, field(page, "Document"), invalid)
    press(page, "button", "Save")
    expect(page.get_by_role("alert")).to_contain_text("StringEqualz")
    expect(field(page, "Document")).to_have_value(invalid)
    check_page(page, "identity-policy-error")
    type_into(page, field(page, "Document"), document(allow("s3:GetObject", f"arn:aws:s3:::{lake}/*", Sid="Reports")))
    submit(page, "Save")
    assert read_error(user, lake) is None
    check_page(page, "identity-policy")

    press(page, "link", user.name)
    press(page, "link", "Explain a request")
    type_into(page, "Bucket", lake)
    type_into(page, "Object key", "report")
    page.keyboard.press("Enter")
    decision = page.get_by_role("region", name="Decision")
    expect(decision).to_contain_text(re.compile(f"Allowed.*arn:aws:s3:::{lake}/report.*1 \\(Reports\\)"))
    check_page(page, "identity-explain")
    type_into(page, field(page, "Action", "combobox"), "s3tables:GetTableData")
    type_into(page, "Namespace", "db")
    type_into(page, "Table", "events")
    page.keyboard.press("Enter")
    expect(decision).to_contain_text(re.compile(f"Denied.*bucket/{lake}/table/db/events"))

    page.goto(record("policies", name))
    press(page, "button", f"Remove {name}")
    press(page, page.get_by_role("dialog").get_by_role("button", name="Remove"))
    expect(page.get_by_role("alert")).to_contain_text("attached")
    Firn(console_server).json("policy", "detach", name, "--user", user.name)
    submit(page, "Remove")
    expect(page.get_by_role("link", name="readonly", exact=True)).to_be_visible()
    expect(page.get_by_role("link", name=name)).to_have_count(0)
    check_page(page, "identity-policies")


def test_groups_and_roles_grant_their_policies(open_console, console_server, lake):
    user, group, role = make_user(console_server), unique("readers"), unique("loader")
    page = open_console(console_server, "/identity/groups")
    press(page, "button", "Add group")
    type_into(page, field(page, "Name"), group)
    submit(page, "Add")
    press(page, "link", group)
    for button, picker, name in (("Add members", "Members", user.name),
                                 ("Attach policies", "Attached policies", "readonly")):
        assert read_error(user, lake) == "AccessDenied"
        press(page, "button", button)
        choose(page, picker, name)
        submit(page, "Save")
    assert read_error(user, lake) is None
    check_page(page, "identity-group")
    confirm(page, "Remove member", user.name)
    assert read_error(user, lake) == "AccessDenied"

    page.goto("/identity/roles")
    press(page, "button", "Add role")
    type_into(page, field(page, "Name"), role)
    choose(page, "Policies", "readonly")
    submit(page, "Add")
    press(page, "link", role)
    arn = f"arn:aws:iam::{user.account}:role/{role}"
    assert error_code(assume_role, user, arn) == "AccessDenied"
    press(page, "button", "Edit trust policy")
    type_into(page, field(page, "Trust policy"), trust(user.arn))
    submit(page, "Save")
    session = assume_role(user, arn)
    assert read_error(session, lake) is None
    check_page(page, "identity-role")
    confirm(page, "Disable", role)
    assert read_error(session, lake) is not None


def test_access_is_granted_and_revoked_without_a_policy(open_console, console_server, lake):
    user, group, firn = make_user(console_server, allow("s3:GetBucketTagging")), unique("team"), Firn(console_server)
    iam(console_server).create_group(GroupName=group)
    iam(console_server).add_user_to_group(GroupName=group, UserName=user.name)
    firn.text("grant", "admin", f"{lake}/sales", "--group", group)
    page = open_console(console_server, record("users", user.name))
    press(page, "button", "Grant access")
    page.get_by_label("Access to", exact=True).select_option("objects")
    type_into(page, field(page, "Bucket"), lake)
    check_page(page, "identity-grant")
    submit(page, "Grant")
    assert read_error(user, lake) is None
    grants = page.get_by_role("table", name="Grants").locator("tbody tr")
    expect(grants).to_contain_text([f"Reads3://{lake}/", f"From the group {group}"])
    expect(page.get_by_role("region", name="Inline policies").locator("pre")).to_contain_text(["s3:GetBucketTagging"])
    expect(page.get_by_role("main").locator("pre")).to_have_count(1)
    check_page(page, "identity-grants")
    confirm(page, "Revoke", f"s3://{lake}/")
    assert read_error(user, lake) == "AccessDenied"
    press(page, grants.get_by_role("link", name=group))
    expect(grants).to_contain_text([f"Admin{lake}/sales"])
    confirm(page, "Revoke", f"{lake}/sales")
    assert firn.json("grants", "--user", user.name)["grants"] == []


def test_a_user_without_rights_sees_no_identities_and_can_be_given_its_own_keys(open_console, console_server, lake):
    other, user = make_user(console_server), make_user(console_server, allow("s3:GetObject"))
    page = open_console(console_server, "/identity", user)
    main = page.get_by_role("main")
    expect(page).to_have_url(re.compile("/identity/my-keys$"))
    expect(main).to_contain_text("You cannot manage keys with this sign-in")
    expect(page.get_by_role("navigation", name="Main").get_by_role("link")).to_have_text(
        ["Overview", "Buckets", "Manual"])
    check_page(page, "identity-no-rights")
    for tab, right in (("Groups", "ListGroups"), ("Roles", "ListRoles"), ("Access keys", "ListKeys"),
                       ("Policies", "ListPolicies"), ("Users", "ListUsers")):
        expect(page.get_by_role("link", name=tab, exact=True)).to_have_count(0)
        page.goto(f"/identity/{tab.split()[-1].lower()}")
        expect(main).to_contain_text(f"This needs the right firn:{right}")
        expect(main.get_by_role("table")).to_have_count(0)
    expect(page.get_by_role("button", name="Add user")).to_have_count(0)
    page.goto(record("users", other.name))
    expect(main).to_contain_text("This needs the right firn:GetUser")
    expect(main).not_to_contain_text(other.access_key)

    [documented] = re.findall(r"```json\n(.*?)```", (REPOSITORY / "docs/console.md").read_text(), re.DOTALL)
    iam(console_server).put_user_policy(UserName=user.name, PolicyName="keys", PolicyDocument=documented)
    page.goto("/identity/my-keys")
    press(page, "button", "Create key")
    submit(page, "Create")
    second = take_key(page, console_server)
    assert read_error(second, lake) is None
    assert error_code(user.iam.create_access_key, UserName=other.name) == "AccessDenied"
    confirm(page, "Disable", second.access_key)
    assert read_error(second, lake) == "InvalidAccessKeyId"
    check_page(page, "identity-my-keys")
    confirm(page, "Remove", second.access_key)
    expect(page.get_by_role("table", name="My keys").get_by_role("row")).to_have_count(2)


def test_markup_and_control_characters_appear_as_text(open_console, console_server):
    markup = "<img src=x onerror=alert(1)>"
    name, shown = f"{markup}\u202e%2F+&#", f"{markup}\\u202E%2F+&#"
    policy = ('{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject",'
              '"Resource":"arn:aws:s3:::b/</pre><script>alert(1)</script>\u202e{[,:\\"",'
              '"Condition":{"NumericLessThan":{"s3:max-keys":9007199254740993}}}]}')
    firn = Firn(console_server)
    (console_server.root / "hostile.json").write_text(policy)
    firn.json("policy", "add", name, "hostile.json")
    firn.json("user", "add", name, "--policy", name, "--no-key")
    firn.json("key", "add", name, "--description", f"{markup}\n\u202eevil")
    page = open_console(console_server, "/identity/users")
    main = page.get_by_role("main")
    main.get_by_role("link", name=shown).first.click()
    expect(page.get_by_role("heading", level=1)).to_have_text(shown)
    expect(page.get_by_role("table", name="Access keys")).to_contain_text(f"{markup}\\n\\u202Eevil")
    expect(main.locator("img, script")).to_have_count(0)
    check_page(page, "identity-hostile")

    page.get_by_role("table", name="Attached policies").get_by_role("link").click()
    expect(page.get_by_role("region", name="Document")).to_contain_text("</pre><script>alert(1)</script>\\u202e{[,:")
    expect(main.locator("img, script")).to_have_count(0)
    press(page, "button", "Edit document")
    assert "\u202e" not in field(page, "Document").input_value()
    submit(page, "Save")
    saved = firn.json("policy", "show", name)["document"]
    assert saved != policy and json.loads(saved) == json.loads(policy), "indented, with the same meaning"

    page.goto(record("users", ".."))
    expect(main).to_contain_text("A browser cannot send this name")
