"""Changes MariaDB and MongoDB, and prints their tables as `nyala scan` must show them.

Usage: envelopes.py MARIADB_PORT MONGODB_PORT SEED STEP
"""

import json
import random
import sys
from typing import Any

import pymongo
import pymysql
from sources import line, name

KEYS, CHANGES = 40, 300
STEPS = {
    "create": [
        "grant all on *.* to maxwell identified by 'maxwell'",
        "create database shop",
        "create table shop.items (ID int primary key, name varchar(40), qty bigint, note text)",
        "create table shop.parts (id int primary key, tenant int not null)",
    ],
    "first": ["insert into shop.parts values (1, 1), (2, 1)"],
    "second": [
        "alter table shop.items add index (qty), add unused int",
        "create table shop.late (code varchar(9) primary key)",
        "insert into shop.late values ('a'), ('b')",
    ],
    "break": [
        "alter table shop.parts drop primary key, add primary key (id, tenant)",
        "insert into shop.parts values (1, 2), (2, 2)",
        "delete from shop.parts where id = 2 and tenant = 2",
        "create table shop.fresh like shop.items",
        "rename table shop.items to shop.retired, shop.fresh to shop.items",
    ],
}


def change_row(sql: Any) -> None:
    key, kind = random.randrange(KEYS), random.randrange(8)
    sql.execute("set binlog_row_image = %s", ["NOBLOB" if kind == 3 else "FULL"])
    if kind < 2:
        sql.execute("delete from shop.items where ID = %s", [key])
    elif kind == 2:
        sql.execute("update ignore shop.items set ID = ID + 1 where ID > %s order by ID desc limit 3", [key])
    elif kind == 3:
        sql.execute("update shop.items set name = %s where ID = %s", [name(), key])
    else:
        row = [key, name(), random.getrandbits(62), name()]
        sql.execute("replace into shop.items (ID, name, qty, note) values (%s, %s, %s, %s)", row)


def change_document(docs: Any) -> None:
    key, kind = {"_id": f"key {random.randrange(KEYS)}"}, random.randrange(8)
    if kind < 2:
        docs.delete_one(key)
    elif kind < 4:
        docs.update_one(key, {"$unset": {"name": ""}, "$inc": {"count": 1}})
    else:
        score = random.choice([1.5, 0.25, float("nan")])
        docs.replace_one(key, {"name": name(), "count": random.getrandbits(62), "score": score}, upsert=True)


def main(mariadb_port: int, mongodb_port: int, seed: str, step: str) -> None:
    random.seed(f"{seed} {step}")
    sql = pymysql.connect(host="127.0.0.1", port=mariadb_port, user="root", autocommit=True).cursor()
    mongo: Any = pymongo.MongoClient("127.0.0.1", mongodb_port, directConnection=True)
    if step == "create":
        mongo.admin.command("replSetInitiate", {"_id": "rs", "members": [{"_id": 0, "host": f"127.0.0.1:{mongodb_port}"}]})
    mongo = pymongo.MongoClient("127.0.0.1", mongodb_port, replicaSet="rs", serverSelectionTimeoutMS=600_000)
    for statement in STEPS.get(step, []):
        sql.execute(statement)
    docs = mongo.shop.docs
    if step == "probe":  # neither tool copies existing rows by default, so the test waits until both stream
        sql.execute("insert into shop.items values (-1, 'a', 1, 'a')")
        sql.execute("delete from shop.items")
        docs.insert_one({"_id": "probe"})
        docs.delete_many({})
    elif step == "break":
        docs.rename("retired")
    elif step != "create":
        for _ in range(CHANGES):
            change_row(sql)
            change_document(docs)

    tables = {"docs": [line(d["_id"], d.get("name"), d["count"], json.dumps(d["score"])) for d in docs.find()]}
    for table, columns in {"items": "ID, name, qty, note", "parts": "id, tenant", "late": "code"}.items():
        if sql.execute("show tables in shop like %s", [table]):
            sql.execute(f"select {columns} from shop.{table}")
            tables[table] = [line(*row) for row in sql.fetchall()]
    json.dump(tables, sys.stdout)


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]), *sys.argv[3:])
