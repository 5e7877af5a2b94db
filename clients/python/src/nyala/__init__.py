"""A client for Nyala's tables. docs/query/clients.md in Nyala's repository is its manual."""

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
