"""Conditions with placeholders."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, time, timedelta
from typing import Any
from urllib.parse import quote

from ._encode import document
from ._errors import Rejected
from ._scalars import BYTES, Mismatch, in_microseconds, native, text_of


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

    An argument is always a value, unless it is a Column. A list, tuple, set, array or series is a list, as in where("id in ?", ids).
    It must not be empty. After =, None means is null.
    """
    if (wanted := _PLACEHOLDER.findall(text).count("?")) != len(arguments):
        raise ValueError(f"condition {text!r}: got {len(arguments)} arguments for {wanted} placeholders")
    literals = map(_literal, arguments)
    try:
        return Condition(_PLACEHOLDER.sub(lambda found: next(literals) if found[0] == "?" else found[0], text_of(text, "text")))
    except Mismatch as mismatch:
        raise Rejected("", 400, "bad_request", f"condition {text!r}: {mismatch}") from None


def _literal(value: Any) -> str:
    value = native(value)
    if isinstance(value, Column):
        if not value.name.replace(".", "_").isidentifier():
            raise ValueError(f"{value.name!r} is not the name of a column")
        return f'"{value.name}"'
    if isinstance(value, list | tuple | set | frozenset) or _is_series(value):
        if not len(value):
            raise ValueError("a list in a condition must not be empty")
        return "(" + ", ".join(map(_literal, value)) + ")"
    if value is None:
        return "null"
    if isinstance(value, BYTES):
        return f"'{quote(bytes(value), safe='')}'::bytes"
    if isinstance(value, datetime):
        return f"'{quote(_time_text(value), safe='')}'::value"
    text = document(value) if isinstance(value, Mapping) else text_of(value, "a value of a column")
    return f"'{quote(text, safe='')}'::{'utf8' if isinstance(value, str) else 'value'}"


def _time_text(value: datetime) -> str:
    """Only a midnight keeps its zone, because it may stand for a date. RFC 3339 has no offsets with seconds."""
    offset = value.utcoffset()
    if offset and not offset % timedelta(minutes=1) and value.time() == time():
        return value.isoformat(timespec="seconds")
    return in_microseconds(value).isoformat()


def _is_series(value: object) -> bool:
    """Reports whether a value is a column of pandas, Polars or Arrow."""
    return hasattr(value, "to_numpy") and hasattr(value, "__len__") and not hasattr(value, "columns")
