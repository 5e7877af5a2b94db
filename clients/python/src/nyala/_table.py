"""Gets, scans and puts."""

from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from itertools import chain
from typing import TYPE_CHECKING, Literal, TypedDict, TypeVar, Unpack
from urllib.parse import quote

from ._errors import Error, Unavailable
from ._http import Cluster, Response
from ._values import Condition, Row, convert, decode, encode, resolve
from ._writer import Op, Writer

if TYPE_CHECKING:
    import pyarrow

T = TypeVar("T")


class Query(TypedDict, total=False):
    """The keyword arguments of a scan. Without any, it reads all current rows."""

    columns: Sequence[str]  # names or paths
    where: Condition
    order: Literal["key", "key_desc"]
    limit: int
    at: int  # microseconds since 1970, such as the timestamp of a write
    timeout: float  # replaces the client's, for a scan that may find no row for longer


@dataclass(frozen=True)
class Page:
    rows: list[Row]
    next: str | None  # the cursor of the next page; None after the last
    at: int  # the same for all pages of a scan


@dataclass(frozen=True)
class Written:
    rows: int
    ignored: int  # rows that changed nothing
    timestamp: int  # all rows are visible from then on


class Table:
    """Reads and writes the rows of one table. Threads may share it."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster, self._path = cluster, "/api/v1/tables/" + quote(name, safe="")
        self._schema: tuple[str, list[Row], dict[str, Row]] = ("", [], {})  # its version, its columns, and those resolved by name

    def get(self, key: Mapping[str, object], *, columns: Sequence[str] = (), at: int | None = None) -> Row | None:
        """Returns the row with a key, or None if there is none."""
        return self.get_many([key], columns=columns, at=at)[0]

    def get_many(self, keys: Iterable[Mapping[str, object]], *, columns: Sequence[str] = (), at: int | None = None) -> list[Row | None]:
        """Returns the rows of up to 10,000 keys in their order, with None for an absent key."""
        if not (keys := list(keys)):
            return []
        body = encode({"keys": keys, "columns": _names(columns)}).encode()
        response, text = self._cluster.request("POST", self._path + "/get", _complete, {"at": at}, body)
        typed = self._converter(response)
        return [None if row is None else typed(row) for row in decode(text.decode())["rows"]]

    def scan(self, **query: Unpack[Query]) -> Generator[Row, None, None]:
        """Streams rows. If the node fails after the first, it raises Unavailable, because another node would repeat rows."""

        def begin(response: Response) -> tuple[Response, bytes, Generator[bytes, None, None]]:
            chunks = response.chunks()
            return response, next(chunks, b""), chunks

        response, first, chunks = self._scan(begin, query)
        with closing(chunks):
            yield from self._rows(response, chain([first], chunks))

    def page(self, cursor: str | None = None, **query: Unpack[Query]) -> Page:
        """Returns up to limit rows, by default in key order. The first page has no cursor."""
        response, text = self._scan(_complete, {"order": "key", **query}, cursor=cursor or "start")
        return Page(list(self._rows(response, [text])), response.headers["Nyala-Cursor"], int(response.headers["Nyala-Timestamp"]))

    def arrow(self, **query: Unpack[Query]) -> "pyarrow.Table":
        """Returns the rows of a scan as an Arrow table."""
        import pyarrow

        return pyarrow.ipc.open_stream(self._scan(Response.read, query, format="arrow")).read_all()

    def put(
        self,
        rows: Mapping[str, object] | Iterable[Mapping[str, object]],
        *,
        op: Op = "upsert",
        source: str | None = None,
        sequence: int | None = None,
        resend: bool = False,
    ) -> Written:
        """Writes one row or several in one request.

        With a source and a sequence, the rows take effect once, however often they are sent. Without them, a write whose outcome is
        unknown is retried only with resend. It may then take effect twice, and the second time after a later write of its key.
        """
        body = "".join(encode(row) + "\n" for row in ([rows] if isinstance(rows, Mapping) else rows)).encode()
        return self._write(body, op, source, sequence, resend)

    def writer(
        self,
        source: str,
        *,
        op: Op = "upsert",
        flush_rows: int = 10_000,
        flush_bytes: int = 1 << 20,
        flush_age: float = 1,
        replay: bool = False,
    ) -> Writer:
        """Returns a Writer that continues after the source's last batch.

        Keep the source across restarts, because a table has a limit of sources, and use it in one Writer at a time. replay promises
        that the caller resumes the same input at the position. The Writer can then complete a batch that a crash has interrupted.
        """
        return Writer(self, source, op, flush_rows, flush_bytes, flush_age, replay)

    def delete_source(self, source: str) -> None:
        """Forgets a source, whose next Writer starts at position 0. A request of it that is under way would be applied again."""
        self._source("DELETE", source, Response.read)

    def _source(self, method: str, source: str, read: Callable[[Response], T]) -> T:
        return self._cluster.request(method, f"{self._path}/sources/{quote(source, safe='')}", read)

    def _write(self, body: bytes, op: Op, source: str | None, sequence: int | None, resend: bool = False) -> Written:
        query = {"op": op, "source": source, "sequence": sequence}
        out = self._cluster.request("POST", self._path + "/rows", Response.json, query, body, writes=True, once=not (source or resend))
        return Written(out["rows"], out["ignored"], out["timestamp"])

    def _scan(self, read: Callable[[Response], T], query: Query, **more: str) -> T:
        if unknown := query.keys() - Query.__optional_keys__:
            raise TypeError(f"unknown arguments: {', '.join(sorted(unknown))}")
        condition: object = query.get("where")
        if not isinstance(condition, Condition | None):
            raise TypeError('where takes a condition with placeholders, such as nyala.where("id = ?", 7)')
        parameters = {name: query.get(name) for name in ("order", "limit", "at")} | more
        parameters |= {"columns": ",".join(_names(query.get("columns") or ())) or None, "where": condition and condition.text}
        return self._cluster.request("GET", self._path + "/rows", read, parameters, timeout=query.get("timeout"))

    def _rows(self, response: Response, chunks: Iterable[bytes]) -> Generator[Row, None, None]:
        typed, partial = self._converter(response), bytearray()
        for chunk in chunks:
            *lines, rest = chunk.split(b"\n")
            for line in lines:
                yield typed(decode((partial + line).decode()))
                partial.clear()
            partial += rest
        if partial:
            raise Unavailable(f"{response.node.name}: the response ends within a row")

    def _converter(self, response: Response) -> Callable[[Row], Row]:
        """Returns a function that types the values of a row. JSON alone does not tell a time from a text."""
        if (version := response.headers["Nyala-Schema"]) != self._schema[0]:
            self._schema = version, self._cluster.request("GET", self._path, Response.json)["schema"]["columns"], {}
        _, columns, resolved = self._schema

        def typed(row: Row) -> Row:
            try:
                for name in row.keys() - resolved.keys():
                    resolved[name] = resolve(columns, name)
                return {name: convert(resolved[name], value) for name, value in row.items()}
            except (LookupError, TypeError, ValueError, ArithmeticError) as error:
                self._schema = "", [], {}
                raise Error(f"the table's columns have changed, so repeat the read: {error!r}") from error

        return typed


def _complete(response: Response) -> tuple[Response, bytes]:
    return response, response.read()


def _names(columns: Sequence[str]) -> list[str]:
    if isinstance(columns, str) or any(not name or "," in name for name in columns):
        raise ValueError(f"columns {columns!r}: want a list with one column in each element")
    return list(columns)
