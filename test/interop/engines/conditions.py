"""Writes the table of conditions_test.go, or compares it with an export: conditions.py SERVERS STEP SEED [EXPORT].

Each generator returns a part of a request together with the SQL that must have the same result.
"""
import base64
import collections
import json
import math
import pathlib
import random
import sys
import urllib.error
import urllib.parse
import urllib.request
from decimal import Decimal

import duckdb
import pyarrow.ipc

servers, step, seed = sys.argv[1].split(","), sys.argv[2], sys.argv[3]
rng = random.Random(f"{step} {seed}")
ROWS, SCANS, AGGREGATES = 400, 700, 250

WORDS = ["", "a", "ab", "B", "pro", "é", "日本", "it's", 'a"b', "a\\b", "50%", "a_b", "9", "100", "true", "n/a"]
FLOATS = ["0", "-0.0", "1.5", "1.1", "-2.25", "100", "1e30", "NaN", "Infinity", "-Infinity"]
# Other numbers to compare with lie between the values of a type, or beyond them.
FRACTIONS = ["0.5", "-1.5", "100.0", "1.2345", "300", "-40000", "3000000000", "9223372036854775808"]
# The values of each scalar type as rows have them, and its name in DuckDB.
SCALARS = {
    "flag": ("boolean", ["true", "false"]),
    "i8": ("decimal(38,10)", ["-128", "-1", "0", "1", "100", "127"]),
    "i16": ("decimal(38,10)", ["-32768", "-2", "0", "300", "32767"]),
    "i32": ("decimal(38,10)", ["-2147483648", "0", "1", "100", "2147483647"]),
    "i64": ("decimal(38,10)", ["-9223372036854775808", "0", "9007199254740992", "9007199254740993", "9223372036854775807"]),
    "f32": ("float", FLOATS),
    "f64": ("double", FLOATS),
    "d64": ("decimal(38,10)", ["-1.5", "0", "0.001", "1.234", "1.235", "999999999999999.999"]),
    "d128": ("decimal(38,10)", ["-12345678901234567890123.5", "0", "0.0000000001", "1.2345", "9223372036854775808"]),
    "word": ("varchar", WORDS),
    "bin": ("blob", [base64.b64encode(b).decode() for b in (b"", b"\0", b"a", b"ab", b"\xff\0")]),
    "session": ("uuid", [f"{first}-0000-0000-0000-000000000001" for first in ("00000000", "7fffffff", "80000000", "ffffffff")]),
    "born": ("date", ["1969-12-31", "1970-01-01", "2026-11-20", "2026-11-21"]),
    "event_time": ("timestamptz", ["1969-12-31T23:59:59.999999Z", "2026-11-20T00:00:00Z", "2026-11-20T01:00:00+02:00"]),
}
# Each operand of a scalar type has its SQL, and the column whose type it has.
OPERANDS = {name: (name, name) for name in SCALARS} | {
    "geo.city": ("geo.city", "word"), "counts['a']": ("counts['a']", "i32"), "size(tags)": ("len(tags)", "i8"),
}
# DuckDB parses other JSON numbers as floats, so only the integers have more than 15 digits.
NUMBERS = ["0", "-0.0", "5.25", "9", "19.9", "100", "100.4", "120", "120.0", "1.2e2", "-7", "-7E-1", "9007199254740992", "9007199254740993"]
JSON_OPERANDS = {
    "mixed": "mixed::json", "doc.a": "json_extract(doc, '$.a')", "doc['b c']": "json_extract(doc, '$.\"b c\"')",
    "doc.in.a": "json_extract(doc, '$.in.a')", "props['a']": "props['a']::json", "props.in.a": "json_extract(props['in'], '$.a')",
    "geo.more.a": "json_extract(geo.more, '$.a')",
}


