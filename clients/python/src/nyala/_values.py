"""Python values in rows and in conditions."""

import base64
import json
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import Any
from urllib.parse import quote
from uuid import UUID

Row = dict[str, Any]


def _text(value: object) -> str:
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise ValueError(f"the time {value} has no time zone")
        return value.astimezone(UTC).isoformat()
    if isinstance(value, bytes | bytearray | memoryview):
        return base64.b64encode(value).decode()
    if isinstance(value, date | UUID):
        return str(value)
    raise TypeError(f"no column takes a value of type {type(value).__name__}")


_leaf = json.JSONEncoder(ensure_ascii=False, default=_text).encode


def encode(value: object) -> str:
    """Returns JSON. The json module could write a Decimal only as a string or a float."""
    if isinstance(value, Mapping):
        return "{" + ",".join(f"{_leaf(str(key))}:{encode(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(encode, value)) + "]"
    text = format(value, "f") if isinstance(value, Decimal) else _leaf(value)
    return f'"{text}"' if text in ("NaN", "Infinity", "-Infinity") else text


decode = json.JSONDecoder(parse_float=Decimal, parse_int=lambda text: Decimal(text) if text == "-0" else int(text)).decode


def _plain(value: Any) -> Any:
    """Converts the numbers in a json column to floats, except those that would lose digits."""
    if isinstance(value, dict):
        return {key: _plain(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_plain(item) for item in value]
    return float(value) if isinstance(value, Decimal) and Decimal(repr(float(value))) == value else value


_SCALARS: dict[str, Callable[[Any], Any]] = {
    "float32": float,
    "float64": float,
    "decimal": Decimal,
    "binary": base64.b64decode,
    "uuid": UUID,
    "date": date.fromisoformat,
    "timestamp": datetime.fromisoformat,
    "json": _plain,
}


def convert(column: Row, value: Any) -> Any:
    """Converts decoded JSON to the Python type of a column in a table's schema."""
    if value is None:
        return None
    kind, fields = column["type"].partition("<")[0].partition("(")[0], column.get("fields", ())
    if kind == "list":
        return [convert(fields[0], item) for item in value]
    if kind == "map":
        return {key: convert(fields[1], item) for key, item in value.items()}
    if kind == "struct":
        by_name = {field["name"]: field for field in fields}
        return {name: convert(by_name[name], item) for name, item in value.items()}
    return _SCALARS[kind](value) if kind in _SCALARS else value


def resolve(columns: list[Row], path: str) -> Row:
    """Returns the column that describes the values of a name or a path."""
    if path.lower().startswith("size("):
        return {"type": "int64"}
    column: Row = {"type": "struct", "fields": columns}
    spread = False
    for step in re.findall(r"""'(?:[^']|'')*'|"(?:[^"]|"")*"|[^.\[\]]+""", path):
        while column["type"].startswith("list"):
            column, spread = column["fields"][0], True
        fields, name = column["fields"], step.strip("'\"")
        named = {field["name"].lower(): field for field in fields} | {field["name"]: field for field in fields}
        column = fields[1] if column["type"].startswith("map") else named.get(name) or named[name.lower()]
    return {"type": "list", "fields": [column]} if spread else column


@dataclass(frozen=True)
class Column:
    """An argument of where that names a column, or a field as in geo.country."""

    name: str


@dataclass(frozen=True)
class Condition:
    """The result of where."""

    text: str


_PLACEHOLDER = re.compile(r"""'[^']*'|"[^"]*"|`[^`]*`|[‘’‚‛][^‘’‛]*[‘’‛]|[“”„‟«»][^“”‟«»]*[“”‟«»]|\?""")


def where(text: str, *arguments: object) -> Condition:
    """Returns a condition in which each ? outside quotes stands for an argument.

    An argument is always a value, unless it is a Column. A list, tuple or set is a list, as in where("id in ?", ids). It must not be
    empty. After =, None means is null.
    """
    if (wanted := _PLACEHOLDER.findall(text).count("?")) != len(arguments):
        raise ValueError(f"condition {text!r}: got {len(arguments)} arguments for {wanted} placeholders")
    literals = map(_literal, arguments)
    return Condition(_PLACEHOLDER.sub(lambda found: next(literals) if found[0] == "?" else found[0], text))


def _literal(value: object) -> str:
    if isinstance(value, Column):
        if not value.name.replace(".", "_").isidentifier():
            raise ValueError(f"{value.name!r} is not the name of a column")
        return f'"{value.name}"'
    if isinstance(value, list | tuple | set | frozenset):
        if not value:
            raise ValueError("a list in a condition must not be empty")
        return "(" + ", ".join(map(_literal, value)) + ")"
    if value is None:
        return "null"
    text = encode(value)
    return "'" + quote(json.loads(text) if text.startswith('"') else text, safe="") + "'::value"
