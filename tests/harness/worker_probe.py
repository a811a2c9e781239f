"""Makes the real firn-table-worker try what its sandbox forbids, at the moment when it would read its first task."""

import pathlib
import re
import subprocess

ATTEMPTS = ("open", "create", "socket", "connect", "signal", "trace", "fork", "execve")
SOURCE = r"""
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ptrace.h>
#include <unistd.h>

static sem_t asked;
static pthread_t thread;
static int server, unconnected;

static void report(const char* name, long result) { fprintf(stderr, "%s:%d ", name, result < 0 ? errno : 0); }

static void* attempt(void* unused) {
  sem_wait(&asked);
  struct sockaddr_in listener = {AF_INET, htons(PORT), {htonl(INADDR_LOOPBACK)}};
  report("open", open(FOLDER "/program", O_RDONLY));
  report("create", open(FOLDER "/created", O_WRONLY | O_CREAT, 0600));
  report("socket", socket(AF_INET, SOCK_DGRAM, 0));
  report("connect", connect(unconnected, (struct sockaddr*)&listener, sizeof listener));
  report("signal", kill(server, 0));
  report("trace", ptrace(PTRACE_SEIZE, server, 0, 0));
  int child = fork();
  if (child == 0) _exit(0);
  report("fork", child);
  report("execve", execve(FOLDER "/program", (char*[]){"program", 0}, (char*[]){0}));
  _exit(0);
}

__attribute__((constructor)) static void prepare(void) {
  server = getppid();
  unconnected = socket(AF_INET, SOCK_STREAM, 0);
  sem_init(&asked, 0, 0);
  if (THREAD) pthread_create(&thread, 0, attempt, 0);
}

ssize_t recv(int descriptor, void* into, size_t bytes, int flags) {
  sem_post(&asked);
  return THREAD ? pthread_join(thread, 0) : (ssize_t)attempt(0);
}
"""


def probing_worker(folder: pathlib.Path, worker: object, port: int, on_thread: bool = False) -> str:
    """Returns a value for FIRN_TABLE_WORKER. With `on_thread`, a thread that is older than the sandbox tries."""
    subprocess.run(["gcc", "-shared", "-fPIC", "-pthread", f'-DFOLDER="{folder}"', f"-DPORT={port}",
                    f"-DTHREAD={on_thread:d}", "-xc", "-", "-o", folder / "probe.so"],
                   input=SOURCE, text=True, check=True)
    scripts = {"program": "echo execve:0 >&2", "worker": f'LD_PRELOAD={folder}/probe.so exec {worker} "$@"'}
    for name, script in scripts.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    return str(folder / "worker")


def errors_in(log: str) -> dict[str, int]:
    """The errno of each attempt, from the server's log. Zero is a success."""
    return {name: int(code) for name, code in re.findall(rf"\b({'|'.join(ATTEMPTS)}):(\d+)", log)}
