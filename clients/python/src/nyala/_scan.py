"""Scans, whose responses are streams of messages."""

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ._decode import Row, fields_of, parse, row_converter
from ._errors import Error, Unavailable
from ._query import Query, body_of, node_waits, parameters_of, terms
from ._request import MALFORMED, Request, expect, malformed, server_error
from ._routes import Routes, log
from ._transport import Response, Transport

if TYPE_CHECKING:
    import pyarrow

_TRAILER_SECONDS = 0.1  # waiting for the end of the HTTP body only saves a connection


@dataclass(frozen=True)
class Page:
    rows: list[Row]
    next: str | None  # the cursor of the next page; None after the last
    at: int  # the same for all pages of a scan


class Scan:
    """One scan. Call either next_rows and close, or one of the methods that collect its result."""

    def __init__(self, routes: Routes, transport: Transport, query: Query) -> None:
        self._parameters = parameters_of(query, Query.__optional_keys__)
        self._empty = self._parameters.get("limit") == 0
        if self._empty:  # a node takes 0 for no limit, and must still check the query and describe its columns
            self._parameters["limit"] = 1
        call = routes.cluster.call(transport, query.get("deadline"), query.get("timeout"))
        self._request = Request(call, "POST", routes.path + "/scan", node_waits=node_waits(self._parameters))
        self._messages: _Messages | None = None
        self._token: str | None = "start"  # resumes after the rows returned so far; None if nothing does

    async def next_rows(self) -> list[Row]:
        """Returns the next rows, and none at the end. It resumes after a failure or a fork."""
        self._request.restart_deadline()
        if self._messages and self._messages.pid != os.getpid():
            self.close()
        while True:
            try:
                if rows := await self._advance():
                    return [] if self._empty else rows
            except Error as error:
                self.close()
                if self._token is None:
                    raise
                await self._request.recover(error)
            if self._messages and self._messages.ended:
                self._messages.check_count(self._messages.rows)  # resuming would skip the missing rows
                return []

    def close(self) -> None:
        if self._messages:
            self._messages.response.close()
            self._messages = None

    async def page(self, cursor: str | None) -> Page:
        return await self._collect(order=self._parameters.get("order", "key"), cursor=cursor or "start")

    async def count(self) -> int:
        rows = (await self._collect(count=True)).rows
        return 0 if self._empty else int(rows[0]["count"])

    async def aggregate(self, functions: Sequence[str], group_by: Sequence[str], time_zone: str | None) -> list[Row]:
        parameters = {"aggregate": terms("functions", functions), "group_by": terms("group_by", group_by), "time_zone": time_zone}
        if not (parameters["aggregate"] or parameters["group_by"]):
            raise ValueError("an aggregate needs functions or group_by")
        return (await self._collect(**{name: value for name, value in parameters.items() if value})).rows

    async def arrow(self) -> "pyarrow.Table":
        import pyarrow

        async def read(response: Response) -> "pyarrow.Table":
            messages = _Messages(response)
            await self._read_all(messages)
            try:
                table = pyarrow.ipc.open_stream(pyarrow.py_buffer(messages.arrow)).read_all()
            except (pyarrow.ArrowInvalid, OSError):
                raise malformed(response) from None
            messages.check_count(table.num_rows)
            return table.slice(0, 0) if self._empty else table

        self._prepare(format="arrow")
        return await self._request.complete(read)

    def _prepare(self, **parameters: object) -> None:
        self._request.body = body_of(self._parameters | parameters)
        self._request.restart_deadline()

    async def _advance(self) -> list[Row]:
        """Reads one message of a resumable scan."""
        if not self._messages:
            if self._token is None:
                raise Unavailable("the scan cannot be resumed in a forked process")
            self._request.body = body_of(self._parameters | {"resume": self._token})
            self._messages = _Messages(await self._request.open())
        after_head = self._messages.begun
        rows, token = await self._messages.next()
        if rows or (after_head and token and token != self._token):
            self._request.restart_attempts()
            self._request.restart_deadline()
        if rows or token:
            self._token = token
        return rows

    async def _collect(self, **parameters: object) -> Page:
        async def read(response: Response) -> Page:
            messages = _Messages(response)
            rows = await self._read_all(messages)
            messages.check_count(len(rows))
            return Page([], None, messages.timestamp) if self._empty else Page(rows, messages.cursor, messages.timestamp)

        self._prepare(**parameters)
        return await self._request.complete(read)

    async def _read_all(self, messages: "_Messages") -> list[Row]:
        """Progress restarts the deadline but not the attempts, because the next attempt loses it."""
        collected: list[Row] = []
        while not messages.ended:
            size = len(messages.arrow)
            rows, _ = await messages.next()
            collected += rows
            if rows or len(messages.arrow) > size:
                self._request.restart_deadline()
        return collected


class _Messages:
    """Reads one response."""

    def __init__(self, response: Response) -> None:
        self.response, self.pid = response, os.getpid()
        self.begun = self.ended = False
        self.timestamp = self.rows = 0
        self.cursor: str | None = None
        self.arrow = bytearray()
        self._rows_sent = 0
        self._buffer = bytearray()
        self._convert: Callable[[Row], Row] = dict

    async def next(self) -> tuple[list[Row], str | None]:
        """Returns the rows of the next message, and its token."""
        line = await self._line()
        try:
            message = expect(dict, parse(line))
            rows = self._apply(message)
            size, token = expect(int, message.get("bytes", 0)), expect(str, message.get("resume", ""))
        except MALFORMED:
            raise malformed(self.response) from None
        while len(self._buffer) < size:
            await self._fill()
        self.arrow += self._take(size)
        if self.ended:
            self.response.attempt.body_timeout = _TRAILER_SECONDS
            with suppress(Unavailable):
                await self.response.read()
        return rows, token or None

    def check_count(self, rows: int) -> None:
        if rows != self._rows_sent:
            raise Unavailable(f"{self.response.attempt.node}: got {rows} rows, but the node has sent {self._rows_sent}")

    def _apply(self, message: dict[str, Any]) -> list[Row]:
        if "error" in message:
            raise server_error(self.response.attempt, expect(int, message["status"]), message)
        if "head" in message:
            self._convert = row_converter(fields_of(message["head"]["columns"]))
            self.timestamp, self.begun = expect(int, message["head"]["timestamp"]), True
            if warning := message["head"].get("warning"):
                log.warning("%s", warning)
        elif not self.begun and message.keys() & {"rows", "bytes", "resume", "end"}:
            raise ValueError("want the head first")
        if "end" in message:
            self._rows_sent, self.cursor = expect(int, message["end"]["rows"]), message["end"].get("cursor") or None
            self.ended = True
            return []
        rows = list(map(self._convert, expect(list, message.get("rows", []))))
        self.rows += len(rows)
        return rows

    async def _line(self) -> bytearray:
        searched = 0
        while (end := self._buffer.find(b"\n", searched)) < 0:
            searched = len(self._buffer)
            await self._fill()
        return self._take(end + 1)

    async def _fill(self) -> None:
        if not (chunk := await self.response.read()):
            raise malformed(self.response)
        self._buffer += chunk

    def _take(self, size: int) -> bytearray:
        taken = self._buffer[:size]
        del self._buffer[:size]
        return taken
