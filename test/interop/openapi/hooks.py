"""Adapts the requests of schemathesis to the cluster of openapi_test.go.

Random names reach little more than 404, so most requests get names and values that exist. Whatever names a
destination is always replaced, so that a node writes only to the test's directory and contacts no other host.
"""

import collections
import datetime
import json
import os
import random

import schemathesis

DIR = os.environ["OPENAPI_DIR"]
BACKUPS, EXPORTS = DIR + "/backups", DIR + "/exports"
NOW = datetime.datetime.now(datetime.timezone.utc).isoformat()
ROW = json.loads(os.environ["OPENAPI_ROW"])
CONFIG = {"topics": "orders", "table": "orders"}
rng = random.Random(os.environ["OPENAPI_SEED"])

PATH = {
    "table": ["wide", "wide", "wide", "orders", "nyala.dead_letters"],
    "tablet": os.environ["OPENAPI_TABLETS"].split(),
    "connector": ["orders", "orders", "second"],
    "node": ["n1", "n2", "n3"],
    "source": ["fixes"],
    "name": ["spare"],
    "profile": ["heap", "goroutine", "profile"],
    "file": ["style.css", "main.js"],
    "page": ["README.md", "operate/runbooks.md"],
    "task": ["0", "1"],
    "plugin": ["NyalaSink"],
}
QUERY = {
    "columns": ["id,geo.zip", "tags[0],props", "amount,at,raw"],
    "where": ["id > 3", "(tenant,id) > (1,2)", "name is null", "geo.zip in (1,2)", "at < '2030-01-01'"],
    "at": ["1s ago", "0", "99999h ago", str(2**63 - 1)],
    "since": ["1", "0"],
    "job": ["backup"],
    "after": ["orders:0:0", "orders:0:999999", "1"],
    "cursor": ["start"],
    "order": ["key", "key_desc"],
    "limit": ["0", "1", "3"],
    "tablet": PATH["tablet"],
    "group_by": ["tenant", "bucket(at,1d)"],
    "aggregate": ["count", "sum(amount),max(at)"],
    "time_zone": ["UTC", "Europe/Paris"],
    "table": PATH["table"],
    "connector": ["orders"],
    "topic": ["orders"],
    "record": ["orders:0:0", "orders:0:1", "orders:0:99", "orders:9:0"],
    "revision": ["1"],
    "source": ["fixes"],
    "by": PATH["node"],
    "lost": ["n3", "n2,n3"],
    "time": [NOW],
    "sha256": ["a" * 64, "b" * 64],
    "overlap": ["1h"],
    "expand": ["status", "info"],
    "debug": ["0", "1"],
    "gc": ["0"],
    "object": [os.environ["OPENAPI_LOST_OBJECT"]],
}
BODY = {
    "getRows": [{"keys": [{"tenant": 1, "id": 1}, {"tenant": 9, "id": 9}]}, {"keys": [], "columns": ["geo.zip"]}],
    "scanMessages": [{"resume": "start", "limit": 3}, {"count": True}, {"order": "key", "limit": 1, "cursor": "start"}],
    "deleteRows": [{"where": ["id = 7"]}, {"where": ["id = 8"], "purge": True}, {"contains": ["x"], "dry_run": True}],
    "seekConnector": [{"to": "earliest", "dry_run": True}, {"to": "-24h"}],
    "connectAlterOffsets": [{"offsets": [{"partition": {"kafka_topic": "orders", "kafka_partition": 0}, "offset": None}]}],
}
DEFINITIONS = ["tables: [{name: extra, columns: [{name: id, type: int64}], primary_key: [id]}]", "", "tables: ["]


cursors = ["start"]
calls = collections.Counter()
valid = False  # set for each operation's first request, which must succeed whatever the seed


def often(chance=0.8):
    return valid or rng.random() < chance


def pick(values):
    return values[0] if valid else rng.choice(values)


def connector_config(generated):
    """Keeps generated values, but only for keys that name no file and no host."""
    values = list(generated.values()) if isinstance(generated, dict) else []
    return CONFIG | dict(zip(rng.sample(["table", "topics", "tasks.max", "on_bad_record", "start_from"], 2), values))


