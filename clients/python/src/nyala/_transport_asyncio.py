"""The transport for asyncio, on aiohttp."""

import asyncio
import atexit
import math
import os
import ssl
import threading
from collections.abc import AsyncGenerator, Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from typing import TypeVar

from ._transport import IDLE_SECONDS, Attempt

try:
    import aiohttp
    import yarl
except ImportError as missing:
    raise ImportError("AsyncClient needs aiohttp: install the client with the extra [asyncio]") from missing

T = TypeVar("T")

_FAILURES = (aiohttp.ClientError, aiohttp.http.HttpProcessingError, OSError)


class AsyncioTransport:
    """A pool of connections for each process and event loop."""

    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self._tls = tls

    async def send(self, attempt: Attempt) -> "_Response":
        session, loop = await self._session(), asyncio.get_running_loop()
        waiting = True

        async def upload() -> AsyncGenerator[bytes, None]:
            for chunk in attempt.chunks():
                if waiting and not timer.expired():
                    timer.reschedule(loop.time() + attempt.limit(attempt.head_timeout))
                yield chunk

        try:
            async with asyncio.timeout(attempt.limit(attempt.head_timeout)) as timer:
                raw = await session.http.request(
                    attempt.method,
                    yarl.URL(attempt.node + attempt.target, encoded=True),
                    data=None if attempt.body is None else upload(),
                    headers=attempt.headers(),
                    allow_redirects=False,
                    timeout=aiohttp.ClientTimeout(connect=attempt.connect_timeout, ceil_threshold=math.inf),
                )
        except TimeoutError as error:
            raise attempt.timeout("connect" if isinstance(error, aiohttp.ConnectionTimeoutError) else "head") from None
        except _FAILURES as error:
            raise attempt.broken(error) from None
        finally:
            waiting = False
        return _Response(attempt, raw, session)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def wait(self, future: Future[None], seconds: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await asyncio.wrap_future(future)

    async def call(self, function: Callable[[], T]) -> T:
        # The loop's executor would drop a queued call on cancellation, and delay the end of the loop for a running one.
        future: Future[T] = Future()
        future.set_running_or_notify_cancel()

        def complete() -> None:
            try:
                future.set_result(function())
            except BaseException as error:
                future.set_exception(error)

        try:
            threading.Thread(target=complete, name="nyala", daemon=True).start()
        except RuntimeError:  # the interpreter is exiting, or has no thread left
            complete()
        return await asyncio.wrap_future(future)

    async def close(self) -> None:
        if session := _sessions.get((self, os.getpid(), asyncio.get_running_loop())):
            await session.lifetime.aclose()

    async def _session(self) -> "_Session":
        key = (self, os.getpid(), asyncio.get_running_loop())
        if key not in _sessions:
            _sessions[key] = _Session(key, self._tls)
            await anext(_sessions[key].lifetime)
            for (_, pid, loop), session in _sessions.copy().items():
                if pid == os.getpid() and loop.is_closed():
                    await session.lifetime.aclose()
        return _sessions[key]


_Key = tuple[AsyncioTransport, int, asyncio.AbstractEventLoop]


class _Session:
    def __init__(self, key: _Key, tls: ssl.SSLContext | None) -> None:
        self.pid = os.getpid()
        connector = aiohttp.TCPConnector(ssl=tls or True, limit=0, keepalive_timeout=IDLE_SECONDS)
        self.http = aiohttp.ClientSession(connector=connector, cookie_jar=aiohttp.DummyCookieJar(), auto_decompress=False)
        self.responses: set[aiohttp.ClientResponse] = set()  # the open ones
        self.lifetime = self._live(key)

    async def _live(self, key: _Key) -> AsyncGenerator[None, None]:
        """Closes the session with its loop, which closes all generators before it ends."""
        try:
            yield
        finally:
            if self.pid == os.getpid():
                del _sessions[key]
                await self.http.close()


# A child must never finalize its parent's sessions and responses. That would end their TLS streams, and remove their sockets from the
# selector that both processes share. So they stay referenced here.
_sessions: dict[_Key, _Session] = {}


@atexit.register
def _keep_inherited_sessions() -> None:
    """Leaks a reference, because an exiting interpreter also finalizes global variables."""
    if inherited := [session for session in _sessions.copy().values() if session.pid != os.getpid()]:
        import ctypes

        ctypes.pythonapi.Py_IncRef(ctypes.py_object(inherited))


class _Response:
    def __init__(self, attempt: Attempt, raw: aiohttp.ClientResponse, session: _Session) -> None:
        self.attempt, self.status = attempt, raw.status
        self.headers: Mapping[str, str] = raw.headers
        self._raw, self._session = raw, session
        session.responses.add(raw)

    async def read(self) -> bytes:
        try:
            if self._raw.content.is_eof():
                return self._raw.content.read_nowait()
            async with asyncio.timeout(self.attempt.limit(self.attempt.body_timeout)):
                return await self._raw.content.readany()
        except TimeoutError:
            raise self.attempt.timeout("body") from None
        except (*_FAILURES, RuntimeError) as error:  # the latter if the client was closed meanwhile
            raise self.attempt.broken(error) from None

    def close(self) -> None:
        if self._session.pid == os.getpid():
            self._session.responses.discard(self._raw)
            self._raw.close()
