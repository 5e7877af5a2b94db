"""Encodes rows and keys as JSON, by the types of their columns."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date
from decimal import Decimal
from functools import partial
from json.encoder import encode_basestring
from typing import Any
from uuid import UUID

from ._decode import Field, fields_of, parse, row_converter
from ._errors import Rejected
from ._scalars import BYTES, NATIVE, SCALARS, Mismatch, any_scalar, canonical, is_missing, json_of, native, text_of

ROWS_MAX, BYTES_MAX = 250_000, 16 << 20  # a node's limits of one request
_WITH_NAN = {float, Decimal}

Encoder = Callable[[Any], str]  # takes a native value that is not missing
Leaves = Callable[[Field], Encoder]  # returns the encoder for a field that is not a list, a map or a struct


class Schema:
    """One version of a table's columns."""

    def __init__(self, response: Any) -> None:
        self._response = response
        self.tag: str = response["tag"]
        self.columns = fields_of(response["columns"])
        self._sums: list[str] = [column["name"] for column in response["columns"] if column.get("merge") == "sum"]
        self.convert = row_converter(self.columns)
        self._row = _object(self.columns, row_leaf, "a column of the table")
        key = [column for column in self.columns if column.name in response["primary_key"]]
        self._key = _object(key, _key_leaf, "a column of the primary key")

    def sums(self, op: str | None) -> list[str]:
        """Returns the columns to which an operation adds."""
        return self._sums if str(op).lower() == "merge" else []

    def line(self, row: object, number: int) -> bytes:
        """Returns a line of NDJSON. number names the row in an error."""
        try:
            line = (self._row(row) + "\n").encode()
        except Mismatch as mismatch:
            raise bad_row(number, mismatch) from None
        if len(line) > BYTES_MAX:
            raise too_large(f"row {number}: got {len(line)} bytes, want at most {BYTES_MAX}")
        return line

    def key(self, key: object, number: int) -> bytes:
        try:
            return self._key(key).encode()
        except Mismatch as mismatch:
            raise Rejected("", 400, "bad_request", f"key {number}: {mismatch.describe()}") from None

    def __reduce__(self) -> tuple[Any, ...]:
        return Schema, (self._response,)


def bad_row(number: int, mismatch: Mismatch) -> Rejected:
    return Rejected("", 400, "bad_row", f"row {number}: {mismatch.describe()}")


def too_large(message: str) -> Rejected:
    return Rejected("", 413, "too_large", message)


def encoder(field: Field, leaves: Leaves) -> Encoder:
    if field.kind == "struct":
        encode = _object(field.fields, leaves, "a field of the struct")
    elif field.kind in ("list", "map"):
        encode = partial(_list if field.kind == "list" else _map, _or_null(field.fields[-1], leaves))
    else:
        return leaves(field)
    return lambda value: _nested_text(field, value) if isinstance(value, str) else encode(value)


def _or_null(field: Field, leaves: Leaves) -> Callable[[object], str]:
    """Returns an encoder that also takes missing values."""
    encode = encoder(field, leaves)
    return lambda value: "null" if is_missing(field, value) else encode(value)


def row_leaf(field: Field) -> Encoder:
    if field.kind == "json":
        return document
    return partial(SCALARS.get(field.kind, any_scalar), field)  # the node checks a type that is newer than this client


def _key_leaf(field: Field) -> Encoder:
    encode = row_leaf(field)

    def encode_key(value: object) -> str:
        if field.kind == "timestamp" and type(value) in (int, float, Decimal, str):  # the node checks the unit
            return json_of(value, field.type)
        text = encode(value)
        converted = canonical(field, value)
        return text if converted is value else encode(converted)

    return encode_key


