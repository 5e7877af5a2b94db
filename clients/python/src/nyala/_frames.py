"""Frames of pandas, Polars and Arrow.

A column whose Arrow type and range prove that it fits is sent as it is. Any other is checked value by value, by the rules for rows, and
sent as text. So the rules exist once, and an error names its row.
"""

import json
import sys
from collections.abc import Iterable
from contextlib import suppress
from typing import Any
from uuid import UUID

from ._decode import Field, parse
from ._encode import BYTES_MAX, Encoder, Schema, bad_row, encoder, row_leaf, too_large
from ._scalars import DAYS, FLOAT_LIMITS, INTEGER_LIMITS, Mismatch, canonical, is_missing, native, text_of

try:
    import pyarrow
    from pyarrow import compute, types
except ImportError as missing:
    raise ImportError("frames need pyarrow: install the client with the extra [arrow]") from missing

_UNITS_PER_DAY = {"s": 86_400, "ms": 86_400 * 10**3, "us": 86_400 * 10**6, "ns": 86_400 * 10**9}
_EXACT_INTEGERS = {16: 2**11, 32: 2**24, 64: 2**53}  # by the width of a float


def to_pandas(table: pyarrow.Table) -> Any:
    """NumPy's types would turn integers with a null into floats, and confuse null with NaN."""
    import pandas

    return _uuids_as_text(table).to_pandas(types_mapper=pandas.ArrowDtype)


def to_polars(table: pyarrow.Table) -> Any:
    import polars

    table = _uuids_as_text(table)
    return polars.from_arrow(table.cast(pyarrow.schema(map(_without_extensions, table.schema))))


def _without_extensions(field: pyarrow.Field) -> pyarrow.Field:
    """Turns nested UUIDs into their bytes, because Polars 1 panics on them."""
    have = field.type
    if types.is_map(have):
        return field.with_type(pyarrow.map_(have.key_field, _without_extensions(have.item_field)))
    if types.is_list(have):
        return field.with_type(pyarrow.list_(_without_extensions(have.value_field)))
    if types.is_struct(have):
        return field.with_type(pyarrow.struct(map(_without_extensions, have)))
    return field.with_type(getattr(have, "storage_type", have))


def _uuids_as_text(table: pyarrow.Table) -> pyarrow.Table:
    """Neither library has a type for UUIDs."""
    for index, field in enumerate(table.schema):
        if field.type == pyarrow.uuid():
            texts = [None if value is None else str(value) for value in table.column(index).to_pylist()]
            table = table.set_column(index, field.name, pyarrow.array(texts, pyarrow.large_string()))
    return table


class Columns:
    """The columns of a frame, each an Arrow array or a list."""

    def __init__(self, frame: Any) -> None:
        pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
        self._columns: list[tuple[Any, Any]]
        if pandas and isinstance(frame, pandas.DataFrame):
            levels = [(name, level) for level, name in enumerate(frame.index.names) if name is not None and name not in frame.columns]
            index = [(name, frame.index.get_level_values(level)) for name, level in levels]
            self._columns = [(name, _from_pandas(series)) for name, series in [*index, *frame.items()]]
        elif polars and isinstance(frame, polars.DataFrame):
            self._columns = [(series.name, _from_polars(series)) for series in frame.get_columns()]
        else:
            frame = pyarrow.table(frame)
            self._columns = _from_arrow(frame)
        if len(frame) and not self._columns:
            raise bad_row(1, Mismatch([], "columns"))

    def names(self) -> list[Any]:
        return [name for name, _ in self._columns]

    def encode(self, schema: Schema, start: int) -> "_Parts":
        """Validates the rows from start on."""
        fields, arrays = {column.name: column for column in schema.columns}, {}
        for name, values in self._columns:
            if name not in fields or name in arrays:
                raise bad_row(start + 1, Mismatch(name, f"a column of the table, once: {', '.join(fields):.200}"))
            arrays[name] = _column(fields[name], values[start:], start + 1)
        table = pyarrow.table(arrays)
        _check_row_sizes(table, start + 1)
        return _Parts(table)


def _from_pandas(series: Any) -> Any:
    if series.dtype != object:  # for objects, Arrow would infer one type and convert the others to it
        with suppress(pyarrow.ArrowException, TypeError, ValueError, OverflowError):
            array = pyarrow.array(series, from_pandas=True)
            if not getattr(array.type, "extension_name", "").startswith("pandas."):  # a period is stored as a number
                return array
    return [None if absent else value for value, absent in zip(series, series.isna(), strict=True)]


def _from_polars(series: Any) -> Any:
    import polars

    if series.dtype != polars.Object:  # Arrow would get their addresses
        with suppress(pyarrow.ArrowException):
            return series.to_arrow(compat_level=polars.CompatLevel.oldest())
    return series.to_list()


def _from_arrow(table: pyarrow.Table) -> list[tuple[Any, Any]]:
    """Treats the index of a table that came from pandas like that of a frame."""
    indexes = (table.schema.pandas_metadata or {}).get("index_columns", [])
    unnamed = [index for index in indexes if isinstance(index, str) and index.startswith("__index_level_")]
    columns = [(name, column) for name, column in zip(table.column_names, table.columns, strict=True) if name not in unnamed]
    for index in indexes:
        if isinstance(index, dict) and index["name"] not in (None, *table.column_names):  # a sort or a filter would not have updated it
            raise bad_row(1, Mismatch(index["name"], "that index as a column: convert the frame with preserve_index=True"))
    return columns