def json_value():
    """Returns JSON text. Strings have escapes at random."""
    text = json.dumps(rng.choice(WORDS), ensure_ascii=rng.random() < 0.5).replace("pro", rng.choice(["pro", "pr\\u006f"]))
    return rng.choices([rng.choice(NUMBERS), text, "true", "false", "null", "[9]", "[]", '{"a":9}'], [10, 8, 1, 1, 1, 1, 1, 1])[0]


def json_object(members):
    """Omits some of the members, whose values are JSON text."""
    return "{" + rng.choice([",", " , "]).join(f'"{name}":{value}' for name, value in members.items() if rng.random() < 0.85) + "}"


def json_list(draw):
    return "[" + ",".join(draw() for _ in range(rng.randrange(4))) + "]"


def random_row(n):
    def scalar(name):
        text = rng.choice(SCALARS[name][1])
        return text if name == "flag" or name[0] in "ifd" and text[-1].isdigit() else json.dumps(text)

    def properties():
        return json_object({"a": json_value(), "b c": json_value(), "in": rng.choice([json_value(), json_object({"a": json_value()})])})

    row = {name: scalar(name) for name in SCALARS} | {
        "tags": json_list(lambda: scalar("word")), "counts": json_object({"a": scalar("i32")}),
        "geo": json_object({"city": scalar("word"), "more": properties()}),
        "mixed": json_value(), "doc": properties(), "props": properties(), "items": json_list(json_value),
    }
    return f'{{"id":{n},' + json_object(row)[1:]


def quoted(text):
    return "'" + text.replace("'", "''") + "'"


def marked(text, suffix):
    return f"'{urllib.parse.quote(text, safe='')}'::{suffix}"


def as_type(value):
    """Returns a JSON value as each of its possible types, in the order of their precedence. All but one are null."""
    def only(types, cast):
        return f"(case when json_type({value}) in ({types}) then ({value}->>'$')::{cast} end)"

    return {
        "number": only("'BIGINT', 'UBIGINT', 'DOUBLE'", "decimal(38,10)"), "text": only("'VARCHAR'", "varchar"),
        "bool": only("'BOOLEAN'", "boolean"), "array": only("'ARRAY'", "varchar"), "object": only("'OBJECT'", "varchar"),
    }


def json_constant(value):
    """Returns a constant, and a function that compares a JSON value with it in SQL."""
    kind = rng.choice(["number", "number", "text", "text", "bool"])
    text = rng.choice({"number": NUMBERS + ["10", "1e2"], "text": WORDS, "bool": ["true", "false"]}[kind])
    if kind != "text":
        written, kinds = rng.choice([text, marked(text, "value")]), [kind]
    elif rng.random() < 0.2:
        written, kinds = quoted(json.dumps(text)), ["text"]
    else:
        spelled = ["number"] if text.isdigit() else ["bool"] if text == "true" else []
        written, kinds = rng.choice([quoted(text), marked(text, "utf8")]), ["text", *spelled]
    casts = {"number": "decimal(38,10)", "text": "varchar", "bool": "boolean"}

    def compare(op):
        results = [f"{as_type(value)[k]} {op} {quoted(text)}::{casts[k]}" for k in kinds]
        if op in ("=", "!="):  # different types have no order, but they differ
            results.append(f"case when json_type({value}) != 'NULL' then {op == '!='} end")
        return f"coalesce({', '.join(results)})"

    return written, compare


def scalar_constant(sql, column):
    """Is like json_constant. A few constants have another type, which should be rejected."""
    cast, texts = SCALARS[column]
    text = "n/a" if rng.random() < 0.02 else rng.choice(texts + FRACTIONS if cast.startswith("decimal") else texts)
    forms = [quoted(text), marked(text, "value")] + ([] if column in ("word", "bin") else [text])
    constant = f"from_base64({quoted(text)})" if cast == "blob" else f"{quoted(text)}::{cast}"
    return rng.choice(forms), lambda op: f"{sql} {op} {constant}"


