"""The conformance driver of ../README.md. Its argument is sync or asyncio."""

import asyncio
import inspect
import json
import sys
import threading
import time
import traceback
from contextlib import aclosing, closing, suppress
from datetime import date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

import nyala

ASYNCIO = {"sync": False, "asyncio": True}[sys.argv[1]]

PARSERS = {
    "$string": str,
    "$int": int,
    "$float": float,
    "$float32": float,
    "$decimal": Decimal,
    "$bytes": bytes.fromhex,
    "$time": datetime.fromisoformat,
    "$local": datetime.fromisoformat,
    "$date": date.fromisoformat,
    "$uuid": UUID,
    "$invalid": lambda text: text + "\ud800",
    "$column": nyala.Column,
}
TAGS = {int: "$int", float: "$float", Decimal: "$decimal", date: "$date", UUID: "$uuid"}
CLASSES = {
    "partial": nyala.Overflow,
    "lost": nyala.ResultLost,
    "unknown": nyala.UnknownOutcome,
    "interrupted": nyala.Interrupted,
    "server": nyala.ServerError,
    "client": (nyala.Error, ValueError, TypeError),
    "crash": Exception,
}

Message = dict[str, Any]


def untag(value: Any) -> Any:
    if isinstance(value, dict):
        return dict(zip(map(untag, value), map(untag, value.values()), strict=True))
    if isinstance(value, list):
        return list(map(untag, value))
    if isinstance(value, str) and value.startswith("$"):
        name, _, text = value.partition(" ")
        return PARSERS[name](text)
    return value


def tag(value: Any) -> Any:
    match value:
        case None | bool():
            return value
        case dict():
            return dict(zip(map(tag, value), map(tag, value.values()), strict=True))
        case list():
            return list(map(tag, value))
        case str():
            return "$string " + value if value.startswith("$") else value
        case bytes():
            return "$bytes " + value.hex()
        case datetime():
            return ("$time " if value.tzinfo else "$local ") + value.isoformat()
    return f"{TAGS[type(value)]} {json.dumps(value) if isinstance(value, float) else value}"


def describe(error: Exception) -> Message:
    described: Message = {"class": next(name for name, kind in CLASSES.items() if isinstance(error, kind))}
    described["message"] = "".join(traceback.format_exception(error, limit=None if described["class"] == "crash" else 0))
    cause: BaseException | None = error
    while cause and not isinstance(cause, nyala.ServerError):
        cause = cause.__cause__
    if cause:
        described |= {"status": cause.status, "code": cause.code}
    if isinstance(error, nyala.Error) and error.rejected:
        described["rows"] = [tag(row) for row, _ in error.rejected]
    if isinstance(error, nyala.Overflow):
        described |= {"count": error.count, "indexes": sorted(error.reasons)}
    return described


def options(request: Message, *names: str) -> Message:
    """Returns those fields and the deadline as keyword arguments."""
    given = [name for name in (*names, "deadline_ms") if name in request]
    return {name.removesuffix("_ms"): request[name] / 1000 if name.endswith("_ms") else request[name] for name in given}


def query(request: Message) -> Message:
    arguments = options(request, "columns", "at", "after", "order", "limit", "group_by", "time_zone", "cursor")
    if "after_record" in request:
        arguments["after"] = nyala.Record(**request["after_record"])
    if "where" in request:
        arguments["where"] = nyala.where(request["where"], *untag(request.get("args", [])))
    return arguments


