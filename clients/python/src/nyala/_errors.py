"""The errors of requests. Invalid arguments raise ValueError or TypeError instead."""


class Error(Exception):
    """A failed request. A failed write has written nothing, unless its error is an UnknownOutcome."""


class ServerError(Error):
    """An error response. Match on its code, which is "" if the response is not Nyala's."""

    def __init__(self, node: str, status: int, code: str, message: str) -> None:
        super().__init__(node, status, code, message)
        self.node, self.status, self.code, self.message = node, status, code, message

    def __str__(self) -> str:
        return f"{self.node}: {self.message} ({f'{self.status} {self.code}'.strip()})"


class Unavailable(Error):
    """The node could not be reached, or its response is incomplete."""


class UnknownOutcome(Error):
    """Any rows of a write may have been stored. Its __cause__ is the last error."""


class Interrupted(Error):
    """A source's last batch may be partly written. Replay it, or accept that and delete the source."""
