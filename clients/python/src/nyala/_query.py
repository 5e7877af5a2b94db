"""The arguments of reads."""

import json
import operator
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any, Literal, NamedTuple, TypedDict

from ._where import Condition

_RECORD_WAIT_SECONDS = 2


class Record(NamedTuple):
    """A record in Kafka. A read with it as after waits until the table has its rows."""

    topic: str
    partition: int
    offset: int


class Lookup(TypedDict, total=False):
    """The keyword arguments of a get."""

    columns: Sequence[str]  # names or paths
    at: int | datetime | None  # reads the table as of then. An int is microseconds since 1970, such as the timestamp of a write
    after: int | datetime | Record | None  # waits for such a timestamp, or for a record
    deadline: float | None  # seconds for the entire call
    timeout: float | None  # replaces the client's


class Query(Lookup, total=False):
    """The keyword arguments of a scan. Without any, it reads all current rows."""

    where: Condition | None
    order: Literal["key", "key_desc"] | None
    limit: int | None


def parameters_of(arguments: Mapping[str, Any], allowed: frozenset[str]) -> dict[str, Any]:
    """Returns the parameters of a request, without those that are not set."""
    if unknown := arguments.keys() - allowed:
        raise TypeError(f"unknown arguments: {', '.join(sorted(unknown))}")
    given = {name: value for name, value in arguments.items() if value is not None}
    parameters: dict[str, Any] = {name: convert(given[name]) for name, convert in _CONVERSIONS.items() if name in given}
    if columns := terms("columns", given.get("columns", ())):
        if any("," in name for name in columns):
            raise ValueError(f"columns {columns!r}: want a list with one column in each element")
        parameters["columns"] = columns
    if "where" in given:
        if not isinstance(given["where"], Condition):
            raise TypeError('where takes a condition with placeholders, such as nyala.where("id = ?", 7)')
        parameters["where"] = [given["where"].text]
    if isinstance(after := given.get("after"), tuple):
        topic, partition, offset = after
        parameters |= {"after": f"{topic}:{partition}:{offset}", "timeout": f"{_RECORD_WAIT_SECONDS}s"}
    elif after is not None:
        parameters["after"] = str(_microseconds(after))
    return parameters


def node_waits(parameters: Mapping[str, object]) -> float:
    """Returns the seconds that a node may wait before it begins a read."""
    return _RECORD_WAIT_SECONDS if "timeout" in parameters else 0


def terms(argument: str, values: Sequence[str]) -> list[str]:
    if isinstance(values, str) or not all(listed := list(values)):
        raise ValueError(f"{argument} {values!r}: want a list with one term in each element")
    return listed


def body_of(value: object) -> bytes:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode()


def _integer(value: Any) -> int:
    return int(value) if isinstance(value, str) else operator.index(value)


def _microseconds(value: Any) -> int:
    if isinstance(value, str) and not value.isdigit():
        value = datetime.fromisoformat(value)
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise ValueError(f"the time {value} has no time zone")
        return (value - datetime.fromtimestamp(0, UTC)) // timedelta(microseconds=1)
    return _integer(value)


_CONVERSIONS: dict[str, Callable[[Any], object]] = {"at": _microseconds, "limit": _integer, "order": str}
