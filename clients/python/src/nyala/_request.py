"""Requests with failover, by the rules of docs/internals/clients.md."""

import random
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from email.utils import parsedate_to_datetime
from typing import Any, TypeVar
from urllib.parse import urlencode

from ._cluster import Call
from ._decode import parse
from ._errors import Error, ServerError, Unavailable, code_of
from ._transport import Attempt, Response

T = TypeVar("T")

MALFORMED = (ValueError, LookupError, TypeError, AttributeError, ArithmeticError)  # what reading JSON of another shape raises

_SLOW_SECONDS = (1, 2, 4)
_ERROR_BYTES_MAX = 8 << 20  # condition_failed has a row of up to 4 MiB
_OLD_NODE_CODES = {"not_found", "unknown_parameter"}
_UNWRITTEN_CODES = {"not_ready", "busy", "provider_down", "not_written", "catalog_unavailable"}
_UNWRITTEN_PROXY_STATUSES = {*range(300, 400), 400, 401, 403, 404, 405, 411, 413, 414, 431}


@dataclass
class Write:
    """How a write may be repeated, and what its failed attempts have done."""

    has_source: bool
    resend: bool = False
    idempotent: bool = True
    uncertain: bool = False  # one of them may have been applied, or may still be

    def excludes_effect(self, error: BaseException) -> bool:
        """Reports whether an error proves that a completely sent attempt has written nothing."""
        if not isinstance(error, ServerError):
            return False
        if not error.code:
            return error.status in _UNWRITTEN_PROXY_STATUSES
        if error.status < 500:
            return error.code != "sequence_cancelled"
        return not self.has_source and error.code in _UNWRITTEN_CODES


class Request:
    """One request, and the state of its retries."""

    def __init__(
        self,
        call: Call,
        method: str,
        path: str,
        query: Mapping[str, object] | None = None,
        body: bytes | None = None,
        *,
        write: Write | None = None,
        node_waits: float = 0,
        keys: int = 0,
    ) -> None:
        parameters = urlencode({name: value for name, value in (query or {}).items() if value is not None})
        self.body = body
        self._call, self._method, self._target = call, method, f"{path}?{parameters}" if parameters else path
        self._write, self._node_waits, self._keys = write, node_waits, keys
        self._reads = write is None and method != "DELETE"
        self._expires = call.expiry(len(body or b""))
        self._node = call.cluster.current
        self._attempt: Attempt | None = None  # the latest
        self._failures = self._slow_attempts = 0
        self._old_nodes: set[int] = set()
        self._previous: Error | None = None

    async def json(self, convert: Callable[[Any, Response], T]) -> T:
        """Returns the converted JSON of the first complete response."""

        async def read(response: Response) -> T:
            chunks = []
            while chunk := await response.read():
                chunks.append(chunk)
            try:
                return convert(parse(b"".join(chunks)), response)
            except MALFORMED:
                raise malformed(response) from None

        return await self.complete(read)

    async def complete(self, read: Callable[[Response], Awaitable[T]]) -> T:
        """Sends the same bytes until read returns."""
        while True:
            try:
                with closing(await self.open()) as response:
                    return await read(response)
            except BaseException as error:  # an interrupted write is uncertain too
                repeatable = self._record_effect(error)
                if not (repeatable and isinstance(error, Error)):
                    raise
                await self.recover(error)

    async def open(self) -> Response:
        """Makes one attempt, and returns its response if that has the status 2xx."""
        cluster, timeout, slow = self._call.cluster, self._call.timeout, self._slow_timeout()
        self._attempt = None  # the token's function may fail
        self._attempt = Attempt(
            cluster.nodes[self._node],
            self._method,
            self._target,
            self.body,
            cluster.token(),
            connect_timeout=slow,
            head_timeout=(slow if self._reads else timeout) + self._node_waits,
            body_timeout=timeout + self._node_waits,
            expires=self._expires,
        )
        response = await self._call.transport.send(self._attempt)
        if response.status // 100 == 2:
            return response
        with closing(response):
            raise await _read_error(response)

    async def recover(self, error: Error) -> None:
        """Prepares the next attempt after a failed one, or raises the request's error."""
        timed_out = self._attempt.timed_out if self._attempt else None
        slow = timed_out == "connect" or (timed_out == "head" and self._reads)
        seconds = 0.0
        if code_of(error) == "not_in_yet" and self._node_waits:
            seconds = pause(1)
        elif isinstance(error, ServerError) and error.code in _OLD_NODE_CODES:
            self._old_nodes.add(self._node)
            error = ServerError(error.node, error.status, error.code, f"{error.message}; this client needs nodes of 0.5.0 or later")
            if len(self._old_nodes) == len(self._call.cluster.nodes):
                raise error from None
            self._next_node()
        elif slow and self._slow_timeout() < self._call.timeout:
            self._slow_attempts += 1
            self._next_node()
        elif _is_transient(error):
            self._failures += 1
            self._next_node()
            seconds = max(pause(self._failures), error._retry_after if isinstance(error, ServerError) else 0)
        else:
            raise error
        if self._failures >= self._call.cluster.attempts:
            raise error
        if time.monotonic() + seconds >= self._expires:
            if timed_out and isinstance(self._previous, ServerError):  # it explains more than the attempt that was cut short
                error = self._previous
            error.add_note("the deadline allows no further attempt")
            raise error
        self._previous = error
        await self._call.transport.sleep(seconds)

    def restart_deadline(self) -> None:
        self._expires = self._call.expiry(len(self.body or b""))
        if self._attempt:
            self._attempt.expires = self._expires

    def restart_attempts(self) -> None:
        self._failures = self._slow_attempts = 0
        self._previous = None

    def _record_effect(self, error: BaseException) -> bool:
        """Records whether a failed attempt may have written rows, and reports whether another may follow."""
        write = self._write
        if not (write and self._attempt and self._attempt.sent) or write.excludes_effect(error):
            return True
        write.uncertain = True
        if write.has_source or write.resend or (write.idempotent and isinstance(error, ServerError) and error.status == 429):
            return True
        if _is_transient(error):
            self._next_node()
        return False

    def _slow_timeout(self) -> float:
        if self._slow_attempts == len(_SLOW_SECONDS):
            return self._call.timeout
        return min(self._call.timeout, _SLOW_SECONDS[self._slow_attempts] + self._keys / 1000)

    def _next_node(self) -> None:
        cluster, failed = self._call.cluster, self._node
        self._node = (failed + 1) % len(cluster.nodes)
        if cluster.current == failed:
            cluster.current = self._node


