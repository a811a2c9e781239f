"""nginx, HAProxy and Traefik on loopback in front of a server, configured as docs/operations/proxies.md says."""

import contextlib
import fcntl
import os
import re
import shutil
import subprocess
import time

from harness.kubernetes.programs import run
from harness.server import REPOSITORY, FirnServer

FOLDER = REPOSITORY / "build" / "proxies"
MANUAL = REPOSITORY / "docs" / "operations" / "proxies.md"
# Unpacked and not installed, because installing them starts services.
DEBIAN_PACKAGES = {
    "nginx": ["nginx"],
    "haproxy": ["haproxy", "liblua5.3-0", "libopentracing-c-wrapper0", "libopentracing1"],
}
TRAEFIK = "traefik=3.7.1"
# What an administrator writes first: nginx then buffers bodies and speaks HTTP/1.0 to the server.
MINIMAL_NGINX = """server {
    listen 8080;
    client_max_body_size 0;
    ignore_invalid_headers off;
    location / { proxy_pass http://127.0.0.1:9000; proxy_set_header Host $http_host; }
}"""


def install(name):
    """The program, in its own folder below build/."""
    folder = FOLDER / name
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "installed").exists():
            shutil.rmtree(folder, ignore_errors=True)
            if name == "traefik":
                run(
                    [
                        "micromamba",
                        "create",
                        "--yes",
                        "--prefix",
                        folder,
                        "--override-channels",
                        "--channel",
                        "conda-forge",
                        TRAEFIK,
                    ]
                )
            else:
                folder.mkdir()
                run(["apt-get", "download", *DEBIAN_PACKAGES[name]], cwd=folder)
                for package in folder.glob("*.deb"):
                    run(["dpkg", "--extract", package, folder])
            (folder / "installed").touch()
    return folder / ("bin" if name == "traefik" else "usr/sbin") / name


def from_manual(language):
    return re.findall(rf"```{language}\n(.*?)```", MANUAL.read_text(), re.DOTALL)


def nginx(folder, http_block):
    temporary = "".join(f"{kind}_temp_path {kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    text = "daemon off; master_process off; pid nginx.pid; events {}\n"
    text += f"http {{ access_log off;\n{temporary}{http_block}}}"
    return [install("nginx"), "-p", folder, "-e", "stderr", "-c", "nginx.conf"], {"nginx.conf": text}


def command_and_files(name, folder):
    if name == "nginx":
        return nginx(folder, from_manual("nginx")[0])
    if name == "nginx-minimal":
        return nginx(folder, MINIMAL_NGINX)
    if name == "haproxy":
        return [install(name), "-db", "-f", "haproxy.cfg"], {"haproxy.cfg": from_manual("haproxy")[0]}
    static, routes = from_manual("yaml")
    static += "global:\n  checkNewVersion: false\n  sendAnonymousUsage: false\n"
    return [install(name), "--configFile=traefik.yaml"], {"traefik.yaml": static, "firn.yaml": routes}


def haproxy_with_tls(port, nodes):
    """The manual's configuration with its lines for TLS, and a `server` line for each node."""
    text, with_tls = from_manual("haproxy")
    bind, server = with_tls.splitlines()
    servers = [
        server.replace("node1 127.0.0.1:9000", f"node{node.number} {node.host}:{node.port}") for node in nodes
    ]
    text = re.sub(r"(?m)^ +bind .*$", bind.replace(":8080", f"127.0.0.1:{port}"), text)
    return re.sub(r"(?m)^ +server .*$", "\n".join(servers), text)


@contextlib.contextmanager
def proxy(name, server, folder, port=None, http_block=None):
    """Yields an object with the proxy's address and the `client` and `wire` of a server. `http_block` is for nginx."""
    front = FirnServer(folder, credentials=(server.access_key, server.secret_key))
    front.port = port or front.port
    command, files = nginx(folder, http_block) if http_block else command_and_files(name, folder)
    for file, text in files.items():
        text = re.sub(r":?\b8080\b", f"127.0.0.1:{front.port}", text.replace(":9000", f":{server.port}"))
        (folder / file).write_text(text)
    with running(name, command, folder, front):
        yield front


@contextlib.contextmanager
def running(name, command, folder, front):
    """Runs a proxy whose files are in `folder`, and waits until a server is ready behind `front`."""
    libraries = os.pathsep.join(map(str, FOLDER.glob("haproxy/usr/lib/*-linux-gnu"))) if name == "haproxy" else ""
    log = folder / "proxy.log"
    with open(log, "wb") as output:
        process = subprocess.Popen(
            command, cwd=folder, stdout=output, stderr=output, env={"LD_LIBRARY_PATH": libraries}
        )
    try:
        deadline = time.monotonic() + 120
        while front.health("/firn/health/ready") != 200:
            assert process.poll() is None and time.monotonic() < deadline, log.read_text()
            time.sleep(0.05)
        yield
    finally:
        process.kill()
        process.wait()
