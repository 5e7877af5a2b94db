"""asyncpg, which encodes each parameter by the type that the server describes, and looks up the types of arrays."""

import asyncio
import datetime
import decimal

import asyncpg
from kinds import EVERYTHING, URL, comparisons

STATEMENTS = [
    ("any", "select id from kinds where id = any($1) order by id", [1, 3]),
    ("any day", "select id from kinds where day = any($1)", [datetime.date(2026, 7, 4)]),
    ("any price", "select id from kinds where price = any($1)", [decimal.Decimal("0.045"), decimal.Decimal("-649.37")]),
    ("sum", "select i16 + $1 from kinds order by id", 5),
    ("interval", "select instant + $1 * interval '1 day' from kinds order by id", 2),
    ("pair", "select id from kinds where (region, id) > ($1, $2) order by id", "north", 1),
    ("like", "select id from kinds where words like $1", "two%"),
    ("field", "select id from kinds where geo->>'zip' = $1", "2"),
    ("page", "select id from kinds order by id limit $1 offset $2", 2, 1),
    ("null", "select id from kinds where i32 is not distinct from $1", None),
]


async def read(connection):
    rows = await connection.fetch(EVERYTHING)
    for row in rows:
        print(dict(row))
    for label, sql, *values in [*comparisons(rows[1], "$1"), *STATEMENTS]:
        statement = await connection.prepare(sql)
        print(label, [row[0] for row in await statement.fetch(*values)], [p.name for p in statement.get_parameters()])

    async with connection.transaction(isolation="repeatable_read", readonly=True):
        print("cursor", [row["id"] async for row in connection.cursor("select id from kinds where id > $1 order by id", 1, prefetch=2)])
    print("types", await connection.fetchrow("select oid, typname, typtype, typelem from pg_type where typname = $1", "_int8"))
    print("key", await connection.fetchrow("select indkey, indcollation from pg_index where indrelid = $1::regclass", "kinds"))


async def main():
    async with asyncpg.create_pool(URL, min_size=1, max_size=2) as pool:
        async with pool.acquire() as connection:
            await read(connection)
            await connection.execute("set time zone 'Asia/Tokyo'")
        print("after the pool's reset", await pool.fetchval("show timezone"))
        for count in await asyncio.gather(*(pool.fetchval("select count(*) from kinds where id > $1", i) for i in range(4))):
            print("pool", count)


asyncio.run(main())