def comparison(name, constant):
    form, (a, to_a), (b, to_b) = rng.randrange(6), constant(), constant()
    negation = rng.choice(["", "not "])
    if form == 0:
        return f"{name} {negation}between {a} and {b}", f"{negation}({to_a('>=')} and {to_b('<=')})"
    if form == 1 and rng.random() < 0.1:
        return f"{name} {negation}in ({a}, null)", f"{negation}({to_a('=')} or null)"
    if form == 1:
        return f"{name} {negation}in ({a}, {b})", f"{negation}({to_a('=')} or {to_b('=')})"
    op = rng.choice(["=", "!=", "<", "<=", ">", ">="])
    if form == 2:
        return f"{a} {op.translate(str.maketrans('<>', '><'))} {name}", to_a(op)
    return f"{name} {op} {a}", to_a(op)


def like(name, text):
    op = rng.choice(["like", "ilike", "not like", "not ilike"])
    pattern = rng.choice(["a%", "%b", "%", "_", "p_o", "É", "%9%", "50\\%", "a\\_b"])
    return f"{name} {op} {quoted(pattern)}", f"{text} {op} {quoted(pattern)} escape '\\'"


def truth(name, boolean):
    test = rng.choice(["", "is true", "is false", "is not true", "is not false"])
    return f"{name} {test}", f"{boolean} {test}"


def scalar_test():
    name = rng.choice(list(OPERANDS))
    sql, column = OPERANDS[name]
    if rng.random() < 0.1:
        return f"{name} is null", f"{sql} is null"
    if column in ("word", "flag") and rng.random() < 0.5:
        return like(name, sql) if column == "word" else truth(name, sql)
    return comparison(name, lambda: scalar_constant(sql, column))


def json_test():
    name = rng.choice(list(JSON_OPERANDS))
    value, form = JSON_OPERANDS[name], rng.randrange(10)
    typed = as_type(value)
    if form == 0:
        return f"{name} is null", f"coalesce(json_type({value}), 'NULL') = 'NULL'"
    if form == 1:
        return like(name, f"({value}->>'$')")
    if form == 2:
        return truth(name, typed["bool"])
    return comparison(name, lambda: json_constant(value))


def container_test():
    word, (constant, to_constant) = quoted(rng.choice(WORDS)), json_constant("item::json")
    return rng.choice([
        (f"tags contains {word}", f"list_contains(tags, {word})"),
        ("props contains a", "map_contains(props, 'a')"),
        (f"items contains {constant}", f"len(list_filter(items, lambda item: {to_constant('=')})) > 0"),
    ])


def condition(depth=2):
    form = rng.choice(["test", "test", "not", "and", "or"]) if depth else "test"
    if form == "test":
        return rng.choices([scalar_test, json_test, container_test], [5, 5, 1])[0]()
    a, b = condition(depth - 1), condition(depth - 1)
    return tuple(f"not ({x})" if form == "not" else f"({x}) {form} ({y})" for x, y in zip(a, b))


def term(function):
    """Returns a key, or else an aggregate. The SQL of a JSON result is a struct with a field for each type."""
    if rng.random() < 0.5:
        sums = function in ("sum", "avg") and rng.random() < 0.9
        name = rng.choice([n for n, (_, column) in OPERANDS.items() if not sums or column[0] in "ifd" and column != "flag"])
        return f"{function}({name})" if function else name, f"{function}({OPERANDS[name][0]})"
    name = rng.choice(list(JSON_OPERANDS))
    typed, written = as_type(JSON_OPERANDS[name]), f"{function}({name})" if function else name
    if function in ("sum", "avg"):
        return written, f"{function}({typed['number']}::double)"
    if function == "count":
        return written, " + ".join(f"count({sql})" for sql in typed.values())
    return written, "{" + ", ".join(f"'{kind}': {function}({sql})" for kind, sql in typed.items()) + "}"


