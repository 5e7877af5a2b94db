"""Manages a connector with both Python clients: clients.py URL. The token is in NYALA_TOKEN."""
import json
import os
import pathlib
import subprocess
import sys
import time

from kafka_connect_api.kafka_connect_api import Api, Cluster, Connector

URL, TOKEN = sys.argv[1], os.environ["NYALA_TOKEN"]
CONFIG = {"connector.class": "NyalaSinkConnector", "topics": "app-events", "table": "ids", "tasks.max": "1"}


def until(get, want):
    end = time.monotonic() + 60
    while (got := get()) != want:
        assert time.monotonic() < end, f"got {got}, want {want}"
        time.sleep(0.2)


def kc(*args):
    out = subprocess.check_output([pathlib.Path(sys.executable).with_name("kc"), "--url", URL, "--auth", "me:" + TOKEN, *args], text=True)
    assert "Oops" not in out, out
    return json.loads(out) if out.strip() else None


assert kc("info")["version"] == "4.3.0"
assert kc("create", "-d", json.dumps({"name": "kc", "config": CONFIG}))["name"] == "kc"
assert kc("update", "kc", "-d", json.dumps({**CONFIG, "write": "insert"}))["config"]["write"] == "insert"
for action, state in ("pause", "PAUSED"), ("resume", "RUNNING"):
    kc(action, "kc")
    until(lambda: kc("list", "--expand", "status")["kc"]["status"]["connector"]["state"], state)
assert kc("restart", "kc", "--include-tasks")["name"] == "kc"
kc("delete", "kc")
assert "kc" not in kc("list")

cluster = Cluster(Api(url=URL, username="me", password=TOKEN))
assert cluster.kafka_cluster
connector = Connector(cluster, "api")
connector.config = CONFIG
assert "api" in cluster.connectors and connector.config["table"] == "ids"
connector.pause()
until(lambda: connector.state, "PAUSED")
connector.resume()
connector.restart()
connector.restart_all_tasks()
until(lambda: [task.state for task in connector.tasks], ["RUNNING"])
connector.delete()
assert "api" not in cluster.connectors
