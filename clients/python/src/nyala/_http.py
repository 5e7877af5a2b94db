"""Requests with failover. http.client follows no redirect, and uses no proxy."""

import http.client
import json
import random
import selectors
import ssl
import time
from collections import deque
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import suppress
from typing import Any, TypeVar
from urllib.parse import SplitResult, urlencode, urlsplit

from ._errors import Error, ServerError, Unavailable, UnknownOutcome

T = TypeVar("T")

# With these codes of status 503, a put without a source has written nothing.
UNWRITTEN = {"not_ready", "busy", "provider_down", "not_written", "catalog_unavailable"}


def pause(attempt: int) -> None:
    """Waits for 25 to 50 ms after the first attempt, and twice as long after each of the next six."""
    time.sleep(random.uniform(0.025, 0.05) * 2 ** min(attempt - 1, 6))


class Node:
    """An address, and its idle connections."""

    def __init__(self, url: SplitResult, tls: ssl.SSLContext | None) -> None:
        self.url, self.name, self.tls = url, url.geturl(), tls
        self.idle: deque[tuple[http.client.HTTPConnection, float]] = deque()

    def connect(self, timeout: float) -> http.client.HTTPConnection:
        with suppress(IndexError):
            while True:
                connection, since = self.idle.pop()
                with selectors.DefaultSelector() as selector:  # a readable one was closed by the node
                    selector.register(connection.sock, selectors.EVENT_READ)
                    if time.monotonic() - since < 60 and not selector.select(0):
                        connection.sock.settimeout(timeout)
                        return connection
                connection.close()
        if self.url.scheme == "https":
            connection = http.client.HTTPSConnection(self.url.netloc, timeout=timeout, context=self.tls)
        else:
            connection = http.client.HTTPConnection(self.url.netloc, timeout=timeout)
        connection.connect()
        return connection


class Response:
    """A response whose body raises Unavailable if it is truncated."""

    def __init__(self, node: Node, connection: http.client.HTTPConnection) -> None:
        self.node, self._connection, self._raw = node, connection, connection.getresponse()
        self.status, self.headers = self._raw.status, self._raw.headers

    def chunks(self) -> Generator[bytes, None, None]:
        raw, reusable = self._raw, False
        try:
            if raw.length is None and not raw.chunked and self.status // 100 == 2:
                raise Error(f"{self.node.name}: the response has no length or chunks, so it may be truncated: use HTTP/1.1")
            while chunk := raw.read1(1 << 16):  # readline would take a missing chunk for the end
                yield chunk
            if raw.length:
                raise http.client.IncompleteRead(b"", raw.length)
            reusable = not raw.will_close
        except (OSError, http.client.HTTPException) as error:
            raise Unavailable(f"{self.node.name}: the response is incomplete: {error!r}") from error
        finally:
            raw.close()
            if reusable:
                self.node.idle.append((self._connection, time.monotonic()))
            else:
                self._connection.close()

    def read(self) -> bytes:
        return b"".join(self.chunks())

    def json(self) -> Any:
        return json.loads(self.read())

    def error(self, token: str) -> ServerError:
        text = self.read().decode(errors="replace")
        text = text.replace(token, "***") if token else text  # a proxy may echo the request
        with suppress(ValueError, LookupError, TypeError):
            body = json.loads(text)["error"]
            return ServerError(self.node.name, self.status, str(body["code"]), body["message"])
        return ServerError(self.node.name, self.status, "", f"{self._raw.reason}: {text[:200]!r}")


class Cluster:
    """Sends requests to one node, and moves to the next when that one fails."""

    def __init__(
        self, nodes: Sequence[str], token: str | Callable[[], str] | None, tls: ssl.SSLContext | None, timeout: float, attempts: int
    ) -> None:
        if not nodes or timeout <= 0 or attempts < 1:
            raise ValueError("want at least one node and one attempt, and a positive timeout")
        self._token, self.timeout, self.attempts = token, timeout, attempts
        self.nodes: list[Node] = []
        scheme = "https" if tls else "http"
        for number, node in enumerate(nodes, 1):
            url = urlsplit((node if "://" in node else f"{scheme}://{node}").rstrip("/"))
            if set(node) & set("@?#") or not url.hostname or url.scheme not in (scheme, "https") or url.port == 0:
                raise ValueError(f"node {number}: want host:port or {scheme}://host:port")  # its text may hold a password
            self.nodes.append(Node(url, tls))
        self._current = random.randrange(len(nodes))

    def token(self) -> str:
        token = (self._token() if callable(self._token) else self._token or "").strip()
        if not (token.isascii() and token.isprintable()):
            raise ValueError("the token has an invalid character")  # http.client's error would quote it
        return token

    def request(
        self,
        method: str,
        path: str,
        read: Callable[[Response], T],
        query: Mapping[str, object] | None = None,
        body: bytes | None = None,
        *,
        timeout: float | None = None,
        writes: bool = False,
        once: bool = False,
    ) -> T:
        """Sends the same bytes until read returns. With once, it stops when a write may have had an effect."""
        if parameters := {name: value for name, value in (query or {}).items() if value is not None}:
            path += "?" + urlencode(parameters)
        attempt, uncertain = 0, False
        while True:
            attempt, at, token, connection = attempt + 1, self._current, self.token(), None
            node = self.nodes[at]
            try:
                connection = node.connect(timeout or self.timeout)
                connection.request(method, node.url.path + path, body, {"Authorization": f"Bearer {token}"} if token else {})
                response = Response(node, connection)
                if response.status // 100 != 2:
                    raise response.error(token)
                return read(response)
            except Error as failed:
                error = failed
            except (OSError, http.client.HTTPException) as failed:
                error = Unavailable(f"{node.name}: {failed!r}")
                error.__cause__ = failed
                if connection:
                    connection.close()
            if isinstance(error, ServerError):
                transient = error.status >= 500
                effect = transient and (error.code not in UNWRITTEN or "source" in parameters)
            else:
                transient, effect = isinstance(error, Unavailable), connection is not None
            uncertain |= writes and effect
            if transient and self._current == at:
                self._current = (at + 1) % len(self.nodes)
            if not transient or (uncertain and once) or attempt == self.attempts:
                if uncertain:
                    raise UnknownOutcome(f"{error}; the rows may have been written") from error
                raise error
            pause(attempt)

    def close(self) -> None:
        for node in self.nodes:
            while node.idle:
                node.idle.pop()[0].close()
