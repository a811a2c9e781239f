"""The rule that Kubernetes 1.37 added to the StatefulSet controller. The tests' own controller is that of 1.34."""

import concurrent.futures
import contextlib
import datetime
import json
import threading


def is_available(pod, seconds):
    since = [datetime.datetime.fromisoformat(each["lastTransitionTime"]) for each in pod["status"].get("conditions", [])
             if (each["type"], each["status"]) == ("Ready", "True")]
    return bool(since) and (datetime.datetime.now(datetime.UTC) - since[0]).total_seconds() >= seconds


def outdated_unavailable_pods(machine):
    """The StatefulSet is read last, so no pod has a newer revision than it."""
    pods = json.loads(machine.kubectl("get", "pods", "-l", "app.kubernetes.io/name=firn", "-o", "json"))["items"]
    stateful = json.loads(machine.kubectl("get", "statefulset/firn", "-o", "json"))
    return [pod["metadata"] for pod in pods
            if pod["metadata"]["labels"]["controller-revision-hash"] != stateful["status"]["updateRevision"]
            and "deletionTimestamp" not in pod["metadata"]
            and not is_available(pod, stateful["spec"]["minReadySeconds"])]


@contextlib.contextmanager
def replacing_unavailable_pods(machine):
    """Deletes each unavailable pod of an old revision, whatever the budget. Yields the growing list of their names."""
    deleted, stop = [], threading.Event()
    request = machine.folder / "deletion.json"

    def run():
        while not stop.wait(1):
            for pod in outdated_unavailable_pods(machine):
                request.write_text(json.dumps({"preconditions": {"uid": pod["uid"]}}))  # Not its successor.
                if machine.answers("delete", "--raw", f"/api/v1/namespaces/default/pods/{pod['name']}", "-f", request):
                    deleted.append(pod["name"])

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(run)
        try:
            yield deleted
        finally:
            stop.set()
        running.result()
