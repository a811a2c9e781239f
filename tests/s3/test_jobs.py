"""`firn jobs` on a standalone server."""

import time

from harness.firn import Firn


def jobs_when(firn, holds, seconds=60):
    """The first job list, by name, for which `holds` is true."""
    deadline = time.monotonic() + seconds
    while True:
        jobs = {job["name"]: job for job in firn.json("jobs")["jobs"]}
        if holds(jobs):
            return jobs
        assert time.monotonic() < deadline, jobs
        time.sleep(0.1)


def test_jobs_shows_every_job_and_its_last_run(server):
    firn = Firn(server)
    jobs = jobs_when(firn, lambda jobs: jobs["repair"]["last_run"] and jobs["reclaim"]["last_run"])
    assert [jobs[name]["scope"] for name in ("repair", "reclaim")] == ["node", "cluster_leader"]
    for job in (jobs["repair"], jobs["reclaim"]):
        assert job["runs"] >= 1 and job["state"] in ("waiting", "running"), job
        assert job["last_run"]["result"] in ("idle", "worked"), job
        assert job["last_success_unix_ms"] > 0, job
    head, *rows = firn.text("jobs").splitlines()
    assert head.split()[:4] == ["JOB", "NODE", "GROUP", "STATE"]
    assert [row.split()[0] for row in rows] == sorted(jobs)
