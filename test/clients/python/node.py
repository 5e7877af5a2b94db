"""The node of these tests, which ../python_test.go starts with tables.yaml."""

import os
import subprocess
import sys
import textwrap
import unittest

import nyala

ADDRESS = os.environ["NYALA_SERVER"]


class Case(unittest.TestCase):
    """Starts with the table kinds empty."""

    maxDiff = None

    def setUp(self) -> None:
        self.table = self.enterContext(nyala.Client(ADDRESS)).table("kinds")
        self.clear()

    def clear(self) -> None:
        self.table.put(self.table.scan(columns=["id"]), op="delete")

    def values(self, column: str = "id") -> list[object]:
        return [row[column] for row in self.table.scan(columns=[column], order="key")]

    def program(self, text: str, stderr: str = r"\A\Z") -> None:
        """Runs statements in a new interpreter, with the names of prelude.py."""
        command = [sys.executable, "-W", "ignore::DeprecationWarning", "-c", "from prelude import *\n" + textwrap.dedent(text)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, stderr)
