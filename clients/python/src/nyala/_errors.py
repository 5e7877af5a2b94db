"""The errors of requests. Invalid arguments raise ValueError or TypeError instead."""

from collections.abc import Sequence
from typing import Any


class Error(Exception):
    """A failed request. A failed put has written nothing, unless its error is an UnknownOutcome, an Overflow or a ResultLost."""

    rejected: Sequence[tuple[dict[str, Any], "Error"]] = ()  # the rows that a writer has given up, each with its error

    def __reduce__(self) -> tuple[Any, ...]:
        cause = {"__cause__": self.__cause__} if isinstance(self.__cause__, Error) else {}  # pickle would drop it
        return type(self), self.args, vars(self) | cause


class ServerError(Error):
    """An error response. Match on its code, which is "" if the response is not Nyala's."""

    def __init__(self, node: str, status: int, code: str, message: str) -> None:
        super().__init__(node, status, code, message)
        self.node, self.status, self.code, self.message = node, status, code, message
        self._retry_after = 0.0
        self._bad_rows: dict[int, str] = {}  # messages by position in the request, from 1
        self._overflowed = 0  # rows, of which _bad_rows has the first
        self._current: list[Any] = []  # the row or None for which a condition has failed, if that is known

    def __str__(self) -> str:
        status = f"{self.status} {self.code}".strip()
        return f"{self.node}: {self.message} ({status})" if self.node else f"{self.message} ({status})"


class Rejected(ServerError, ValueError, TypeError):
    """The client has rejected a value without sending it. The status and the code are those that a node would return."""


class Unavailable(Error):
    """The node could not be reached, its response is incomplete, or the deadline has passed."""


class UnknownOutcome(Error):
    """Any rows of a write may have been stored. Its __cause__ is the last error."""

    stored = 0  # that many of a put's first rows are certainly stored


class Overflow(ServerError):
    """Some rows of a merge were rejected, because a sum would overflow. All other rows are stored, and a sequence number is used up."""

    count: int  # of the rejected rows
    reasons: dict[int, str]  # by the rows' indexes in the call. Each request contributes at most 1,000


class ResultLost(Error):
    """A merge was applied, but the resulting rows are not known. Repeating it would count twice."""


class Interrupted(Error):
    """A source's last batch may be partly written. Replay it, or accept that and delete the source."""


def code_of(error: BaseException | None) -> str:
    return error.code if isinstance(error, ServerError) else ""


def unknown_outcome(cause: BaseException, stored: int = 0) -> UnknownOutcome:
    rows = f"the first {stored} rows are stored, and the others" if stored else "the rows"
    error = UnknownOutcome(f"{cause}; {rows} may have been written")
    error.stored, error.__cause__ = stored, cause
    return error
