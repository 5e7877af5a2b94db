"""Puts, in parts that fit into a request."""

from bisect import bisect_right
from collections.abc import Iterable, Mapping
from itertools import accumulate
from typing import Any, Protocol

from ._cluster import Call
from ._encode import BYTES_MAX, ROWS_MAX, Schema, too_large
from ._errors import ServerError, unknown_outcome
from ._request import Write
from ._routes import SCHEMA_CHANGES_MAX, Op, Routes, Written

_INLINE_ROWS_MAX = 1000  # encoding more would stall an event loop


class Frame(Protocol):
    """A frame of pandas or Polars, or a table, a record batch or a reader of Arrow."""

    def __arrow_c_stream__(self, requested_schema: Any = None) -> object: ...


Rows = Mapping[str, object] | Iterable[Mapping[str, object]] | Frame


class Encoded(Protocol):
    """Validated rows."""

    def __len__(self) -> int: ...

    def part(self, start: int, rows_max: int, bytes_max: int) -> tuple[bytes, int]:
        """Returns a body with rows from start on, and their number. Only a single row may exceed bytes_max."""


class Texts:
    """Rows or keys, encoded as JSON."""

    def __init__(self, texts: list[bytes], separator: bytes = b"") -> None:
        self._texts, self._separator = texts, separator
        self._offsets = list(accumulate((len(text) + len(separator) for text in texts), initial=0))

    def __len__(self) -> int:
        return len(self._texts)

    def part(self, start: int, rows_max: int, bytes_max: int) -> tuple[bytes, int]:
        fitting = bisect_right(self._offsets, self._offsets[start] + bytes_max) - 1 - start
        texts = self._texts[start : start + max(1, min(fitting, rows_max))]
        return self._separator.join(texts), len(texts)


class Put:
    def __init__(self, routes: Routes, call: Call, rows: Any, op: Op, source: str | None, sequence: int | None, resend: bool) -> None:
        self._routes, self._call = routes, call
        self._parameters = {"op": op, "source": source, "sequence": sequence}
        self._write = Write(source is not None, resend)
        self._written = Written(0, 0, 0)
        self._stored = 0
        self._frame = None
        if (hasattr(rows, "__arrow_c_stream__") or hasattr(rows, "iloc")) and not hasattr(type(rows), "dtype"):  # a series has one
            from ._frames import Columns

            self._frame = Columns(rows)
        else:
            self._rows = [rows] if isinstance(rows, Mapping) else collect(rows)

    async def run(self) -> Written:
        try:
            await self._send_parts()
        except Exception as error:
            if self._stored or self._write.uncertain:
                raise unknown_outcome(error, self._stored) from error
            raise
        return self._written

    async def _send_parts(self) -> None:
        schema, encoded = await self._routes.encode(self._call, self._encode)
        rows_max, changes = ROWS_MAX, 0
        start = 0  # in encoded, which has the rows that were not stored when it was made
        while True:
            body, count = encoded.part(start, rows_max, BYTES_MAX)
            if self._write.has_source and count < len(encoded):
                raise too_large(f"a put with a source is one request of at most {ROWS_MAX} rows and {BYTES_MAX} bytes: use a writer")
            try:
                part = await self._routes.write(self._call, schema, body, self._write, **self._parameters)
            except ServerError as error:
                if error.code == "schema_changed" and changes < SCHEMA_CHANGES_MAX:
                    schema = await self._routes.fetch_schema(self._call)
                    encoded, start, changes = await self._encode(schema), 0, changes + 1
                elif error.status == 413 and count > 1 and not self._write.has_source:
                    rows_max = (count + 1) // 2
                else:
                    raise
                continue
            total = self._written
            self._written = Written(total.rows + part.rows, total.ignored + part.ignored, max(total.timestamp, part.timestamp))
            self._stored += count
            start += count
            if start == len(encoded):
                return

    async def _encode(self, schema: Schema) -> Encoded:
        def encode() -> Encoded:
            if self._frame:
                return self._frame.encode(schema, self._stored)
            return Texts([schema.line(row, number) for number, row in enumerate(self._rows[self._stored :], self._stored + 1)])

        return await self._call.transport.call(encode) if self._frame or len(self._rows) > _INLINE_ROWS_MAX else encode()


def collect(rows: Iterable[object]) -> list[object]:
    """Copies the rows of a generator, which may yield the same object with other contents."""
    return list(rows) if isinstance(rows, list | tuple) else [_copy(row) for row in rows]


def _copy(value: Any) -> object:
    if type(value) in (int, str, float):
        return value
    if isinstance(value, Mapping):
        return dict(zip(value, map(_copy, value.values()), strict=True))
    if isinstance(value, list | tuple):
        return list(map(_copy, value))
    if isinstance(value, memoryview):
        return bytes(value)
    return value.copy() if hasattr(value, "copy") else value
