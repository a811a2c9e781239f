"""The help screens of `firn` and `firnd`, their examples, and the suggestions after a typo. No server runs."""

import json
import os
import re
import shlex
import subprocess

import pytest

from harness.server import REPOSITORY, find_binary

# The parser checks all values and required arguments before it reports an unknown option, and then runs nothing.
STOP = "--zzzzzz"


def run(program, *words, cwd=None, **variables):
    return subprocess.run([find_binary(program), *words], capture_output=True, text=True, timeout=60, cwd=cwd,
                          env={"PATH": os.environ["PATH"]} | variables)


def output(program, *words):
    done = run(program, *words)
    assert (done.returncode, done.stderr) == (0, ""), done
    return done.stdout


def mistake(program, *words, **options):
    done = run(program, *words, **options)
    assert (done.returncode, done.stdout) == (2, ""), done
    return done.stderr


def sections(text):
    """The indented lines under each heading."""
    found = re.findall(r"^(\S.*):\n((?:  .*\n)+)", text, re.MULTILINE)
    return {title: [line[2:] for line in body.splitlines()] for title, body in found}


def terms(lines):
    return [line.split("  ")[0] for line in lines if not line.startswith(" ")]


def arguments_of(example):
    return shlex.split(re.split(r" [|>] ", example)[0])[1:]


@pytest.fixture(scope="module")
def helps():
    """The help of every command and group. The completion script has their names."""
    (names,) = re.findall(r"case \$next in (.*)\) typed=", output("firn", "completion", "bash"))
    return {name: output("firn", *name.split(), "--help") for name in re.findall(r"'([^']+)'", names)}


def test_the_help_has_each_top_level_command_in_one_group(helps):
    groups = {title: terms(lines) for title, lines in sections(output("firn", "--help")).items()
              if title not in ("Examples", "Options", "Connection", "Exit codes")}
    assert sorted(sum(groups.values(), [])) == sorted(name for name in helps if " " not in name)
    assert groups["Tables"] == ["table", "catalog"] and max(map(len, groups.values())) <= 10
    page = (REPOSITORY / "docs/operations/administration.md").read_text()
    assert re.findall(r"^\| \*\*(.*)\*\*", page, re.MULTILINE) == list(groups)


def test_every_command_has_an_example_of_its_own(helps):
    assert len(helps) > 100
    for name, text in helps.items():
        examples = sections(text).get("Examples")
        assert examples and all(f"{line} ".startswith(f"firn {name} ") for line in examples), name
    page = output("firn", "manual").replace("\\-", "-").replace("\\(aq", "'")
    assert [line for text in helps.values() for line in sections(text)["Examples"] if line not in page] == []


def test_every_example_parses(helps, tmp_path):
    def parses(example):
        message = mistake("firn", *arguments_of(example), STOP, cwd=tmp_path)
        reached = re.match(rf"firn: unknown option '{STOP}'. Run 'firn (.+) --help'", message)
        return reached and "Commands" not in sections(helps[reached[1]])

    examples = {line for text in [output("firn", "--help"), *helps.values()] for line in sections(text)["Examples"]}
    for file in re.findall(r" ([\w-]+\.(?:json|zip|env))\b", " ".join(examples)):
        (tmp_path / file).touch()
    assert [example for example in sorted(examples) if not parses(example)] == []
    wrong = ["firn tabel list", "firn table show", "firn table show a b", "firn status --nonsense", "firn table",
             "firn scrub --rate fast", "firn tier add COLD --bucket b", "firn policy add p missing.json"]
    assert [example for example in wrong if parses(example)] == []


def test_help_fits_100_columns_and_has_no_parser_debris(helps):
    for text in [output("firn", "--help"), output("firnd", "--help"), *helps.values()]:
        assert [line for line in text.splitlines() if len(line) > 100] == []
        assert re.findall(r"\.\.\. \.\.\.|Excludes:|Positionals:|\bTEXT:|\bUINT\b|Default: \d{6}|\x1f", text) == []


def test_help_and_version_are_also_commands(helps):
    assert output("firn", "help") == output("firn", "--help")
    assert output("firn", "help", "table") == output("firn", "table", "help") == helps["table"]
    assert output("firn", "help", "table", "rollback") == helps["table rollback"]
    assert output("firn", "version") == output("firn", "--version")
    assert output("firn", "version") == f"firn {json.loads(output('firn', 'version', '--json'))['version']}\n"
    assert output("firnd", "help") == output("firnd", "server", "help") == output("firnd", "--help")
    assert output("firnd", "version") == output("firnd", "--version")


