"""Reports the rows that a writer has given up."""

import threading
from collections import deque
from collections.abc import Callable

from ._decode import Row
from ._encode import BYTES_MAX
from ._errors import Error, ServerError, UnknownOutcome
from ._routes import log
from ._source import Dropped, Line

OnError = Callable[[Row, Error], object]

_KEPT_MAX = 10_000


class DroppedRows:
    """Passes them to a callback. Without one, or if it fails, it logs them and keeps the latest for the next flush."""

    def __init__(self, table: str, on_error: OnError | None) -> None:
        self._table, self._on_error = table, on_error
        self._lock = threading.Lock()  # guards the fields below
        self._kept: deque[tuple[Line, Error]] = deque()
        self._bytes = 0
        self._unreported = 0
        self._worst: Error | None = None  # of those: an unknown outcome, or else the first

    def add(self, dropped: Dropped) -> None:
        dropped = [(line, error) for line, error in dropped if not self._deliver(line, error)]
        if not dropped:
            return
        with self._lock:
            for line, error in dropped:
                self._kept.append((line, error))
                self._bytes += len(line.text)
                if self._worst is None or isinstance(error, UnknownOutcome):
                    self._worst = error
            self._unreported += len(dropped)
            while len(self._kept) > _KEPT_MAX or self._bytes > BYTES_MAX:
                self._bytes -= len(self._kept.popleft()[0].text)
        log.error("table %s: the writer has given up %d rows: %s", self._table, len(dropped), dropped[0][1])

    def lines(self) -> list[Line]:
        with self._lock:
            return [line for line, _ in self._kept]

    def raise_unreported(self) -> None:
        with self._lock:
            count, worst = self._unreported, self._worst
            if worst is None:
                return
            rows = list(self._kept)[-count:]
            self._unreported, self._worst = 0, None
        summary = f"the writer has given up {count} rows, and stored the others"
        error: Error
        if isinstance(worst, ServerError):
            status, code = (worst.status, worst.code) if worst.code == "overflow" else (400, "bad_row")
            error = ServerError(worst.node, status, code, f"{summary}: {worst.message}")
        else:
            error = UnknownOutcome(f"{summary}: {worst}")
        error.rejected = [(line.row(), cause) for line, cause in rows]
        raise error from worst.__cause__

    def _deliver(self, line: Line, error: Error) -> bool:
        if self._on_error is None:
            return False
        try:
            self._on_error(line.row(), error)
        except Exception:
            log.exception("table %s: the writer's on_error has failed", self._table)
            return False
        return True
