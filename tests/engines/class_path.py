"""Class paths of Maven artifacts with their dependencies. Maven resolves each list once per machine."""

import hashlib
import pathlib
import subprocess
from collections.abc import Sequence

from engines import downloads, jars

GOAL = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:build-classpath"


def project(coordinates: Sequence[str]) -> str:
    dependencies = "".join(
        "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>".format(
            *coordinate.split(":")) for coordinate in coordinates)
    return ("<project><modelVersion>4.0.0</modelVersion><groupId>firn</groupId><artifactId>engine</artifactId>"
            f"<version>1</version><dependencies>{dependencies}</dependencies></project>")


def resolve(coordinates: Sequence[str]) -> list[pathlib.Path]:
    """The jars of `coordinates` (group:artifact:version) and of their runtime dependencies."""
    pom = project(coordinates)
    folder = jars.CACHE / "class-paths" / hashlib.sha256(pom.encode()).hexdigest()[:16]
    if not folder.exists():
        with downloads.staged(folder) as staging:
            (staging / "pom.xml").write_text(pom)
            command = ["mvn", "-q", "-B", GOAL, "-Dmdep.outputFile=jars", "-DincludeScope=runtime",
                       f"-Dmaven.repo.local={jars.CACHE}"]
            for _ in range(jars.TRIES):
                done = subprocess.run(command, cwd=staging, capture_output=True, text=True)
                if done.returncode == 0:
                    break
            else:
                raise RuntimeError(f"{coordinates}: {done.stdout[-1500:]}{done.stderr[-500:]}")
    return [pathlib.Path(path) for path in (folder / "jars").read_text().split(":")]
