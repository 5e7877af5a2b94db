"""Reads a topic of reference events with ClickHouse's Kafka engine. doc.go describes the protocol.

Usage: clickhouse.py DIRECTORY BROKER TOPIC GROUP EVENTS CONSUMERS
"""

import os
import sys
import time
from pathlib import Path

from chdb.session import Session

COLUMNS = """tenant Int32, event_time Int64, event_id Int64, user_id String, session UUID, event_name {repeated}, url String,
    country {repeated}, duration_ms Int64, value Float64, ok Bool"""

# By default, librdkafka stops fetching for a second whenever its queue is full, and each
# block is searched for duplicate keys before it is written.
CONFIG = """<clickhouse>
    <kafka><consumer>
        <fetch_queue_backoff_ms>10</fetch_queue_backoff_ms>
        <queued_min_messages>500000</queued_min_messages>
        <queued_max_messages_kbytes>262144</queued_max_messages_kbytes>
    </consumer></kafka>
    <users_config>{path}</users_config>
    <users><default><password/><profile>default</profile></default></users>
    <profiles><default><optimize_on_insert>0</optimize_on_insert></default></profiles>
</clickhouse>"""

POLL_SECONDS = 0.5  # each count uses CPU time that is charged to ClickHouse


def step(line: str) -> None:
    """Reports a step, and waits for permission to continue."""
    print(line, flush=True)
    sys.stdin.readline()


def main(directory: str, broker: str, topic: str, group: str, events: str, consumers: str) -> None:
    config = Path(directory, "config.xml")
    config.write_text(CONFIG.format(path=config))
    session = Session(f"{directory}/data?config-file={config}")

    def query(sql: str) -> str:
        return str(session.query(sql, "TabSeparatedRaw")).strip()

    query("CREATE DATABASE compare")
    query(f"""CREATE TABLE compare.events ({COLUMNS.format(repeated="LowCardinality(String)")})
        ENGINE = ReplacingMergeTree ORDER BY (tenant, event_time, event_id)""")
    step("ready " + query("SELECT version()"))

    query(f"""CREATE TABLE compare.queue ({COLUMNS.format(repeated="String")}) ENGINE = Kafka SETTINGS
        kafka_broker_list = '{broker}', kafka_topic_list = '{topic}', kafka_group_name = '{group}', kafka_format = 'JSONEachRow',
        kafka_num_consumers = {consumers}, kafka_thread_per_consumer = 1, kafka_poll_max_batch_size = 65536,
        kafka_poll_timeout_ms = 100, kafka_flush_interval_ms = 1000""")
    query("CREATE MATERIALIZED VIEW compare.pipe TO compare.events AS SELECT * FROM compare.queue")
    while int(query("SELECT count() FROM compare.events")) < int(events):
        time.sleep(POLL_SECONDS)
    step("readable")
    step("flushed")

    print("rows", query("SELECT count() FROM compare.events FINAL"), flush=True)
    os._exit(0)  # closing the session would wait for merges


if __name__ == "__main__":
    main(*sys.argv[1:])
