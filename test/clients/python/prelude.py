"""What the programs of test_processes.py start with."""

import ctypes
import os
import sys
from collections.abc import Callable

import nyala

ADDRESS = os.environ["NYALA_SERVER"]
FORKS = [os.fork, ctypes.PyDLL(None).fork]  # the second skips Python's hooks, as uWSGI does

client = nyala.Client(ADDRESS, attempts=1)  # a retry would hide a damaged connection
table = client.table("kinds")
shared = table.writer(flush_age=600)


def in_children(fork: Callable[[], int], work: Callable[[int], object], count: int = 1) -> None:
    """Calls work in forked processes, which then exit normally."""
    for number in range(count):
        if fork() == 0:
            work(number)
            sys.exit()
    for _ in range(count):
        assert os.wait()[1] == 0


def write_shared(number: int) -> None:
    shared.write({"id": number})
