"""MinIO's site replication, for comparison."""

import subprocess

from harness.tiers import MinioServer


def minio_site(root, binary):
    """With six drives and 4+2 coding, like a Firn server. It is not started yet."""
    return MinioServer(root, binary, [root / f"drive{i}" for i in range(6)],
                       environment={"MINIO_STORAGE_CLASS_STANDARD": "EC:2"})


def pair_minio_sites(servers, urls):
    """`urls` are where the servers reach each other."""
    aliases = {f"MC_HOST_site{number}": url.replace("://", f"://{server.access_key}:{server.secret_key}@")
               for number, (server, url) in enumerate(zip(servers, urls, strict=True))}
    command = [servers[0].binary.with_name("mc"), "admin", "replicate", "add", "site0", "site1"]
    done = subprocess.run(command, env={"HOME": str(servers[0].root), **aliases}, capture_output=True, text=True)
    assert done.returncode == 0, done
