"""Frames, the scalars of their libraries, and Python's own conventions."""

import asyncio
import enum
import math
import pickle
from datetime import UTC, date, datetime
from decimal import Decimal, localcontext
from urllib.request import urlopen
from uuid import UUID

import numpy
import nyala
import pandas
import polars
import pyarrow
from node import ADDRESS, Case

FIRST, LAST, NOON = datetime.min.replace(tzinfo=UTC), datetime.max.replace(tzinfo=UTC), datetime(2026, 1, 2, 12, tzinfo=UTC)
COLUMNS = {
    "id": [1, 2, 2**63 - 1],
    "big": [2**63 - 1, -(2**63), None],
    "small": [-128, 127, None],
    "flag": [True, False, None],
    "single": [0.1, -math.inf, None],
    "ratio": [math.nan, -0.0, None],
    "price": [Decimal("9999999999999999999999999999.0123456789"), Decimal("-1E-10"), None],
    "text": ["", "é\0😀", None],
    "blob": [b"", b"\xff\0", None],
    "at": [FIRST, LAST, None],
    "day": [date.min, date.max, None],
    "uuid": [UUID(int=0), UUID(int=2**128 - 1), None],
    "doc": ["7", {"a": [2**70, Decimal("0.10000000000000000001")]}, None],
    "numbers": [[], [2**63 - 1, None], None],
    "blobs": [{}, {"a": b"\xff", "b": None}, None],
    "items": [[None, {}], [{"at": LAST, "doc": "7", "uuid": UUID(int=1), "ratio": math.nan}], None],
}
ROWS = [dict(zip(COLUMNS, values, strict=True)) for values in zip(*COLUMNS.values(), strict=True)]


def frame(column: str, values: object) -> object:
    """Returns a frame of two rows, from the library of the values."""
    kinds = {"pyarrow": pyarrow.table, "polars": polars.DataFrame}
    return kinds.get(type(values).__module__.partition(".")[0], pandas.DataFrame)({"id": [1, 2], column: values})


def stored() -> bytes:
    with urlopen(f"http://{ADDRESS}/api/v1/tables/kinds/rows?order=key") as response:
        return response.read()


