"""A client for Nyala's tables. docs/query/clients.md in Nyala's repository is its manual.

With a token or a certificate, a client uses only https. It follows no redirect, uses no proxy from the environment, and keeps the token
out of its errors.

    column                          value
    integers, floats, bool, string  int, float, bool, str
    decimal                         Decimal
    timestamp                       datetime with a zone
    date, uuid, binary              date, UUID, bytes
    json                            what json.loads returns, but a Decimal where a float would lose digits
    list, map, struct               list, dict, dict
    nullable                        None for null
"""

from ._client import Client
from ._errors import Error, Interrupted, ServerError, Unavailable, UnknownOutcome
from ._table import Page, Table, Written
from ._values import Column, Condition, Row, where
from ._writer import Writer

__all__ = [
    "Client",
    "Column",
    "Condition",
    "Error",
    "Interrupted",
    "Page",
    "Row",
    "ServerError",
    "Table",
    "Unavailable",
    "UnknownOutcome",
    "Writer",
    "Written",
    "where",
]
