"""The image and the composition, as far as they can be looked at without a container engine."""

import fnmatch
import os
import re
import subprocess

import pytest
import yaml

from harness.server import REPOSITORY, find_binary

FOLDER = REPOSITORY / "deploy" / "docker"
DOCKERFILE = (FOLDER / "Dockerfile").read_text()
STAGES = re.findall(r"(?m)^FROM \S+(?: AS (\S+))?", DOCKERFILE)
SECRETS = {"FIRN_ROOT_USER": "firn-test-root", "FIRN_ROOT_PASSWORD": "firn-test-secret",
           "FIRN_CLUSTER_KEY": "0123456789abcdef"}


def instructions(stage):
    """Of one stage, by number or name, as (name, rest), after those of the stage that it extends."""
    joined = re.sub(r"\\\n", " ", "\n".join(line for line in DOCKERFILE.splitlines() if not line.startswith("#")))
    stages = re.split(r"(?m)^(?=FROM )", joined)[1:]
    text = stages[STAGES.index(stage) if isinstance(stage, str) else stage]
    own = [tuple(line.split(None, 1)) for line in text.splitlines() if line.strip()]
    base = own[0][1].split()[0]
    return (instructions(base) if base in STAGES else []) + own


def test_the_image_runs_as_nobody_in_particular():
    final = instructions(-1)
    assert dict(final)["USER"] == "10001:10001"
    assert dict(final)["ENTRYPOINT"] == '["/usr/bin/firn-entrypoint"]'
    assert dict(final)["STOPSIGNAL"] == "SIGTERM"
    assert len(instructions(0)) > 3 and dict(instructions(0))["FROM"].endswith("AS build"), "compilers stay behind"
    bases = set(re.findall(r"(?m)^FROM (\S+)", DOCKERFILE)) - set(STAGES)
    assert all(":" in base and not base.endswith(":latest") for base in bases)


def test_drives_can_be_made_where_the_image_begins():
    final = dict(instructions(-1))
    user = final["USER"].partition(":")[0]
    assert f"install -d -o {user} -g 0 -m 0770 {final['WORKDIR'].strip()}" in " ".join(final["RUN"].split())


def test_the_entry_point_knows_which_flags_have_no_value_or_several():
    script = (FOLDER / "firn-drop-root").read_text()
    printed = subprocess.run([find_binary(), "--help"], capture_output=True, text=True, check=True).stdout
    switches = set(re.findall(r"(?m)^  --([a-z-]+)(?:  |$)", printed)) - {"version"}
    assert switches and switches <= set("|".join(re.findall(r"SWITCHES\+?='(.*)'", script)).split("|"))
    lists = set(re.findall(r"(?m)^  --([a-z-]+) [A-Z]+\.\.\.", printed))
    assert lists == set(" | ".join(re.findall(r"(?m)^ +([a-z |-]+)\) .*continue ;;", script)).split(" | "))


def test_the_build_context_has_the_sources_of_the_package():
    ignored = (FOLDER / "Dockerfile.dockerignore").read_text().split()
    for path in ("dev", "deploy/packages.txt", "deploy/debian", "CMakeLists.txt", "LICENSE", "README.md", "CHANGELOG.md",
                 "docs", ".python-version", "tools/dev/toolchains.sh"):
        assert (REPOSITORY / path).exists()
        assert not any(fnmatch.fnmatch(path, each) or path.startswith(each + "/") for each in ignored), path


def test_the_image_installs_the_package_of_the_first_stage():
    (built,) = re.findall(r"\./dev package --output (\S+)$", dict(instructions(0))["RUN"])
    final = dict(instructions(-1))
    (mounted,) = re.findall(rf"--mount=type=bind,from=build,source={built},target=(\S+)", final["RUN"])
    assert re.search(rf"apt-get install [^&]* {mounted}/\*\.deb", final["RUN"])
    assert final["COPY"] == "deploy/docker/firn-entrypoint deploy/docker/firn-healthcheck /usr/bin/"


def test_what_is_built_has_the_name_that_is_run():
    version = yaml.safe_load((REPOSITORY / "deploy" / "helm" / "firn" / "Chart.yaml").read_text())["appVersion"]
    built = [image for line in DOCKERFILE.splitlines() for image in re.findall(r"^# docker build .* -t (\S+) ", line)]
    assert built == [f"firn:{version}"]
    assert {each["image"] for each in composition()["services"].values()} == set(built)
    manifest = (REPOSITORY / "deploy" / "kubernetes" / "firn.yaml").read_text()
    assert re.findall(r"\bimage: (\S+)", manifest) == built


def test_python_is_there_for_the_commands_that_only_build():
    lines = [line.split() for line in (REPOSITORY / "deploy" / "packages.txt").read_text().splitlines()]
    assert ["build", "python3"] in [line[:2] for line in lines], "./dev cluster and ./dev bench are written in it"


def composition():
    return yaml.safe_load((FOLDER / "compose.yaml").read_text())


def test_the_composition_makes_one_cluster():
    services = composition()["services"]
    given = {name: each["environment"] for name, each in services.items()}
    assert len({str(each) for each in given.values()}) == 1, "all are told the same"
    assert all(each["hostname"] == name for name, each in services.items()), "a node finds itself by its name"
    settings = {name: SECRETS.get(name, value) for name, value in next(iter(given.values())).items()}
    known = subprocess.run([find_binary(), "--help"], capture_output=True, text=True, check=True).stdout
    assert [name for name in settings if name not in known] == []
    assert settings["FIRN_NODES"] == f"http://firn-{{1...{len(services)}}}:9000"
    refused = subprocess.run([find_binary(), "--node-id", str(len(services) + 1)], capture_output=True, text=True,
                             env={"PATH": os.environ["PATH"]} | settings)
    assert (refused.returncode, f"between 1 and {len(services)}" in refused.stderr) == (2, True)


def test_the_composition_builds_its_image_once():
    builds = [each["build"] for each in composition()["services"].values() if "build" in each]
    assert [(FOLDER / each["context"] / each["dockerfile"]).resolve() for each in builds] == [FOLDER / "Dockerfile"]


def test_the_composition_confines_its_containers():
    for service in composition()["services"].values():
        assert service["read_only"] is True and service["cap_drop"] == ["ALL"] and service["user"] == "10001:10001"
        assert service["security_opt"] == ["no-new-privileges:true"], "needs no seccomp profile"


def test_docker_compose_understands_it():
    try:
        usable = subprocess.run(["docker", "compose", "version"], capture_output=True, text=True)
    except OSError as failure:
        pytest.skip(f"docker compose: {failure}")
    if usable.returncode != 0:
        pytest.skip(f"docker compose: {' '.join(usable.stderr.split())[:200]}")
    done = subprocess.run(["docker", "compose", "-f", FOLDER / "compose.yaml", "config", "--quiet"], capture_output=True,
                          text=True, env=dict(os.environ) | SECRETS)
    assert done.returncode == 0, done.stderr
