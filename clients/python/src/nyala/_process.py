"""State that a forked process must not inherit."""

import os
from collections.abc import Callable
from typing import Any, Generic, TypeVar

T = TypeVar("T")


class PerProcess(Generic[T]):
    """A value that each process creates for itself.

    It compares process ids, because servers such as uWSGI fork without running Python's hooks. It has no lock, because a child could
    inherit that locked. So racing threads may each call create, but they all get the same value.
    """

    def __init__(self, create: Callable[[], T], first: T | None = None) -> None:
        self._create = create
        self._values: dict[int, T] = {} if first is None else {os.getpid(): first}

    def get(self) -> T:
        pid = os.getpid()
        if pid not in self._values:
            self._values.setdefault(pid, self._create())
            for ancestor in set(self._values) - {pid}:  # a descendant may get its id
                self._values.pop(ancestor, None)
        return self._values[pid]

    def __reduce__(self) -> tuple[Any, ...]:
        return PerProcess, (self._create,)
