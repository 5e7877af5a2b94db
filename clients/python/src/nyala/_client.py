"""The clients, and connections for DuckDB."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Self

from ._cluster import Cluster
from ._request import Request
from ._routes import Routes
from ._table import Table
from ._table_asyncio import AsyncTable
from ._transport import run

if TYPE_CHECKING:
    from duckdb import DuckDBPyConnection


class Client:
    """A cluster's tables. Threads and forked processes may share it.

    A node is host:port or a URL. With a token or a certificate, host:port means https. A function as the token is called for each
    request. A node may make no progress for timeout seconds. A request is sent at most attempts times, by default 10, to all nodes
    together, and within deadline seconds. That is by default at least 30, and grows with timeout, attempts and the request's size.
    """

    def __init__(
        self,
        nodes: str | Sequence[str],
        *,
        token: str | Callable[[], str] | None = None,
        ca_file: str | None = None,
        cert_file: str | None = None,
        key_file: str | None = None,
        timeout: float = 15,
        attempts: int | None = None,
        deadline: float | None = None,
    ) -> None:
        self._cluster = Cluster(nodes, token, ca_file, cert_file, key_file, timeout, attempts, deadline)
        self._ca_file, self._cert_file = ca_file, cert_file

    def table(self, name: str) -> Table:
        """Returns a handle for a table. Keep it, because it caches the types of the columns."""
        return Table(Routes(self._cluster, name), self._cluster.blocking)

    def duckdb(self, *, time_zone: str = "UTC") -> "DuckDBPyConnection":
        """Returns a DuckDB connection in which the live tables are attached. It stays with one node.

        Its queries show times, and begin days, in time_zone, such as "Europe/Berlin".
        """
        import duckdb

        db = duckdb.connect()
        self._attach(db, time_zone)
        return db

    def _attach(self, db: Any, time_zone: str) -> None:
        def literal(text: str) -> str:
            return "'" + text.replace("'", "''") + "'"

        if self._cert_file:
            raise ValueError("DuckDB cannot present a client certificate")
        request = Request(self._cluster.call(self._cluster.blocking), "GET", "/api/v1/tables")
        endpoint, login = run(request.json(lambda _, response: response.attempt.node)) + "/iceberg", "AUTHORIZATION_TYPE 'none'"
        if self._ca_file:
            db.execute(f"SET ca_cert_file = {literal(self._ca_file)}")
        if token := self._cluster.token():
            db.execute("CREATE SECRET nyala (TYPE iceberg, TOKEN ?)", [token])  # errors quote the statement, but not its parameters
            login = "SECRET nyala"
        db.execute(f"ATTACH '' AS nyala (TYPE iceberg, ENDPOINT {literal(endpoint)}, {login}, DEFAULT_SCHEMA 'main')")
        db.execute(f"USE nyala.main; SET GLOBAL TimeZone = {literal(time_zone)}")  # GLOBAL also applies to db.cursor()

    def close(self) -> None:
        """Closes the idle connections."""
        self._cluster.blocking.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient:
    """A Client for asyncio, which needs the extra of that name. Tasks, event loops and forked processes may share it."""

    def __init__(
        self,
        nodes: str | Sequence[str],
        *,
        token: str | Callable[[], str] | None = None,
        ca_file: str | None = None,
        cert_file: str | None = None,
        key_file: str | None = None,
        timeout: float = 15,
        attempts: int | None = None,
        deadline: float | None = None,
    ) -> None:
        from ._transport_asyncio import AsyncioTransport

        self._cluster = Cluster(nodes, token, ca_file, cert_file, key_file, timeout, attempts, deadline)
        self._transport = AsyncioTransport(self._cluster.tls)

    def table(self, name: str) -> AsyncTable:
        """Returns a handle for a table. Keep it, because it caches the types of the columns."""
        return AsyncTable(Routes(self._cluster, name), self._transport)

    async def close(self) -> None:
        """Closes the connections of the running event loop, including those in use."""
        self._cluster.blocking.close()
        await self._transport.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