async def result(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value


class Session:
    """A client, its table and its writer."""

    def __init__(self, request: Message) -> None:
        kind = nyala.AsyncClient if ASYNCIO else nyala.Client
        self.client = kind(request["nodes"], **options(request, "timeout_ms", "attempts", "token", "ca_file"))
        self.table: Any = self.client.table(request["table"])
        self.writer: Any = None
        self.rejected: list[Message] = []

    async def call(self, request: Message, response: Message) -> None:
        table = self.table
        match request["call"]:
            case "get":
                response["rows"] = [tag(await result(table.get(untag(request["key"]), **query(request))))]
            case "get_many":
                response["rows"] = tag(await result(table.get_many(untag(request["keys"]), **query(request))))
            case "scan":
                await self.scan(request, response.setdefault("rows", []))
            case "page":
                page = await result(table.page(**query(request)))
                response |= {"rows": tag(page.rows), "timestamp": page.at, "cursor": page.next}
            case "count":
                response["count"] = await result(table.count(**query(request)))
            case "aggregate":
                response["rows"] = tag(await result(table.aggregate(request.get("aggregate", ()), **query(request))))
            case "put" | "put_back":
                rows = untag(request["rows"]) if request["call"] == "put" else await result(table.get(untag(request["key"])))
                written = await result(table.put(rows, **options(request, "op", "source", "sequence", "resend")))
                response |= {"count": written.rows, "ignored": written.ignored, "timestamp": written.timestamp}
            case "put_if" | "delete_if":
                await self.write_if(request, response)
            case "merge_and_get":
                arguments = options(request, "op", "source", "sequence", "resend")
                response["rows"] = tag(await result(table.merge_and_get(untag(request["rows"]), **arguments)))
            case "delete_source":
                await result(table.delete_source(request["source"], **options(request)))
            case _:
                try:
                    await self.call_writer(request, response)
                finally:
                    if self.writer:
                        response |= {"position": self.writer.position, "rejected": list(self.rejected)}

    async def write_if(self, request: Message, response: Message) -> None:
        write, row = (self.table.put_if, request["rows"][0]) if request["call"] == "put_if" else (self.table.delete_if, request["key"])
        outcome = await result(write(untag(row), query(request)["where"], **options(request, "op", "source", "sequence", "resend")))
        response["applied"] = bool(outcome)
        if written := outcome.written:
            response |= {"count": written.rows, "ignored": written.ignored, "timestamp": written.timestamp}
        elif outcome.current_known:
            response["rows"] = [tag(outcome.current)]

    async def scan(self, request: Message, rows: list[Message]) -> None:
        pause, scan = request.get("pause_ms", 0) / 1000, self.table.scan(**query(request))
        if ASYNCIO:
            async with aclosing(scan):
                while len(rows) != request.get("take") and (row := await anext(scan, None)) is not None:
                    rows.append(tag(row))
                    if len(rows) == 1:
                        await asyncio.sleep(pause)
        else:
            with closing(scan):
                while len(rows) != request.get("take") and (row := next(scan, None)) is not None:
                    rows.append(tag(row))
                    if len(rows) == 1:
                        time.sleep(pause)

    async def call_writer(self, request: Message, response: Message) -> None:
        match request["call"]:
            case "writer":
                arguments = options(request, "source", "op", "replay", "flush_rows", "flush_bytes", "flush_age_ms")
                if request.get("callback"):
                    arguments["on_error"] = lambda row, error: self.rejected.append({"row": tag(row), "error": describe(error)})
                self.writer = await result(self.table.writer(**arguments))
            case "write":
                response["count"] = 0
                for row in request["rows"]:
                    await result(self.writer.write(untag(row), **options(request)))
                    response["count"] += 1
            case "flush":
                await result(self.writer.flush(**options(request)))
            case "close_writer":
                await result(self.writer.close(**options(request)))
            case "state":
                response["pending"] = self.writer.pending.count(b"\n")
            case unknown:
                raise LookupError(unknown)


sessions: dict[str, Session] = {}
output = threading.Lock()


async def serve(request: Message) -> None:
    response = {"id": request["id"]}
    try:
        if request["call"] == "open":
            sessions[request["client"]] = Session(request)
        elif request["call"] == "close":
            await result(sessions.pop(request["client"]).client.close())
        else:
            await sessions[request["client"]].call(request, response)
    except Exception as error:
        response["error"] = describe(error)
    with output:
        print(json.dumps(response), flush=True)


def serve_without_loop(request: Message) -> None:
    with suppress(StopIteration):
        serve(request).send(None)


async def serve_tasks() -> None:
    tasks = set()
    while line := await asyncio.to_thread(sys.stdin.buffer.readline):
        tasks.add(task := asyncio.create_task(serve(json.loads(line))))
        task.add_done_callback(tasks.discard)


if ASYNCIO:
    asyncio.run(serve_tasks())
else:
    for line in sys.stdin.buffer:
        threading.Thread(target=serve_without_loop, args=[json.loads(line)], daemon=True).start()
