"""Forks and exits."""

from node import Case


class Forks(Case):
    def test_children_get_their_own_rows(self) -> None:
        self.program("""
            table.put([{"id": number} for number in range(200)])
            def read(first):
                for number in range(first, 200, 4):
                    assert table.get({"id": number})["id"] == number
                client.close()
            for fork in FORKS:
                in_children(fork, read, 4)
                table.put({"id": 0})
        """)

    def test_open_scan_continues_in_both_processes(self) -> None:
        self.table.put({"id": number, "text": "x" * 4000} for number in range(3000))
        self.program("""
            def finish(_):
                assert [row["id"] for row in scan] == list(range(1, 3000))
            for fork in FORKS:
                scan = table.scan(order="key")
                next(scan)
                for work in finish, lambda _: scan.close(), lambda _: None:
                    in_children(fork, work)
                finish(0)
        """)
        self.program("""
            import asyncio
            table, runner = nyala.AsyncClient(ADDRESS, attempts=1).table("kinds"), asyncio.Runner()
            async def begin():
                await anext(scan)
                await table.count()
            async def finish():
                await table.put({"id": 0})
                assert [row["id"] async for row in scan] == list(range(1, 3000))
            for fork in FORKS:
                scan = table.scan(order="key")
                runner.run(begin())
                for work in lambda _: asyncio.run(finish()), lambda _: None:
                    in_children(fork, work)
                runner.run(finish())
            runner.close()
        """)

    def test_child_sends_only_its_own_rows(self) -> None:
        self.program("""
            import itertools, time
            table.delete_source("forked")
            for number, (fork, source) in enumerate(itertools.product(FORKS, [None, "forked"])):
                writer = table.writer(source, flush_age=600)
                writer.write({"id": 3 * number})
                time.sleep(0.2)  # without the hooks, Python itself can hang if another thread is waiting to run
                in_children(fork, lambda child: writer.write({"id": 3 * number + 1 + child}), 2)
                assert table.get({"id": 3 * number}) is None
                writer.close()
            assert table.writer("forked").position == 2
        """)
        self.assertEqual(self.values(), list(range(12)))

    def test_fork_while_another_thread_sends(self) -> None:
        self.program("""
            import threading
            sending, forked = threading.Event(), threading.Event()
            writer = table.writer(flush_age=0.001, on_error=lambda *_: (sending.set(), forked.wait()))
            writer.write({"id": 1, "day": "never"})
            sending.wait()
            in_children(os.fork, lambda _: (writer.write({"id": 2}), writer.close()))
            forked.set()
        """)
        self.assertEqual(self.values(), [2])

    def test_replay_fails_in_child(self) -> None:
        self.program("""
            import unittest
            with table.writer("replayed", replay=True, flush_age=600) as writer:
                writer.write({"id": 1})
                in_children(os.fork, lambda _: unittest.TestCase().assertRaisesRegex(ValueError, "fork", writer.write, {"id": 2}))
                assert table.count() == 0
        """)
        self.assertEqual(self.values(), [1])


class Exits(Case):
    def test_threads_and_forgotten_writer(self) -> None:
        self.program("""
            import gc, threading
            thread = threading.Thread(target=write_shared, args=[1], daemon=True)
            thread.start()
            thread.join()
            table.writer(flush_age=600).write({"id": 2})
            gc.collect()
            threading.Thread(target=lambda: (threading.main_thread().join(), table.writer(flush_age=600).write({"id": 3}))).start()
        """)
        self.assertEqual(self.values(), [1, 2, 3])

    def test_multiprocessing(self) -> None:
        self.program("""
            import multiprocessing, threading
            write_shared(0)
            def write_late(number):
                threading.Thread(target=lambda: (threading.main_thread().join(), write_shared(number))).start()
            children = [("fork", write_shared), ("forkserver", write_shared), ("spawn", write_shared), ("fork", write_late)]
            for number, (method, work) in enumerate(children, 1):
                child = multiprocessing.get_context(method).Process(target=work, args=[number])
                child.start()
                child.join()
                assert table.count() == number, number
        """)
        self.assertEqual(self.values(), [0, 1, 2, 3, 4])

    def test_ended_event_loops(self) -> None:
        self.program("""
            import asyncio
            table = nyala.AsyncClient(ADDRESS).table("kinds")
            writer = asyncio.run(table.writer(flush_age=600))
            asyncio.run(table.put({"id": 1}))
            asyncio.run(writer.write({"id": 2}))
        """)
        self.assertEqual(self.values(), [1, 2])

    def test_loss_is_reported(self) -> None:
        text = """
            second = table.writer("collides", flush_age=600)
            second.write({"id": 2})
            with table.writer("collides") as first:
                first.write({"id": 1})
        """
        self.program(text, stderr="1 rows of an unclosed writer may be lost.*sequence_reused")
        self.program('shared.write({"id": 1, "day": "never"})', stderr="given up 1 rows.*never")