def comparable(got, want):
    """Returns a value of Nyala's in the form of DuckDB's."""
    if not isinstance(want, dict) or got is None:
        return got
    value = json.loads(got, parse_float=Decimal, parse_int=Decimal)
    kind = {Decimal: "number", str: "text", bool: "bool", list: "array", dict: "object"}[type(value)]
    return {kind: got if kind in ("array", "object") else value}


def plain(value):
    """Returns a value that equals the same value from the other side, and can be a key."""
    if isinstance(value, dict):
        return next((item for item in value.items() if item[1] is not None), None)
    return "NaN" if isinstance(value, float) and math.isnan(value) else value


def same(name, got, want):
    if name[:4] in ("sum(", "avg(") and isinstance(got, float) and isinstance(want, float):
        return math.isclose(got, want, rel_tol=1e-9, abs_tol=1e-9)
    return got == want


def read(**parameters):
    """Returns the rows of a read, or None if it is rejected."""
    address = f"http://{rng.choice(servers)}/api/v1/tables/events/rows?{urllib.parse.urlencode(parameters)}&format=arrow"
    try:
        return [list(row.values()) for row in pyarrow.ipc.open_stream(urllib.request.urlopen(address).read()).read_all().to_pylist()]
    except urllib.error.HTTPError as e:
        assert e.code == 400, f"{parameters}: {e.read()}"
        return None


def compare_scan(db):
    where, sql = condition()
    got = read(columns="id", where=where, order="key")
    if got is None:
        return "rejected"
    got, want = {row[0] for row in got}, {row[0] for row in db.sql(f"select id from events where {sql}").fetchall()}
    assert got == want, f"{where}\n{sql}\nonly in Nyala: {sorted(got - want)}\nonly in DuckDB: {sorted(want - got)}"
    return "some rows" if 0 < len(got) < ROWS else "all or none"


def compare_aggregate(db):
    keys = dict(term("") for _ in range(rng.randrange(3)))
    aggregates = dict(term(rng.choice(["count", "sum", "avg", "min", "max"])) for _ in range(rng.randrange(1, 4)))
    (where, where_sql), terms = condition(1), keys | aggregates
    got = read(group_by=",".join(keys), aggregate=",".join(aggregates), where=where)
    if got is None:
        return "rejected"
    sql = f"select {', '.join(terms.values())} from events where {where_sql} group by all"
    want, request = db.sql(sql).fetchall(), f"{list(terms)} where {where}\n{sql}"
    assert len(got) == len(want), f"{request}\ngot {len(got)} groups, want {len(want)}"
    groups = {tuple(map(plain, row[: len(keys)])): list(map(plain, row)) for row in want}
    for row in got:
        row = [plain(comparable(*pair)) for pair in zip(row, want[0])]
        wanted = groups.pop(tuple(row[: len(keys)]), None)
        assert wanted and all(map(same, terms, row, wanted)), f"{request}\ngot  {row}\nwant {wanted}"
    return "some rows" if got else "all or none"


def compare(folder):
    db = duckdb.connect()
    db.execute("set timezone = 'UTC'")
    db.read_parquet([str(p) for p in pathlib.Path(folder).rglob("*.parquet")]).to_table("events")
    assert db.sql("select count(*) from events").fetchone()[0] == ROWS
    for one, requests in (compare_scan, SCANS), (compare_aggregate, AGGREGATES):
        outcomes = collections.Counter(one(db) for _ in range(requests))
        print(one.__name__, dict(outcomes))
        assert outcomes["rejected"] < requests / 10 and outcomes["some rows"] > requests * 2 / 3, "too few requests compare anything"


def write():
    try:
        urllib.request.urlopen(f"http://{servers[0]}/api/v1/tables/events/rows", "\n".join(map(random_row, range(ROWS))).encode())
    except urllib.error.HTTPError as e:
        sys.exit(str(e.read()))


write() if step == "write" else compare(sys.argv[4])
