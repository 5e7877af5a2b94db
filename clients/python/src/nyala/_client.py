"""The client, and its connections for DuckDB."""

import ssl
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Self

from ._http import Cluster, Response
from ._table import Table

if TYPE_CHECKING:
    from duckdb import DuckDBPyConnection


class Client:
    """A cluster's tables. Threads may share it, but a forked process needs its own.

    A node is host:port or a URL. With a token or a certificate, host:port means https. A function as the token is called for each
    request. A node may make no progress for timeout seconds, and a request is sent at most attempts times, to all nodes together.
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
        attempts: int = 10,
    ) -> None:
        tls = ssl.create_default_context(cafile=ca_file) if token or ca_file or cert_file else None
        if tls and cert_file:
            tls.load_cert_chain(cert_file, key_file)
        elif key_file:
            raise ValueError("key_file needs cert_file")
        self._cluster = Cluster(nodes.split(",") if isinstance(nodes, str) else nodes, token, tls, timeout, attempts)
        self._ca_file, self._cert_file = ca_file, cert_file

    def table(self, name: str) -> Table:
        """Returns a handle for a table. Keep it, because it caches the types of the columns."""
        return Table(self._cluster, name)

    def duckdb(self) -> "DuckDBPyConnection":
        """Returns a DuckDB connection in which the live tables are attached. It stays with one node."""
        import duckdb

        db = duckdb.connect()
        self._attach(db)
        return db

    def _attach(self, db: Any) -> None:
        def literal(text: str) -> str:
            return "'" + text.replace("'", "''") + "'"

        def node_of(response: Response) -> str:
            response.read()
            return response.node.name

        if self._cert_file:
            raise ValueError("DuckDB cannot present a client certificate")
        endpoint, login = self._cluster.request("GET", "/api/v1/tables", node_of) + "/iceberg", "AUTHORIZATION_TYPE 'none'"
        if self._ca_file:
            db.execute(f"SET ca_cert_file = {literal(self._ca_file)}")
        if token := self._cluster.token():
            db.execute("CREATE SECRET nyala (TYPE iceberg, TOKEN ?)", [token])  # errors quote the statement, but not its parameters
            login = "SECRET nyala"
        db.execute(f"ATTACH '' AS nyala (TYPE iceberg, ENDPOINT {literal(endpoint)}, {login}, DEFAULT_SCHEMA 'main')")
        db.execute("USE nyala.main; SET TimeZone = 'UTC'")

    def close(self) -> None:
        """Closes the idle connections."""
        self._cluster.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
