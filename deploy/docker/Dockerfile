# syntax=docker/dockerfile:1
# docker build -f deploy/docker/Dockerfile -t firn:0.5.0 .   (from the root of the repository)
# With --target minio, it builds the image for Compose files that were written for MinIO.
#
# Compiles Firn, for a machine that has only a container engine. ./dev dist makes the image from a finished build.
# The first stage builds the Debian package. The second installs it with its dependencies.
FROM debian:12-slim AS build
WORKDIR /src
COPY . .
# ./dev package installs the packages of deploy/packages.txt, and the toolchains of tools/dev/toolchains.sh.
# The toolchains and the compiler cache outlive a change of the sources.
RUN --mount=type=cache,target=/root/.cache ./dev package --output /package

FROM debian:12-slim AS unprivileged
# hadolint ignore=DL3008,DL4005
RUN --mount=type=bind,from=build,source=/package,target=/tmp/package \
    apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates curl /tmp/package/*.deb \
 && rm -rf /var/lib/apt/lists/* /var/log/* \
 && ln -sf bash /usr/bin/sh \
 && chmod 0711 /root \
 && install -d -o 10001 -g 0 -m 0770 /data
COPY deploy/docker/docker-entrypoint.sh deploy/docker/firn-drop-root deploy/docker/mc deploy/docker/minio /usr/bin/
COPY deploy/docker/firn-entrypoint deploy/docker/firn-healthcheck /usr/bin/
USER 10001:10001
WORKDIR /data
# The console listens on the same host as S3. An empty value disables it.
ENV FIRN_CONSOLE_ADDRESS=9001
EXPOSE 9000 9001 9100 9200
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=10s --start-period=120s CMD ["/usr/bin/firn-healthcheck"]
ENTRYPOINT ["/usr/bin/firn-entrypoint"]

FROM unprivileged AS minio
# The entry point prepares the data directories as root, and runs firnd as FIRN_RUN_AS.
# hadolint ignore=DL3002
USER 0:0
ENV FIRN_RUN_AS=10001:10001

# The last stage is the default target.
FROM unprivileged