@pytest.mark.parametrize(("typed", "meant"), [
    ("stauts", "'firn status'"),
    ("STATUS", "'firn status'"),
    ("--json tabel list", "'firn table'"),
    ("table compcat lake/db.t --dry-run", "'firn table compact'"),
    ("help table rolback", "'firn table rollback'"),
    ("compact lake/db.t", "'firn table compact'"),
    ("drive add /mnt/disk7", "'firn add-drive'"),
    ("drain node 4", "'firn drain-node'"),
    ("drain", "'firn drain-drive' or 'firn drain-node'"),
    ("list bucket", "'firn bucket list'"),
    ("ls", "'firn bucket list'"),
    ("mb lake", "'firn bucket create'"),
    ("bucket rm lake", "'firn bucket delete'"),
    ("user create spark", "'firn user add'"),
    ("table delete lake/db.t", "'firn table drop'"),
    ("status --wacth", "'--watch'"),
    ("--endpiont=http://127.0.0.1:1 status", "'--endpoint'"),
    ("site resync --bukcet lake", "'--bucket'"),
])
def test_a_typo_gets_a_suggestion(typed, meant):
    assert f" Did you mean {meant}? Run 'firn " in mistake("firn", *typed.split())


@pytest.mark.parametrize(("words", "message"), [
    (["bogus"], "unknown command 'bogus'. Run 'firn --help' for usage."),
    (["\x1b[2J"], "unknown command '\\x1b[2J'. Run 'firn --help' for usage."),
    ([], "a subcommand is required. Run 'firn --help' for usage."),
    (["quota"], "a subcommand is required: set, show, clear. Run 'firn quota --help' for usage."),
    (["usage", "a", "b"], "unexpected argument 'b'. Run 'firn usage --help' for usage."),
    (["status", "--password=hunter2"], "unknown option '--password'. Run 'firn status --help' for usage."),
])
def test_other_mistakes_get_no_guess(words, message):
    assert mistake("firn", *words) == f"firn: {message}\n"


def test_each_former_name_of_the_remote_ca_option_still_works(helps):
    former = {"tier add": "tier", "catalog add": "catalog", "event-target add": "target", "import": "source",
              "replication-target add": "target", "site add": "site", "site set": "site", "oidc add": "provider",
              "metadata backup": "store", "metadata list-backups": "store", "metadata restore": "store",
              "recover": "store"}
    without_former_name = {"backup add", "backup list", "backup verify", "backup restore"}
    assert {name for name, text in helps.items() if "--remote-ca-file FILE" in text} == {*former, *without_former_name}
    for name, word in former.items():
        message = mistake("firn", *name.split(), f"--{word}-ca-file")  # Without its value.
        assert message.startswith("firn: --remote-ca-file"), name


def test_firnd_groups_its_settings_as_the_manual_does():
    page = (REPOSITORY / "docs/operations/configuration.md").read_text()
    assert page == output("firnd", "--help-markdown")
    topics = {part.split("\n")[0]: [flag or variable for flag, variable in rows] for part in page.split("\n## ")
              if (rows := re.findall(r"^\| (?:`(--[\w-]+).*?`)? \| `(FIRN_\w+)`", part, re.MULTILINE))}
    shown = {title: [term.removeprefix("-S, ").split()[0] for term in terms(lines)]
             for title, lines in sections(output("firnd", "--help")).items()
             if title not in ("Examples", "General", "MinIO's command line")}
    assert len(topics) > 10 and list(shown.items()) == list(topics.items())
    assert "| `scrub_period` | `30d` |" in page


def test_the_examples_of_firnd_parse():
    examples = sections(output("firnd", "--help"))["Examples"]
    for example in examples:
        assert mistake("firnd", *arguments_of(example), STOP).startswith(f"firnd: unknown option '{STOP}'"), example


@pytest.mark.parametrize(("words", "expected"), [
    (["--drvies", "a"], "unknown option '--drvies'. Did you mean '--drives'?"),
    (["server", "--adress=:1", "a"], "unknown option '--adress'. Did you mean '--address'?"),
    (["sever", "a"], "Did you mean 'server'?"),
    (["--root-password=hunter2"], "set FIRN_ROOT_PASSWORD."),
])
def test_firnd_suggests_a_flag(tmp_path, words, expected):
    message = mistake("firnd", *words, cwd=tmp_path)
    assert expected in message and "hunter2" not in message and list(tmp_path.iterdir()) == []


def test_firnd_suggests_a_variable(tmp_path):
    message = mistake("firnd", STOP, cwd=tmp_path, FIRN_REGOIN="eu-1")
    assert "FIRN_REGOIN: there is no such setting. Did you mean 'FIRN_REGION'?" in message
