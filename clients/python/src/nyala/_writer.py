"""The batching writer."""

import threading
from collections.abc import Mapping
from typing import TYPE_CHECKING, Literal, Self

from ._errors import Error, Interrupted, ServerError
from ._http import Response, pause
from ._values import encode

if TYPE_CHECKING:
    from ._table import Table

Op = Literal["upsert", "insert", "update", "merge", "delete"]

ROWS_MAX, BYTES_MAX = 250_000, 16 << 20  # the server's limits of one request


class Writer:
    """Stores rows in batches, in order and exactly once. Threads may share it.

    It holds one batch, and write waits while that is being sent. A batch that has failed stays, and each later call first sends it again.

    A batch's sequence number is the position of its first row. So the table knows how many rows the source has stored, and two writers
    with one source collide instead of overlapping.
    """

    def __init__(self, table: "Table", source: str, op: Op, flush_rows: int, flush_bytes: int, flush_age: float, replay: bool) -> None:
        if not (source and 0 < flush_rows <= ROWS_MAX and 0 < flush_bytes <= BYTES_MAX and flush_age > 0):
            raise ValueError(f"a writer needs a source, 1 to {ROWS_MAX} flush_rows, 1 to {BYTES_MAX} flush_bytes, and a positive flush_age")
        self._table, self._source, self._op = table, source, op
        self._flush_rows, self._flush_bytes, self._flush_age = flush_rows, flush_bytes, flush_age
        self._lock = threading.Lock()  # guards the fields below
        self._timer: threading.Timer | None = None
        self._batch: list[bytes] = []
        self._bytes = 0
        self._sealed = False  # the batch was sent, so it must not change
        self._closed = False
        self._position, self._redo = self._resume(replay)  # the first batch must have the _redo rows of an interrupted one

    def _resume(self, replay: bool) -> tuple[int, int]:
        for attempt in range(1, self._table._cluster.attempts + 1):  # a node may still complete an unfinished batch
            if not (writes := self._table._source("GET", self._source, Response.json)["writes"]):
                return 0, 0
            sequence, rows = writes[-1]["sequence"], writes[-1]["rows"]
            if writes[-1]["timestamp"]:
                return sequence + max(rows, 1), 0
            if replay:
                return sequence, rows
            pause(attempt)
        raise Interrupted(f"source {self._source}: its batch of {rows} rows from position {sequence} may be partly written")

    @property
    def position(self) -> int:
        """The number of rows that the source has stored, including those of earlier writers."""
        return self._position

    @property
    def pending(self) -> bytes:
        """The rows that are not known to be stored, as NDJSON."""
        with self._lock:
            return b"".join(self._batch)

    def write(self, row: Mapping[str, object]) -> None:
        """Adds a row to the batch, after it has sent a full one. After an error, the row was not added."""
        line = (encode(row) + "\n").encode()
        if len(line) > BYTES_MAX:
            raise ValueError(f"got a row of {len(line)} bytes, want at most {BYTES_MAX}")
        with self._lock:
            if self._closed:
                raise ValueError("the writer is closed")
            large = not self._redo and self._bytes + len(line) > self._flush_bytes
            if self._sealed or large or len(self._batch) >= (self._redo or self._flush_rows):
                self._flush()
            self._batch.append(line)
            self._bytes += len(line)
            if len(self._batch) == max(self._redo, 1):
                self._flush_later()

    def flush(self) -> None:
        """Returns once all rows that write has accepted are stored."""
        with self._lock:
            self._flush()

    def close(self) -> None:
        """Flushes the writer and ends it. After an error, pending has the remaining rows."""
        self._closed = True
        with self._lock:
            if self._timer:
                self._timer.cancel()
            self._flush()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _flush(self) -> None:
        if len(self._batch) < self._redo:
            raise Interrupted(f"source {self._source}: got {len(self._batch)} of the {self._redo} rows of its interrupted batch")
        if not self._batch:
            return
        self._sealed = True
        try:
            self._table._write(b"".join(self._batch), self._op, self._source, self._position)
        except Error as error:
            error.add_note(f"in the batch of {len(self._batch)} rows from position {self._position}")
            raise
        self._position, self._batch, self._bytes, self._redo, self._sealed = self._position + len(self._batch), [], 0, 0, False
        if self._timer:
            self._timer.cancel()

    def _flush_later(self) -> None:
        # The timer is not a daemon thread, so a program that ends without close still sends its last batch.
        self._timer = threading.Timer(self._flush_age, self._flush_by_age)
        self._timer.start()

    def _flush_by_age(self) -> None:
        with self._lock:
            try:
                if not self._closed:
                    self._flush()
            except Error as error:  # the next call raises it, if it persists. Until then, only an outage is retried
                if not threading.main_thread().is_alive():
                    raise
                if not (isinstance(error, ServerError) and error.status < 500):
                    self._flush_later()