def pause(failures: int) -> float:
    """Returns 25 to 50 ms after the first failure, and twice as long after each of the next six."""
    return random.uniform(0.025, 0.05) * (1 << min(failures - 1, 6))


def expect(kind: type[T], value: object) -> T:
    """Returns a field of a response, or raises one of MALFORMED."""
    if not isinstance(value, kind):
        raise TypeError(f"want {kind.__name__}")
    return value


def malformed(response: Response) -> Unavailable:
    return Unavailable(f"{response.attempt.node}: the response is incomplete, or is not Nyala's")


def server_error(attempt: Attempt, status: int, body: Any) -> ServerError:
    """Converts Nyala's JSON of an error, or raises one of MALFORMED."""
    fields = body["error"]
    error = ServerError(attempt.node, status, expect(str, fields["code"]), attempt.redact(expect(str, fields["message"])))
    error._bad_rows = {expect(int, row["position"]): attempt.redact(row["message"]) for row in fields.get("rows") or ()}
    error._overflowed = expect(int, fields.get("rejected", 0))
    if "row" in fields:
        error._current = [fields["row"]]
    return error


def _is_transient(error: BaseException) -> bool:
    if isinstance(error, ServerError):
        return error.status >= 500 or error.status in (408, 429)
    return isinstance(error, Unavailable)


async def _read_error(response: Response) -> ServerError:
    body = bytearray()
    while len(body) < _ERROR_BYTES_MAX and (chunk := await response.read()):
        body += chunk
    try:
        error = server_error(response.attempt, response.status, parse(body))
    except MALFORMED:
        text = response.attempt.redact(body.decode(errors="replace"))
        error = ServerError(response.attempt.node, response.status, "", f"the response is not Nyala's: {text[:200]!r}")
    if after := response.headers.get("Retry-After"):
        with suppress(ValueError, OverflowError):
            error._retry_after = float(after) if after.isdigit() else parsedate_to_datetime(after).timestamp() - time.time()
    return error