class Frames(Case):
    def test_putting_back_changes_nothing(self) -> None:
        tasks = nyala.AsyncClient(ADDRESS).table("kinds")
        for library in "arrow", "pandas", "polars":
            with self.subTest(library):
                self.table.put(ROWS)
                want, read = stored(), getattr(self.table, library)
                result, empty = read(), read(limit=0)
                self.assertIn("items", repr(result))
                self.assertEqual((empty.shape, self.table.put(empty).rows), ((0, len(COLUMNS)), 0))
                self.clear()
                self.table.put(result)
                self.assertEqual(stored(), want)
                asyncio.run(tasks.put(asyncio.run(getattr(tasks, library)())))
                self.assertEqual(stored(), want)

    def test_conversions(self) -> None:
        for column, values, want in [
            ("big", [2**53 - 1, None], [2**53 - 1, None]),
            ("big", pandas.array([2**63 - 1, pandas.NA], "Int64"), [2**63 - 1, None]),
            ("big", pandas.Series([2**63 - 1, 1.0], dtype=object), [2**63 - 1, 1]),
            ("big", pyarrow.array([math.nan, 1.0]), [None, 1]),
            ("big", [Decimal("12.000"), "5"], [12, 5]),
            ("ratio", [math.nan, math.inf], [None, math.inf]),
            ("flag", [1, 0], [True, False]),
            ("price", [0.1, 3], [Decimal("0.1"), 3]),
            ("text", [7, None], ["7", None]),
            ("text", [b"user7", pandas.NA], ["user7", None]),
            ("text", pyarrow.array([b"user7", None]), ["user7", None]),
            ("text", pandas.Categorical(["a", None]), ["a", None]),
            ("text", polars.Series(["a", None], dtype=polars.Categorical), ["a", None]),
            ("text", pyarrow.nulls(2), [None, None]),
            ("at", [1767355200000, None], [NOON, None]),
            ("at", pandas.to_datetime(["2026-01-02T13:00:00.000000999+01:00", None]), [NOON, None]),
            ("day", pandas.to_datetime(["2026-01-02", None]), [NOON.date(), None]),
            ("day", pandas.to_datetime(["2026-01-02T00:00+09:00", None]), [NOON.date(), None]),
            ("day", [1, None], [date(1970, 1, 2), None]),
            ("uuid", polars.Series([UUID(int=1), None], dtype=polars.Object), [UUID(int=1), None]),
            ("doc", [{"a": 1}, {"b": "x"}], [{"a": 1}, {"b": "x"}]),
            ("doc", ['{"a": 1}', '"x"'], [{"a": 1}, "x"]),
            ("numbers", [numpy.array([1, 2]), math.nan], [[1, 2], None]),
        ]:
            with self.subTest(column=column, values=values):
                self.table.put(frame(column, values))
                self.assertEqual(self.values(column), want)

    def test_missing_values_are_null_in_frames_and_in_their_records(self) -> None:
        columns = [name for name in COLUMNS if name not in ("id", "single", "ratio")]
        for missing in math.nan, numpy.float32("nan"), Decimal("NaN"), pandas.NA, pandas.NaT, numpy.datetime64("NaT", "ns"), None:
            rows = pandas.DataFrame({"id": [1]} | {name: pandas.Series([missing], dtype=object) for name in columns})
            for form in rows, rows.to_dict("records"):
                with self.subTest(missing=missing, form=type(form)):
                    self.table.put(ROWS[0])
                    self.table.put(form, op="merge")
                    self.assertEqual(list(self.table.scan(columns=columns)), [dict.fromkeys(columns)])

    def test_nan_is_null_inside_a_nested_value_unless_that_is_a_float(self) -> None:
        row = {"id": 1, "numbers": [1, math.nan], "blobs": {"a": math.nan}, "items": [math.nan, {"at": math.nan, "ratio": math.nan}]}
        for form in row, pandas.DataFrame([row]):
            self.table.put(form)
            self.assertEqual((self.values("numbers"), self.values("blobs")), ([[1, None]], [{"a": None}]))
            self.assertEqual(repr(self.values("items")), repr([[None, {"at": None, "doc": None, "uuid": None, "ratio": math.nan}]]))

    def test_rejections_name_the_row_and_write_nothing(self) -> None:
        for column, values in [
            ("big", [None, 2**53 + 1]),
            ("big", numpy.array([1, 2**24 + 1], "float32")),
            ("big", numpy.array([1, 2**63], "uint64")),
            ("big", [1, 1.5]),
            ("big", pyarrow.array([None, True])),
            ("big", pandas.to_timedelta([None, "1s"])),
            ("big", pandas.PeriodIndex([None, "2026-01"], freq="M")),
            ("small", [1, 128]),
            ("single", [math.inf, 1e39]),
            ("price", pyarrow.array([Decimal(1), Decimal("1E-11")])),
            ("text", [None, 2**53 + 1]),
            ("text", pyarrow.array([b"a", b"\xe9"])),
            ("text", pandas.Series(["a", "\ud800"], dtype=object)),
            ("blob", polars.Series([None, "text"])),
            ("at", [0, 1767355200]),
            ("at", [0, 1767355200 * 10**9]),
            ("at", pandas.to_datetime([None, "2026-01-02"])),
            ("at", pyarrow.array([0, 2**40], pyarrow.timestamp("s", "UTC"))),
            ("day", [None, NOON]),
            ("doc", ["1", "text"]),
            ("uuid", [None, "x"]),
            ("items", polars.Series([[], [{"at": 1767355200}]])),
        ]:
            with self.subTest(column=column, values=values), self.assertRaisesRegex(nyala.Rejected, f"row 2: column {column}.*got.*want"):
                self.table.put(frame(column, values))
        for wrong in frame("typo", [1, 2]), pandas.DataFrame([[1, 2]], columns=["id", "id"]), pandas.DataFrame(index=[1]):
            self.assertRaises(nyala.Rejected, self.table.put, wrong)
        self.assertEqual(self.values(), [])

    def test_only_a_named_index_is_a_column(self) -> None:
        plain = pandas.DataFrame({"id": [1, 2, 9], "big": [3, 4, 5]}, index=[8, 6, 7])
        for indexed in plain, plain.set_index("id"), plain.set_index("id", drop=False), plain.set_index(["id", "big"]):
            for form in indexed, pyarrow.Table.from_pandas(indexed, preserve_index=True):
                self.clear()
                self.table.put(form)
                self.assertEqual((self.values(), self.values("big")), ([1, 2, 9], [3, 4, 5]))
        ranged = pyarrow.Table.from_pandas(pandas.DataFrame({"big": [1]}).rename_axis("id"))
        self.assertRaisesRegex(nyala.Rejected, "preserve_index", self.table.put, ranged)

    def test_large_frame_is_validated_and_then_split(self) -> None:
        large = pandas.DataFrame({"id": range(200), "text": pandas.Categorical(["x" * 100_000] * 200)})
        self.assertRaisesRegex(nyala.Rejected, "row 129", self.table.put, large.assign(small=range(200)))
        self.assertRaisesRegex(nyala.Rejected, "too_large", self.table.put, large, source="large", sequence=0)
        self.assertRaisesRegex(nyala.Rejected, "row 2.*too_large", self.table.put, frame("text", ["", "x" * (17 << 20)]))
        self.assertEqual((self.table.count(), self.table.put(large).rows, self.values()), (0, 200, list(range(200))))

    def test_retry_of_a_source_may_have_other_chunks(self) -> None:
        self.table.put(ROWS)
        self.table.delete_source("frames")
        rows = self.table.arrow(order="key").combine_chunks()
        first = self.table.put(rows, source="frames", sequence=0)
        self.assertEqual(self.table.put(pyarrow.concat_tables([rows, rows[:1], rows[1:]])[3:], source="frames", sequence=0), first)


