"""The blocking transport, on urllib3."""

import queue
import socket
import ssl
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from concurrent import futures
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, TypeVar, cast
from urllib.parse import urlsplit

import urllib3
from urllib3.connection import HTTPConnection, HTTPSConnection
from urllib3.exceptions import ConnectTimeoutError, HTTPError, NewConnectionError, ReadTimeoutError

from ._process import PerProcess
from ._transport import CHUNK_BYTES, IDLE_SECONDS, Attempt

T = TypeVar("T")


class BlockingTransport:
    """A pool of connections for each node. A forked child only closes its copies of their descriptors, which the parent does not notice."""

    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self._tls = tls
        self._pools: PerProcess[dict[str, urllib3.HTTPConnectionPool]] = PerProcess(dict)

    async def send(self, attempt: Attempt) -> "_Response":
        upload = _Upload(attempt)
        try:
            raw = self._pool(attempt.node).urlopen(
                attempt.method,
                urlsplit(attempt.node).path + attempt.target,
                upload,
                attempt.headers(),
                timeout=attempt.limit(attempt.connect_timeout),
                retries=False,
                redirect=False,
                assert_same_host=False,
                preload_content=False,
                decode_content=False,
            )
        except (HTTPError, OSError) as error:
            if _is_timeout(error):
                raise attempt.timeout("head" if upload.sock else "connect") from None
            raise attempt.broken(error) from None
        assert upload.sock
        return _Response(attempt, cast(urllib3.HTTPResponse, raw), upload.sock)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def wait(self, future: futures.Future[None], seconds: float) -> None:
        futures.wait([future], seconds)

    async def call(self, function: Callable[[], T]) -> T:
        return function()

    def close(self) -> None:
        """Closes the idle connections, and the others when their requests end."""
        with suppress(KeyError):
            while True:
                self._pools.get().popitem()[1].close()

    def _pool(self, node: str) -> urllib3.HTTPConnectionPool:
        pools = self._pools.get()
        if pool := pools.get(node):
            return pool
        url = urlsplit(node)
        assert url.hostname
        if url.scheme == "https":
            return pools.setdefault(node, _SecurePool(url.hostname, url.port or 443, ssl_context=self._tls))
        return pools.setdefault(node, _Pool(url.hostname, url.port or 80))


def _is_timeout(error: Exception) -> bool:
    timeouts = (TimeoutError, ConnectTimeoutError, ReadTimeoutError)
    return not isinstance(error, NewConnectionError) and any(isinstance(part, timeouts) for part in (error, *error.args))


class _Response:
    def __init__(self, attempt: Attempt, raw: urllib3.HTTPResponse, sock: socket.socket) -> None:
        self.attempt, self.status = attempt, raw.status
        self.headers: Mapping[str, str] = raw.headers
        self._raw, self._sock = raw, sock

    async def read(self) -> bytes:
        if self._raw.isclosed():  # the socket is back in the pool
            return b""
        try:
            self._sock.settimeout(self.attempt.limit(self.attempt.body_timeout))
            return self._raw.read1(CHUNK_BYTES)
        except (HTTPError, OSError) as error:
            raise (self.attempt.timeout("body") if _is_timeout(error) else self.attempt.broken(error)) from None

    def close(self) -> None:
        self._raw.close()


@dataclass
class _Upload:
    """A body that sets the timeout of each chunk. urllib3 would use the one for connecting."""

    attempt: Attempt
    sock: socket.socket | None = None  # set once it is connected

    def __iter__(self) -> Iterator[bytes]:
        assert self.sock
        for chunk in self.attempt.chunks():
            self.sock.settimeout(self.attempt.limit(self.attempt.head_timeout))
            yield chunk


class _Connection(HTTPConnection):
    """A connection whose timeouts follow the attempt of its _Upload."""

    _used = 0.0
    _head_timeout = 0.0

    @property
    def is_connected(self) -> bool:
        return time.monotonic() - self._used < IDLE_SECONDS and super().is_connected

    def request(self, method: str, url: str, body: Any = None, headers: Any = None, **options: Any) -> None:
        if self.sock is None:
            self.connect()
        body.sock, attempt = self.sock, body.attempt
        with suppress(ConnectionError, ssl.SSLEOFError):  # an early response, such as 413, may still be readable
            super().request(method, url, None if attempt.body is None else body, headers, **options)
        self._used, self._head_timeout = time.monotonic(), attempt.limit(attempt.head_timeout)

    def getresponse(self) -> urllib3.HTTPResponse:  # type: ignore[override]
        self.timeout = self._head_timeout
        return super().getresponse()


class _SecureConnection(_Connection, HTTPSConnection):
    pass


class _Idle:
    """A pool's queue, without a lock: a forked child empties it, and would hang if a thread of its parent had held one.

    The number of concurrent requests bounds it.
    """

    def __init__(self, _size: int) -> None:
        self._connections: deque[object] = deque()

    def put(self, connection: object, **_: object) -> None:
        if connection:
            self._connections.append(connection)

    def get(self, **_: object) -> object:
        try:
            return self._connections.pop()
        except IndexError:
            raise queue.Empty from None


class _Pool(urllib3.HTTPConnectionPool):
    ConnectionCls = cast(Any, _Connection)
    QueueCls = cast(Any, _Idle)


class _SecurePool(urllib3.HTTPSConnectionPool):
    ConnectionCls = cast(Any, _SecureConnection)
    QueueCls = cast(Any, _Idle)
