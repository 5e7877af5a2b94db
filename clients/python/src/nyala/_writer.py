"""The writers for threads and for asyncio."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Self

from ._batcher import Batcher, Options
from ._cluster import Call
from ._process import PerProcess
from ._routes import Routes
from ._transport import Transport, run


class _Writer:
    def __init__(self, routes: Routes, transport: Transport, options: Options) -> None:
        self._routes, self._transport, self._options = routes, transport, options
        self._original = Batcher(routes, options)
        self._batchers = PerProcess(partial(Batcher, routes, replace(options, source=None, replay=False)), self._original)
        self._closed = False  # unlike a batcher's flag, a forked child inherits it

    @property
    def position(self) -> int:
        """The number of rows that the source has stored, including those of earlier writers."""
        return self._batchers.get().source.state.position

    @property
    def pending(self) -> bytes:
        """The rows that are not known to be stored, as NDJSON. They include the latest rejected ones, unless on_error has got those.

        After an UnknownOutcome, merging them elsewhere may count twice. Another close does not.
        """
        return self._batchers.get().pending()

    async def _open(self, deadline: float | None) -> Self:
        call = self._call(deadline)
        if self._options.source:
            await self._original.source.resume(call)
        if not self._routes.schema:
            await self._routes.fetch_schema(call)
        return self

    def _call(self, deadline: float | None) -> Call:
        return self._routes.cluster.call(self._transport, deadline)

    def _writable(self) -> Batcher:
        batcher = self._batchers.get()
        if self._closed:
            raise ValueError("the writer is closed")
        if self._options.replay and batcher is not self._original:
            raise ValueError("a writer with replay cannot be used after a fork: open one with another source in each process")
        return batcher


class Writer(_Writer):
    """Stores rows in batches, in order and exactly once. Threads may share it, and a forked process continues with a source of its own.

    A batch that has failed stays, and each later call first sends it again. A deadline is the seconds for the entire call.
    """

    def write(self, row: Mapping[str, object], *, deadline: float | None = None) -> None:
        """Validates a row and adds a copy to the batch, after it has sent a full one. After an error, the row was not added."""
        run(self._writable().write(self._call(deadline), row))

    def flush(self, *, deadline: float | None = None) -> None:
        """Stores all rows that write has accepted. Without on_error, it then raises an error if the writer has given up any."""
        run(self._batchers.get().flush(self._call(deadline)))

    def close(self, *, deadline: float | None = None) -> None:
        """Flushes the writer and ends it. After an error, pending has the remaining rows."""
        self._closed = True
        run(self._batchers.get().close(self._call(deadline)))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncWriter(_Writer):
    """A Writer for asyncio. A cancelled write has not added its row, and the rows of a cancelled flush or close are still sent."""

    async def write(self, row: Mapping[str, object], *, deadline: float | None = None) -> None:
        await self._writable().write(self._call(deadline), row)

    async def flush(self, *, deadline: float | None = None) -> None:
        await self._batchers.get().flush(self._call(deadline))

    async def close(self, *, deadline: float | None = None) -> None:
        self._closed = True
        await self._batchers.get().close(self._call(deadline))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