class Scalars(Case):
    def test_in_rows_keys_and_conditions(self) -> None:
        key = {"id": numpy.int64(2**63 - 1)}
        for column, value, want in [
            ("big", numpy.uint8(3), 3),
            ("big", pandas.NA, None),
            ("big", pyarrow.scalar(4), 4),
            ("flag", numpy.True_, True),
            ("single", numpy.float32(0.1), 0.1),
            ("ratio", numpy.float64(0.1), 0.1),
            ("text", numpy.str_("a"), "a"),
            ("text", enum.Enum("Color", {"RED": "red"}, type=str).RED, "red"),
            ("blob", numpy.bytes_(b"\xff"), b"\xff"),
            ("at", pandas.Timestamp("2026-01-02T12:00:00.000000999Z"), NOON),
            ("at", pandas.NaT, None),
            ("at", numpy.datetime64("NaT", "ns"), None),
            ("day", numpy.datetime64("2026-01-02"), NOON.date()),
        ]:
            with self.subTest(value=value):
                self.table.put(key | {column: value})
                self.assertEqual(self.table.get(key)[column], want)
                self.assertEqual(self.table.count(where=nyala.where("? = ?", nyala.Column(column), value)), 1)
        for series in numpy.array, pandas.Series, pandas.Index, polars.Series, pyarrow.array:
            self.assertEqual(self.table.count(where=nyala.where("id in ?", series([0, 2**63 - 1]))), 1)
        for row in {"at": numpy.datetime64(10**12, "ns")}, {"big": numpy.timedelta64(1, "ns")}, {"big": 10**5000}:
            self.assertRaises(nyala.Rejected, self.table.put, key | row)

    def test_retry_of_a_source_has_the_bytes_of_0_4_0(self) -> None:
        row = {"id": 1.0, "big": "5", "flag": 1, "ratio": 1e22, "single": math.nan, "price": Decimal("5E+3"), "text": 7, "at": NOON}
        row |= {"day": FIRST, "doc": {1: ["é", Decimal("1.50")]}, "blobs": [("a", b"a")], "numbers": "[1]"}
        body = (
            '{"id":1.0,"big":"5","flag":1,"ratio":1e+22,"single":"NaN","price":5000,"text":7,"at":"2026-01-02T12:00:00+00:00",'
            '"day":"0001-01-01T00:00:00+00:00","doc":{"1":["é",1.50]},"blobs":[["a","YQ=="]],"numbers":"[1]"}\n'
        )
        urlopen(f"http://{ADDRESS}/api/v1/tables/kinds/rows?source=upgraded&sequence=0", body.encode()).close()
        self.assertEqual(self.table.put(row, source="upgraded", sequence=0).rows, 1)

    def test_deep_and_circular_json(self) -> None:
        for wrap in lambda inner: [inner], lambda inner: {"a": inner}:
            doc = 0.5
            for _ in range(500):
                doc = wrap(doc)
            self.table.put(iter([{"id": 1, "doc": doc}]))
            self.assertTrue(self.values("doc") == [doc])
        doc["b"] = doc
        self.assertRaisesRegex(nyala.Rejected, "itself", self.table.put, {"id": 1, "doc": doc})

    def test_decimal_context_is_ignored(self) -> None:
        with localcontext(prec=2):
            self.table.put(ROWS)
            self.assertEqual(self.values("price"), COLUMNS["price"])

    def test_generator_may_reuse_its_row(self) -> None:
        row = {"numbers": []}
        self.table.put(row.update(id=number) or row["numbers"].append(number) or row for number in range(2))
        self.assertEqual(self.values("numbers"), [[0], [0, 1]])

    def test_limit_zero_and_at(self) -> None:
        at = pandas.Timestamp(self.table.put(pandas.Series(ROWS)).timestamp, unit="us", tz="UTC")
        self.assertEqual((list(self.table.scan(limit=0)), self.table.page(limit=0).rows), ([], []))
        self.clear()
        self.assertEqual((self.table.count(at=at), self.table.count(at=at.isoformat())), (3, 3))
        self.assertRaisesRegex(ValueError, "zone", self.table.count, at=at.tz_localize(None))

    def test_errors_and_tables_pickle(self) -> None:
        for kind in nyala.ServerError, ValueError, TypeError:
            with self.assertRaises(kind) as caught:
                pickle.loads(pickle.dumps(self.table)).put({"id": object()})
            copy = pickle.loads(pickle.dumps(caught.exception))
            self.assertEqual((type(copy), copy.status, copy.code, str(copy)), (nyala.Rejected, 400, "bad_row", str(caught.exception)))
        with self.assertRaises(nyala.UnknownOutcome) as caught:
            self.table.put([{"id": number, "text": "x" * 100_000} for number in range(170)] + [{"id": 1, "day": "never"}])
        copy = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual((copy.stored, copy.__cause__.code), (self.table.count(), "bad_row"))
