"""Converts the JSON of rows to Python values."""

import base64
import json
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

from ._errors import Error

Row = dict[str, Any]
Converter = Callable[[Any], Any]


@dataclass(frozen=True)
class Field:
    """A column, or anything inside one."""

    name: str
    type: str
    kind: str  # the type without its parameters
    fields: Sequence["Field"]  # a list's element, a map's key and value, or a struct's fields
    precision: int = 0
    scale: int = 0
    merges: bool = False  # it has a merge rule


def fields_of(columns: list[Any]) -> list[Field]:
    """Converts the columns in a response."""
    fields = []
    for column in columns:
        kind = re.split("[<(]", column["type"])[0]
        precision, scale = map(int, re.findall(r"\d+", column["type"])) if kind == "decimal" else (0, 0)
        inside = fields_of(column.get("fields") or [])
        fields.append(Field(column["name"], column["type"], kind, inside, precision, scale, bool(column.get("merge"))))
    return fields


def _exact_integer(text: str) -> int | Decimal:
    try:
        return Decimal(text) if text == "-0" else int(text)
    except ValueError:  # int has a limit of digits
        return Decimal(text)


def _reject_constant(text: str) -> None:
    raise ValueError(f"{text} is not JSON")


_NEGATIVE_ZERO = re.compile(rb"-0[\s,\]}]")
_parse_fast = json.JSONDecoder(parse_float=Decimal, parse_constant=_reject_constant).decode
_parse_exact = json.JSONDecoder(parse_float=Decimal, parse_constant=_reject_constant, parse_int=_exact_integer).decode


def parse(text: bytes | bytearray) -> Any:
    """Parses JSON without rounding a number."""
    if not _NEGATIVE_ZERO.search(text):
        with suppress(ValueError):
            return _parse_fast(text.decode())
    return _parse_exact(text.decode())


def _plain(value: Any) -> Any:
    """Converts the numbers in a json column to floats, except those that would lose digits. It uses one stack frame for each level."""
    if isinstance(value, dict):
        return dict(zip(value, map(_plain, value.values()), strict=True))
    if isinstance(value, list):
        return list(map(_plain, value))
    return float(value) if isinstance(value, Decimal) and Decimal(repr(float(value))) == value else value


def _timestamp(text: str) -> datetime:
    value = datetime.fromisoformat(text)
    if value.tzinfo is None:
        raise ValueError(f"{text} has no time zone")
    return value


_SCALARS: dict[str, Converter] = {
    "float32": float,
    "float64": float,
    "decimal": Decimal,
    "binary": base64.b64decode,
    "uuid": UUID,
    "date": date.fromisoformat,
    "timestamp": _timestamp,
    "json": _plain,
}


def row_converter(fields: Sequence[Field]) -> Callable[[Row], Row]:
    """Returns a function that gives the values of a parsed row their columns' types, in place."""
    converters = [(field.name, convert) for field in fields if (convert := _converter(field))]

    def convert_row(row: Row) -> Row:
        for name, convert in converters:
            if (value := row.get(name)) is not None:
                try:
                    row[name] = convert(value)
                except (ValueError, TypeError, ArithmeticError) as error:
                    raise Error(f"column {name}: cannot read its value: {error}") from error
        return row

    return convert_row


def _converter(field: Field) -> Converter | None:
    """Returns None if parsed JSON already has the right type."""
    if field.kind == "struct":
        return row_converter(field.fields)
    if field.kind not in ("list", "map"):
        return _SCALARS.get(field.kind)
    convert = _converter(field.fields[-1])
    if convert is None:
        return None
    if field.kind == "list":
        return lambda items: [None if item is None else convert(item) for item in items]
    return lambda items: {key: None if item is None else convert(item) for key, item in items.items()}


def restore(fields: Sequence[Field], line: bytes) -> Row:
    """Decodes a row that this client has encoded. A value that only a node can parse stays as it was written."""
    row = json.loads(line, parse_int=_exact_integer, parse_float=lambda text: float(text) if repr(float(text)) == text else Decimal(text))
    return _restore_fields(fields, row)


def _restore_fields(fields: Sequence[Field], row: Row) -> Row:
    return row | {field.name: _restore(field, row[field.name]) for field in fields if field.name in row}


def _restore(field: Field, value: Any) -> Any:
    match field.kind, value:
        case "struct", dict():
            return _restore_fields(field.fields, value)
        case "list", list():
            return [_restore(field.fields[0], item) for item in value]
        case "map", dict():
            return {key: _restore(field.fields[1], item) for key, item in value.items()}
        case "map", list():
            pairs = [(entry["key"], entry["value"]) if isinstance(entry, dict) else entry for entry in value]
            return {key: _restore(field.fields[1], item) for key, item in pairs}
        case "decimal", int() | float():
            return Decimal(repr(value))
        case kind, str() if kind in _SCALARS:
            with suppress(ValueError, ArithmeticError):
                return _SCALARS[kind](value)
    return value
