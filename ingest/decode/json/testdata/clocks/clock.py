"""Writes times in the forms of Python's standard library, now and at the nanoseconds since 1970 that are its arguments."""
import datetime
import email.utils
import json
import math
import sys
import time
from decimal import Decimal

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


def line(form, value, us, **settings):
    print(json.dumps({"form": form, "c": value, "us": us, **settings}))


for ns in [time.time_ns()] + [int(a) for a in sys.argv[1:]]:
    us = ns // 1000
    utc = EPOCH + datetime.timedelta(microseconds=us)
    there = utc.astimezone(datetime.timezone(datetime.timedelta(hours=5, minutes=45)))
    line("datetime.isoformat", utc.isoformat(), us)
    line("datetime.isoformat, elsewhere", there.isoformat(), us)
    line("str(datetime)", str(there), us)
    line("strftime %z", there.strftime("%Y-%m-%dT%H:%M:%S.%f%z"), us)
    line("datetime.isoformat without a zone", utc.replace(tzinfo=None).isoformat(), us, zone="UTC")
    line("email.utils.format_datetime", email.utils.format_datetime(there), us // 1000000 * 1000000)
    line("time.asctime", time.asctime(utc.timetuple()), us // 1000000 * 1000000, zone="UTC")
    if abs(ns) < 1e12:
        continue  # this close to 1970, sub-microsecond digits are treated as a wrong unit
    line("time.time_ns", ns, us, unit="ns")
    seconds = ns / 1e9
    us = math.floor(Decimal(repr(seconds)) * 1000000)
    line("time.time", seconds, us, unit="s")
    line("str(time.time())", str(seconds), us, unit="s")
