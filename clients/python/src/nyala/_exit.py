"""Finishes the writers that are still open when their process exits."""

import atexit
import sys
from typing import Protocol
from weakref import WeakValueDictionary

from ._process import PerProcess


class Unfinished(Protocol):
    def finish(self) -> None: ...


class Exit:
    """Uses exit handlers. A thread that is not a daemon would be simpler, but a child forked without Python's hooks would wait for it."""

    def __init__(self) -> None:
        self.begun = False
        self._writers: WeakValueDictionary[int, Unfinished] = WeakValueDictionary()  # one that has rows is referenced by its thread
        self._watches_multiprocessing = False

    def watch(self, writer: Unfinished) -> None:
        self._writers[id(writer)] = writer
        if not self._watches_multiprocessing and "multiprocessing" in sys.modules:
            from multiprocessing import util

            self._watches_multiprocessing = True
            self._add_finalizer()
            util.register_after_fork(self, Exit._add_finalizer)  # a starting child drops the finalizers of its imports

    def finish(self) -> None:
        if not self.begun:
            self.begun = True
            for reference in self._writers.valuerefs():
                if writer := reference():
                    writer.finish()

    def _add_finalizer(self) -> None:
        """The children of multiprocessing skip atexit. The priority is above that of its queues, which a callback may use."""
        from multiprocessing import util

        util.Finalize(None, _finish, exitpriority=100)


exits = PerProcess(Exit)


@atexit.register
def _finish() -> None:
    exits.get().finish()
