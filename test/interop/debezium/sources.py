"""Changes MySQL and MongoDB at random, and prints their tables as `nyala scan` must show them.

Usage: sources.py MYSQL_PORT MONGODB_PORT SEED ROUND CHANGES. Round 0 creates the tables.
"""

import json
import random
import sys
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any

import pymongo
import pymysql
from bson import Decimal128, Int64, ObjectId

KEYS = 200
TABLES = [
    "create database shop",
    """create table shop.items (ID int primary key, NAME varchar(40), price decimal(12,2) not null,
       flags bit(9), day date, at datetime(6), doc json)""",
    """create table shop.outbox (id varchar(20) primary key, aggregatetype varchar(20), aggregateid varchar(20),
       payload json)""",
]


def moment() -> datetime:
    return datetime.fromisoformat("1960-01-01") + timedelta(milliseconds=random.randrange(3 * 10**12))


def name() -> str | None:
    return random.choice([None, "", "1234", f'é "{random.random()}"\n\\'])


def price() -> Decimal:
    return Decimal(random.randrange(-(10**11), 10**11)).scaleb(-2)


def change_row(sql: Any) -> None:
    key, kind = random.randrange(KEYS), random.randrange(8)
    if kind < 2:
        sql.execute("delete from shop.items where ID = %s", [key])
    elif kind == 2:
        sql.execute("update ignore shop.items set ID = %s where ID = %s", [random.randrange(KEYS), key])
    elif kind == 3:
        sql.execute("update shop.items set NAME = %s where ID = %s", [name(), key])
    else:
        row = [key, name(), price(), random.randrange(512), moment().date(), moment(), json.dumps({"city": name()})]
        sql.execute("replace into shop.items values (%s, %s, %s, %s, %s, %s, %s)", row)


def change_document(docs: Any) -> None:
    n, kind = random.randrange(KEYS), random.randrange(8)
    key = {"_id": [ObjectId(f"{n:024x}"), f"key {n}", n, Int64(n << 40)][n % 4]}
    if kind < 2:
        docs.delete_one(key)
    elif kind == 2:
        docs.update_one(key, {"$unset": {"name": ""}, "$inc": {"count": 1}, "$set": {"home.city": "Oslo"}})
    else:
        fields = {"name": name(), "count": Int64(random.getrandbits(62)), "price": Decimal128(price()), "at": moment()}
        docs.replace_one(key, {**fields, "home": {"city": name()}}, upsert=True)


def line(*values: Any) -> str:
    def text(v: Any) -> str:
        if isinstance(v, datetime):
            return v.isoformat(timespec="microseconds").rstrip("0").rstrip(".") + "Z"
        return "<nil>" if v is None else str(v)

    return "|".join(map(text, values))


def main(mysql_port: int, mongodb_port: int, seed: int, turn: int, changes: int) -> None:
    random.seed(f"{seed} {turn}")
    sql = pymysql.connect(host="127.0.0.1", port=mysql_port, user="root", autocommit=True).cursor()
    mongo: Any = pymongo.MongoClient("127.0.0.1", mongodb_port, directConnection=True)
    if turn == 0:
        for statement in TABLES:
            sql.execute(statement)
        mongo.admin.command("replSetInitiate", {"_id": "rs", "members": [{"_id": 0, "host": f"127.0.0.1:{mongodb_port}"}]})
        mongo = pymongo.MongoClient("127.0.0.1", mongodb_port, replicaSet="rs", serverSelectionTimeoutMS=600_000)
        mongo.shop.create_collection("docs", changeStreamPreAndPostImages={"enabled": True})
    docs = mongo.shop.docs.with_options(write_concern=pymongo.WriteConcern(w=1))
    for i in range(turn * changes, (turn + 1) * changes):
        change_row(sql)
        change_document(docs)
        if i % 10 == 0:
            sql.execute("insert into shop.outbox values (%s, 'order', %s, %s)", [i, i, json.dumps({"id": i, "name": name()})])

    sql.execute("select ID, NAME, price, day, at, doc, flags + 0 from shop.items")
    items = [(*row[:5], json.loads(row[5])["city"], row[6]) for row in sql.fetchall()]
    sql.execute("select payload from shop.outbox")
    tables = {
        "items": [line(*row) for row in items],
        "items without flags": [line(*row[:-1], None) for row in items],
        "outbox": [line(event["id"], event["name"]) for event in (json.loads(row[0]) for row in sql.fetchall())],
        "docs": [line(d["_id"], d.get("name"), d["count"], d["price"], d["at"], d["home"]["city"]) for d in docs.find()],
    }
    json.dump(tables, sys.stdout)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
