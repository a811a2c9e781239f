"""Jars by Maven coordinates, fetched once into the download cache by Maven's own client."""

import os
import pathlib
import subprocess

from engines import downloads

CACHE = pathlib.Path(os.environ.get("FIRN_MAVEN_CACHE", downloads.CACHE / "maven"))

SPARK = [
    "org.apache.hadoop:hadoop-aws:3.3.4",
    "com.amazonaws:aws-java-sdk-bundle:1.12.262",
    "org.apache.spark:spark-hadoop-cloud_2.12:3.5.7",
    "org.apache.iceberg:iceberg-spark-runtime-3.5_2.12:1.10.0",
    "org.apache.iceberg:iceberg-aws-bundle:1.10.0",
    "io.delta:delta-spark_2.12:3.3.2",
    "io.delta:delta-storage:3.3.2",
    "com.h2database:h2:2.3.232",
]
HADOOP = [
    "org.apache.hadoop:hadoop-client-api:3.4.1",
    "org.apache.hadoop:hadoop-client-runtime:3.4.1",
    "org.apache.hadoop:hadoop-aws:3.4.1",
    "software.amazon.awssdk:bundle:2.24.6",
    "org.apache.commons:commons-lang3:3.12.0",
    "commons-logging:commons-logging:1.2",
    "org.slf4j:slf4j-api:1.7.36",
]

GET_GOAL = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:get"
TRIES = 3  # A mirror may fail once.


def fetch(coordinates):
    """Paths of the jars, in order. Raises RuntimeError with what Maven said."""
    return [path_of(coordinate) if path_of(coordinate).exists() else download(coordinate) for coordinate in coordinates]


def path_of(coordinate):
    """`coordinate` is group:artifact:version, with :packaging appended unless it is a jar, and then any :classifier."""
    group, artifact, version, packaging = [*coordinate.split(":"), "jar"][:4]
    name = "-".join([artifact, version, *coordinate.split(":")[4:]])
    return CACHE.joinpath(*group.split("."), artifact, version, f"{name}.{packaging}")


def download(coordinate):
    for _ in range(TRIES):
        done = subprocess.run(["mvn", "-q", "-B", GET_GOAL, f"-Dartifact={coordinate}", "-Dtransitive=false",
                               f"-Dmaven.repo.local={CACHE}"], capture_output=True, text=True)
        if done.returncode == 0 and path_of(coordinate).exists():
            return path_of(coordinate)
    raise RuntimeError(f"{coordinate}: {done.stdout[-1500:]}{done.stderr[-500:]}")
