"""The boundary between the protocol and I/O.

The protocol is written once, as coroutines that wait only through a Transport. The transport for asyncio suspends them. The blocking one
never does, so run completes them without an event loop.
"""

import time
from collections.abc import Callable, Coroutine, Iterator, Mapping
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol, TypeVar, cast

from ._errors import Unavailable

T = TypeVar("T")

CHUNK_BYTES = 64 << 10
IDLE_SECONDS = 60  # less than nodes and nginx keep a connection, so that a write rarely meets one that they are closing


@dataclass
class Attempt:
    """One HTTP request to one node. Its times are in seconds."""

    node: str
    method: str
    target: str
    body: bytes | None = field(repr=False)
    token: str = field(repr=False)
    connect_timeout: float
    head_timeout: float  # without progress, until the response begins
    body_timeout: float  # without progress, from then on
    expires: float  # by time.monotonic
    sent: bool = False  # the node may have received the entire body
    timed_out: Literal["connect", "head", "body"] | None = None

    def headers(self) -> dict[str, str]:
        headers = {"Accept-Encoding": "identity", "User-Agent": "nyala-python"}
        if self.body is not None:
            headers["Content-Length"] = str(len(self.body))
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        return headers

    def chunks(self) -> Iterator[bytes]:
        """Yields the body in chunks, so that the timeout applies to each and not to their sum."""
        body = self.body or b""
        for start in range(0, max(len(body), 1), CHUNK_BYTES):
            self.sent = start + CHUNK_BYTES >= len(body)
            yield body[start : start + CHUNK_BYTES]

    def limit(self, timeout: float) -> float:
        """Shortens a timeout to the deadline."""
        remaining = self.expires - time.monotonic()
        if remaining <= 0:
            raise TimeoutError
        return min(timeout, remaining)

    def redact(self, text: str) -> str:
        """Removes the token, because a proxy may echo the request."""
        return text.replace(self.token, "***") if self.token else text

    def broken(self, error: Exception) -> Unavailable:
        """Describes a library's error. Do not chain that one: it may hold the request's headers."""
        return Unavailable(self.redact(f"{self.node}: {type(error).__name__}: {error}"))

    def timeout(self, phase: Literal["connect", "head", "body"]) -> Unavailable:
        self.timed_out = phase
        reason = "the deadline has passed" if time.monotonic() >= self.expires else "timed out"
        awaited = {"connect": "a connection", "head": "the response", "body": "the rest of the response"}[phase]
        return Unavailable(f"{self.node}: {reason} while waiting for {awaited}")


class Response(Protocol):
    attempt: Attempt
    status: int
    headers: Mapping[str, str]

    async def read(self) -> bytes:
        """Returns the next bytes of the body, and none at its end. It raises Unavailable."""

    def close(self) -> None:
        """Releases the connection, which is reused only if the body was read to its end."""


class Transport(Protocol):
    async def send(self, attempt: Attempt) -> Response:
        """Sends a request once, without following a redirect or using a proxy. It raises Unavailable."""

    async def sleep(self, seconds: float) -> None: ...

    async def wait(self, future: Future[None], seconds: float) -> None:
        """Returns when a running future is done, or after that time."""

    async def call(self, function: Callable[[], T]) -> T:
        """Calls a function that blocks. It runs to its end even if the caller is cancelled."""


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """Completes a coroutine that uses the blocking transport."""
    try:
        coroutine.send(None)
    except StopIteration as done:
        return cast(T, done.value)
    raise AssertionError("a blocking call was suspended")