def _column(field: Field, values: Any, first: int) -> Any:
    if isinstance(values, list):
        return _by_value(field, values, first, _EXACT_INTEGERS[64])
    with suppress(pyarrow.ArrowInvalid, pyarrow.ArrowNotImplementedError):
        if types.is_dictionary(values.type):  # each part would repeat the dictionary
            values = values.cast(values.type.value_type)
        if (proven := _by_type(field, values)) is not None:
            return proven
    exact = _EXACT_INTEGERS[values.type.bit_width if types.is_floating(values.type) else 64]
    with suppress(OverflowError, ValueError):  # _by_value finds the row
        values = values.to_pylist()
    return _by_value(field, values, first, exact)


def _by_type(field: Field, array: Any) -> Any:
    """Returns an array if all its values certainly fit. Otherwise it returns None, or a cast fails."""
    kind, have = field.kind, array.type
    is_bytes = have in (pyarrow.binary(), pyarrow.large_binary(), pyarrow.binary_view())
    if kind in INTEGER_LIMITS:
        exact = types.is_integer(have) or (types.is_floating(have) and _below(array, _EXACT_INTEGERS[have.bit_width]))
        return array.cast(kind) if exact else None
    if kind == "string" and (is_bytes or have in (pyarrow.string(), pyarrow.large_string(), pyarrow.string_view())):
        return array.cast(pyarrow.large_string())
    if kind == "binary" and is_bytes:
        return array.cast(pyarrow.large_binary())
    if kind in FLOAT_LIMITS:
        fits = types.is_integer(have) or (types.is_floating(have) and (kind == "float64" or _below(array, FLOAT_LIMITS[kind])))
    elif kind == "decimal":
        fits = types.is_decimal(have) and 0 <= have.scale <= field.scale and have.precision - have.scale <= field.precision - field.scale
    elif kind == "timestamp":
        fits = types.is_timestamp(have) and have.tz and _in_years(array.cast("int64"), _UNITS_PER_DAY[have.unit])
        array = array.cast(pyarrow.timestamp(have.unit, "UTC")) if fits else array
    elif kind == "date":
        fits = types.is_date32(have) and _in_years(array.cast("int32"), 1)
    else:
        fits = (kind == "bool" and types.is_boolean(have)) or (kind == "uuid" and have == pyarrow.uuid())
    return array if fits else None


def _below(array: Any, limit: float) -> bool:
    return bool((compute.max(compute.abs(array)).as_py() or 0) < limit)


def _in_years(array: Any, units_per_day: int) -> bool:
    return all((bound or 0) // units_per_day in DAYS for bound in compute.min_max(array).as_py().values())


def _by_value(field: Field, values: Iterable[object], first: int, exact: int) -> Any:
    encode = encoder(field, _leaf)
    cells = []
    for number, value in enumerate(values, first):
        try:
            cells.append(_cell(field, encode, native(value), exact))
        except Mismatch as mismatch:
            mismatch.path = field.name + mismatch.path
            raise bad_row(number, mismatch) from None
    return pyarrow.array(cells, pyarrow.large_binary() if field.kind == "binary" else pyarrow.large_string())


def _cell(field: Field, encode: Encoder, value: Any, exact: int) -> str | bytes | None:
    if is_missing(field, value):
        return None
    if isinstance(value, float) and value.is_integer() and field.kind not in (*FLOAT_LIMITS, "json"):
        if abs(value) >= exact:
            raise Mismatch(value, f"{field.type}: a float of this size may have lost digits, so use a type such as Int64")
        value = int(value)  # pandas turns integers with a null into floats
    text = encode(value)
    if field.kind == "binary":
        return bytes(value)
    if field.kind == "json":
        return text
    if field.kind in (*INTEGER_LIMITS, "string", "date"):
        return text_of(canonical(field, value), field.type)
    return str(json.loads(text)) if text.startswith('"') else text


def _leaf(field: Field) -> Encoder:
    """Adds the forms in which Arrow holds JSON and UUIDs to those of a row."""
    encode = row_leaf(field)
    if field.kind == "json":
        return lambda value: _json_text(value) if isinstance(value, str) else encode(value)
    if field.kind == "uuid":
        return lambda value: encode(UUID(bytes=value) if isinstance(value, bytes) and len(value) == 16 else value)
    return encode


def _json_text(text: str) -> str:
    try:
        parse(text.encode())
    except (ValueError, ArithmeticError, RecursionError):
        raise Mismatch(text, "JSON text: in a frame, a JSON string needs its quotes") from None
    return text


def _check_row_sizes(table: pyarrow.Table, first: int) -> None:
    if table.nbytes <= BYTES_MAX:
        return
    if len(table) == 1:
        raise too_large(f"row {first}: got {table.nbytes} bytes, want at most {BYTES_MAX}")
    half = len(table) // 2
    _check_row_sizes(table[:half], first)
    _check_row_sizes(table[half:], first + half)


class _Parts:
    def __init__(self, table: pyarrow.Table) -> None:
        self._table = table

    def __len__(self) -> int:
        return len(self._table)

    def part(self, start: int, rows_max: int, bytes_max: int) -> tuple[bytes, int]:
        rows = self._table[start : start + rows_max]
        while len(rows) > 1:
            if rows.nbytes <= bytes_max and len(body := _stream(rows)) <= bytes_max:
                return body, len(rows)
            rows = rows[: len(rows) // 2]
        return _stream(rows) if len(rows) else b"", len(rows)


def _stream(table: pyarrow.Table) -> bytes:
    # take copies the rows, so that the bytes depend neither on the frame's chunks nor on what lies beside a slice.
    table = table.take(pyarrow.array(range(len(table)), pyarrow.int32())).combine_chunks()
    sink = pyarrow.BufferOutputStream()
    with pyarrow.ipc.new_stream(sink, table.schema) as writer:
        writer.write_table(table)
    return bytes(sink.getvalue())
