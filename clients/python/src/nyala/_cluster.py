"""A client's nodes and settings."""

import math
import random
import ssl
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from urllib.parse import urlsplit

from ._transport import Transport
from ._transport_blocking import BlockingTransport


class Cluster:
    def __init__(
        self,
        nodes: str | Sequence[str],
        token: str | Callable[[], str] | None,
        ca_file: str | None,
        cert_file: str | None,
        key_file: str | None,
        timeout: float,
        attempts: int | None,
        deadline: float | None,
    ) -> None:
        if not nodes or (attempts is not None and attempts < 1):
            raise ValueError("want at least one node and one attempt")
        if key_file and not cert_file:
            raise ValueError("key_file needs cert_file")
        check_seconds("timeout", timeout)
        check_seconds("deadline", deadline)
        scheme = "https" if token or ca_file or cert_file else "http"
        addresses = nodes.split(",") if isinstance(nodes, str) else nodes
        self.nodes = [_url(number, address, scheme) for number, address in enumerate(addresses, 1)]
        self.current = random.randrange(len(self.nodes))
        self.tls = ssl.create_default_context(cafile=ca_file) if any(node.startswith("https:") for node in self.nodes) else None
        if self.tls and cert_file:
            self.tls.load_cert_chain(cert_file, key_file)
        self.blocking = BlockingTransport(self.tls)
        self.timeout, self.attempts = timeout, attempts or 10
        self._token, self._deadline, self._timeouts_per_deadline = token, deadline, attempts or 2

    def token(self) -> str:
        token = (self._token() if callable(self._token) else self._token or "").strip()
        if not (token.isascii() and token.isprintable()):
            raise ValueError("the token has an invalid character")  # the HTTP library's error would quote it
        return token

    def deadline(self, timeout: float, body_bytes: int) -> float:
        """Returns the seconds that one request may take with its retries."""
        return self._deadline or max(30, timeout * self._timeouts_per_deadline) + body_bytes / (128 << 10)

    def call(self, transport: Transport, deadline: float | None = None, timeout: float | None = None) -> "Call":
        """Begins a call. A deadline that is not positive has passed, because callers compute it from the time that they have left."""
        if deadline is not None and math.isnan(deadline):
            raise ValueError("deadline: got NaN, want seconds")
        check_seconds("timeout", timeout or None)
        return Call(self, transport, timeout or self.timeout, None if deadline is None else time.monotonic() + deadline)


@dataclass
class Call:
    """What the requests of one public call have in common."""

    cluster: Cluster
    transport: Transport
    timeout: float
    expires: float | None  # the caller's deadline, by time.monotonic

    def expiry(self, body_bytes: int = 0) -> float:
        """Returns the deadline of a request that starts now."""
        return time.monotonic() + self.cluster.deadline(self.timeout, body_bytes) if self.expires is None else self.expires


def check_seconds(name: str, seconds: float | None) -> None:
    if seconds is not None and not 0 < seconds < math.inf:
        raise ValueError(f"{name}: got {seconds}, want a positive number of seconds")


def _url(number: int, address: str, scheme: str) -> str:
    url = urlsplit((address if "://" in address else f"{scheme}://{address}").rstrip("/"))
    if set(address) & set("@?#") or not url.hostname or url.scheme not in (scheme, "https") or url.port == 0:
        raise ValueError(f"node {number}: want host:port or {scheme}://host:port")  # its text may hold a password
    return url.geturl()