def confine(operation, query, body):
    """Replaces destinations, and bounds waits. It returns the body."""
    if operation == "createBackup":
        query["to"] = BACKUPS if often() else ""
    elif operation == "addNode":  # the addresses of n1, which only n1 can be added with
        query["peer"], query["http"] = os.environ["OPENAPI_ADDRESSES"].split() if often() else ("", "")
    elif operation == "releaseArchive":
        query["location"] = EXPORTS
    elif operation == "forgetCold":  # one that is no longer used, one that is, and an unknown one
        query["to"] = pick([DIR + "/former", DIR + "/cold", DIR + "/absent", ""])
    elif operation == "beginRestore":
        body = body if isinstance(body, dict) and not often() else {"table": "wide", "as": "copy", "dry_run": often()}
        body = {k: v for k, v in body.items() if k.lower() != "from"} | {"from": BACKUPS if often() else BACKUPS + "/absent"}
    elif operation == "applyDefinition":
        body = body if isinstance(body, dict) and not often() else {}
        body = {k: v for k, v in body.items() if k.lower() not in ("text", "add")} | {"text": pick(DEFINITIONS), "add": True}
    elif operation == "connectCreate":
        body = body if isinstance(body, dict) and not often() else {"name": "second"}
        body = {k: v for k, v in body.items() if k.lower() != "config"} | {"config": connector_config(body.get("config"))}
    elif operation in ("connectPutConfig", "connectPatchConfig", "connectValidate"):
        body = CONFIG if often() else connector_config(body)
    elif "after" in query:
        query["timeout"] = "50ms" if often() else "soon"
    return body


@schemathesis.hook
def before_call(ctx, case, kwargs):
    global valid
    kwargs["allow_redirects"] = False
    operation = case.operation.definition.raw["operationId"]
    path, query = dict(case.path_parameters or {}), dict(case.query or {})
    described = {p["name"]: p["required"] for p in case.operation.definition.raw["parameters"] if p["in"] == "query"}
    calls[operation] += 1
    valid = calls[operation] == 1
    for name in path:
        # An empty or dotted segment would address another route.
        if often() or not str(path[name]).replace("%2E", ".").strip("."):
            path[name] = pick(PATH["profile" if operation == "getProfile" else name])
    if operation in ("removeConnector", "connectDelete") and path["connector"] in PATH["connector"]:  # one for each
        path["connector"] = "orders" if operation == "removeConnector" else "second"
    if often():  # few combinations of many parameters are valid
        query = {k: v for k, v in query.items() if not valid and k in described and rng.random() < 3 / len(query)}
        query |= {k: query.get(k, "") for k, required in described.items() if required}
    for name in query:
        if name in QUERY and often():
            query[name] = pick(QUERY[name])
    if operation == "getManualSection" and often():
        query["name"] = "docs/operate/runbooks.md#a-lost-disk"
    if "cursor" in query and often():
        query |= {"order": pick(QUERY["order"]), "limit": "1", "cursor": pick(cursors)}
    if "sequence" in query and often():
        query |= {"source": "fixes", "sequence": str(calls[operation])}
    if operation == "getProfile" and path["name"] == "profile":
        query["seconds"] = "1" if rng.random() < 0.2 else "0"
    if operation == "writeRows" and often():
        rows = [ROW | {"id": rng.randrange(20)}]
        if isinstance(case.body, list) and case.body and isinstance(case.body[0], dict) and not valid:
            rows[0].update(zip(rng.sample(sorted(ROW), 2), case.body[0].values()))
        case.body, case.media_type = rows, "application/json"
    elif operation in BODY and often(0.5):
        case.body, case.media_type = pick(BODY[operation]), "application/json"
    body = confine(operation, query, case.body)
    if body is not case.body:
        case.body, case.media_type = body, "application/json"
    case.path_parameters, case.query = path, query


@schemathesis.hook
def after_call(ctx, case, response):
    cursors.extend(response.headers.get("nyala-cursor", []))
    with open(DIR + "/responses", "a") as log:
        print(case.operation.definition.raw["operationId"], response.status_code, response.request.url[:200], response.content[:300], file=log)


@schemathesis.deserializer("application/x-ndjson")
def lines(ctx, response):
    return [json.loads(line) for line in response.content.split(b"\n") if line]


@schemathesis.serializer("application/x-ndjson", "text/csv", "application/vnd.apache.arrow.stream")
def text(ctx, value):
    return value if isinstance(value, bytes) else json.dumps(value, default=repr).encode()
