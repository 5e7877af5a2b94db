"""A client for Nyala's tables. docs/query/python.md in Nyala's repository is its manual.

With a token or a certificate, a client uses only https. It follows no redirect, uses no proxy from the environment, and keeps the token
out of its errors.
"""

from ._client import AsyncClient, Client
from ._decode import Row
from ._errors import Error, Interrupted, Overflow, Rejected, ResultLost, ServerError, Unavailable, UnknownOutcome
from ._put import Outcome, WriteOptions
from ._query import Lookup, Query, Record
from ._routes import Written
from ._scan import Page
from ._table import Table
from ._table_asyncio import AsyncTable
from ._where import Column, Condition, where
from ._writer import AsyncWriter, Writer

__all__ = [
    "AsyncClient",
    "AsyncTable",
    "AsyncWriter",
    "Client",
    "Column",
    "Condition",
    "Error",
    "Interrupted",
    "Lookup",
    "Outcome",
    "Overflow",
    "Page",
    "Query",
    "Record",
    "Rejected",
    "ResultLost",
    "Row",
    "ServerError",
    "Table",
    "Unavailable",
    "UnknownOutcome",
    "WriteOptions",
    "Writer",
    "Written",
    "where",
]
