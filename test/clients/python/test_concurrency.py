"""Threads, tasks and cancellation."""

import asyncio
import inspect
import random
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest import IsolatedAsyncioTestCase, mock

import nyala
from node import ADDRESS, Case


class Threads(Case):
    def test_threads_share_table_and_writer(self) -> None:
        with ThreadPoolExecutor(32) as pool:
            with self.table.writer(flush_rows=37, flush_age=0.001) as writer:
                list(pool.map(lambda number: writer.write({"id": number}), range(1000)))
            self.assertEqual(writer.position, 1000)
            self.assertEqual(list(pool.map(lambda number: self.table.get({"id": number})["id"], range(1000))), list(range(1000)))

    def test_callback_may_use_its_writer(self) -> None:
        def correct(row: nyala.Row, _: nyala.Error) -> None:
            writer.write(row | {"day": None})
            writer.flush()

        with self.table.writer(on_error=correct, flush_rows=3) as writer:
            for number in range(7):
                writer.write({"id": number, "day": "never" if number % 2 else None})
            writer.flush()
        self.assertEqual((self.values(), writer.position), (list(range(7)), 7))

    def test_signal_handler_cannot_reenter_a_request(self) -> None:
        def handler() -> None:
            interruption.stop()
            writer.write({"id": 2})
            self.assertRaisesRegex(RuntimeError, "signal handler", writer.flush)

        def read(response, size):
            handler()
            return response.read1(size)

        interruption = mock.patch("urllib3.HTTPResponse.read1", read)
        with self.table.writer(flush_age=60) as writer:
            writer.write({"id": 1})
            interruption.start()
            writer.flush()
            writer.write({"id": 3})
        self.assertEqual(self.values(), [1, 2, 3])

    def test_failed_callback_loses_no_row(self) -> None:
        writer, row = self.table.writer(on_error=lambda *_: 1 / 0), {"id": 1, "day": "never", "blob": b"a"}
        with self.assertLogs("nyala"), self.assertRaises(nyala.ServerError) as caught, writer:
            writer.write(row)
        self.assertEqual([row for row, _ in caught.exception.rejected], [row])

    def test_interrupted_batch_is_repeated_for_an_hour(self) -> None:
        def interrupt(number: int) -> None:
            writer.write({"id": number})
            with mock.patch("urllib3.HTTPResponse.read1", side_effect=KeyboardInterrupt), self.assertRaises(KeyboardInterrupt):
                writer.flush()
            self.clear()

        with self.table.writer(flush_age=600) as writer:
            interrupt(1)
            writer.flush()
            self.assertEqual((self.values(), writer.position), ([], 1))
            interrupt(2)
            with mock.patch("time.time", return_value=time.time() + 3600), self.assertLogs("nyala"):
                self.assertRaisesRegex(nyala.UnknownOutcome, "an hour", writer.flush)
            writer.write({"id": 3})
        self.assertEqual(self.values(), [3])


class Tasks(Case, IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        self.tasks = (await self.enterAsyncContext(nyala.AsyncClient(ADDRESS, attempts=1))).table("kinds")
        self.random = random.Random(1)

    def test_calls_are_the_same(self) -> None:
        def calls(kind: type) -> dict[str, object]:
            functions = inspect.getmembers(kind, inspect.isfunction)
            return {name: inspect.signature(call).parameters for name, call in functions if name[0] != "_" and name != "duckdb"}

        for one, other in (nyala.Client, nyala.AsyncClient), (nyala.Table, nyala.AsyncTable), (nyala.Writer, nyala.AsyncWriter):
            self.assertEqual((calls(one), inspect.signature(one)), (calls(other), inspect.signature(other)))

    async def test_cancelled_reads_leave_no_response_for_others(self) -> None:
        async def read(number: int) -> None:
            for _ in range(15):
                with suppress(TimeoutError):
                    async with asyncio.timeout(self.random.random() / 50):
                        await self.tasks.get({"id": 0})
                        self.assertEqual(len([row async for row in self.tasks.scan()]), 32)
                self.assertEqual((await self.tasks.get({"id": number}))["id"], number)

        await self.tasks.put({"id": number} for number in range(32))
        with self.assertNoLogs():
            await asyncio.gather(*map(read, range(32)))

    async def test_writer_stores_exactly_the_writes_that_returned(self) -> None:
        async def write(first: int) -> None:
            for number in range(first, 800, 8):
                with suppress(TimeoutError):
                    async with asyncio.timeout(self.random.random() / 200):
                        await writer.write({"id": number})
                        accepted.append(number)
                        await writer.flush()

        accepted: list[int] = []
        with self.assertNoLogs():
            async with await self.tasks.writer(flush_rows=2) as writer:
                await asyncio.gather(*map(write, range(8)))
        self.assertLess(len(accepted), 800)
        self.assertEqual((self.values(), writer.position), (sorted(accepted), len(accepted)))

    async def test_coroutine_as_callback_is_rejected(self) -> None:
        with self.assertRaisesRegex(TypeError, "plain function"):
            await self.tasks.writer(on_error=asyncio.sleep)