def _object(fields: Sequence[Field], leaves: Leaves, want: str) -> Encoder:
    members = {field.name: (encode_basestring(field.name) + ":", field, encoder(field, leaves)) for field in fields}

    def encode_object(row: object) -> str:
        if type(row) is not dict and not isinstance(row, Mapping):
            raise Mismatch(row, "a dict")
        parts = []
        for name, value in row.items():
            if name not in members:
                name = _name(name)
                if name not in members or name in row:
                    raise Mismatch(name, f"{want}, once: {', '.join(members):.200}")
            prefix, field, encode = members[name]
            try:
                if type(value) not in NATIVE:
                    value = native(value)
                missing = value is None or (type(value) in _WITH_NAN and is_missing(field, value))  # most values skip the call
                parts.append(prefix + ("null" if missing else encode(value)))
            except Mismatch as mismatch:
                mismatch.path = f".{name}{mismatch.path}"
                raise
        return "{" + ",".join(parts) + "}"

    return encode_object


def _item(encode: Encoder, step: int | str, value: object) -> str:
    try:
        return encode(native(value))
    except Mismatch as mismatch:
        mismatch.path = f"[{step!r:.60}]{mismatch.path}"
        raise


def _list(encode: Encoder, items: object) -> str:
    if not isinstance(items, list | tuple):
        raise Mismatch(items, "a list")
    return "[" + ",".join([_item(encode, index, item) for index, item in enumerate(items)]) + "]"


def _map(encode: Encoder, items: object) -> str:
    if isinstance(items, list | tuple):
        return _entries(encode, items)
    if not isinstance(items, Mapping):
        raise Mismatch(items, "a dict")
    pairs = zip(_distinct(map(_name, items)), items.values(), strict=True)
    return "{" + ",".join([f"{encode_basestring(name)}:{_item(encode, name, item)}" for name, item in pairs]) + "}"


def _entries(encode: Encoder, entries: Sequence[Any]) -> str:
    """Encodes a map that is a list of entries, as in Arrow and Polars."""
    names, parts = [], []
    for entry in entries:
        match entry:
            case [key, value] | {"key": key, "value": value} if len(entry) == 2:
                names.append(text_of(native(key), "text as a key"))
                texts = {"key": json_of(native(key), "text as a key"), "value": _item(encode, names[-1], value)}
            case _:
                raise Mismatch(entries, "a dict, or pairs of a key and a value")
        if isinstance(entry, Mapping):
            parts.append("{" + ",".join(f'"{name}":{texts[name]}' for name in entry) + "}")
        else:
            parts.append("[" + ",".join(texts.values()) + "]")
    _distinct(names)
    return "[" + ",".join(parts) + "]"


def _name(key: object) -> str:
    key = native(key)
    return str(key) if isinstance(key, int | float | Decimal | date | UUID) else text_of(key, "text as a key")


def _distinct(names: Iterable[str]) -> Iterable[str]:
    seen: dict[str, None] = {}
    for name in names:
        if name in seen:
            raise Mismatch(name, "keys that differ as text")
        seen[name] = None
    return seen


def _nested_text(field: Field, text: str) -> str:
    """Passes on the JSON text of a nested value, which the node parses."""
    with suppress(ValueError, ArithmeticError, RecursionError):
        if isinstance(parse(text.encode()), list | dict):
            return encode_basestring(text)
    raise Mismatch(text, field.type)


def document(value: object) -> str:
    try:
        return _json(value)
    except RecursionError:
        raise Mismatch(value, "json that is less deeply nested, and does not contain itself") from None


def _json(value: object) -> str:
    """Uses one stack frame for each level, unlike _list and _map, because a node takes 512 levels."""
    value = native(value)
    if value is None:
        return "null"
    if isinstance(value, str):
        return json_of(value, "json")
    if isinstance(value, list | tuple):
        return "[" + ",".join([*map(_json, value)]) + "]"
    if isinstance(value, Mapping):
        members = [*zip(_distinct(map(_name, value)), map(_json, value.values()), strict=True)]
        return "{" + ",".join([f"{encode_basestring(name)}:{text}" for name, text in members]) + "}"
    if isinstance(value, BYTES) or (isinstance(value, float | Decimal) and not _is_finite(value)):
        raise Mismatch(value, "json, which has no bytes, NaN or infinity")
    return json_of(value, "json")


def _is_finite(number: float | Decimal) -> bool:
    return math.isfinite(number) if isinstance(number, float) else number.is_finite()
