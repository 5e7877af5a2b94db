"""Extends the manual's web service with the manual's example, and with a writer that is in use before gunicorn forks."""

import contextlib
import io
import runpy
from collections.abc import Callable, Iterable
from typing import Any

import app

writer = app.client.table("users").writer()
writer.write({"id": 9999, "name": "parent"})
writer.flush()


def serve(request: dict[str, Any], start: Callable[..., object]) -> Iterable[bytes]:
    out = io.StringIO()
    if request["PATH_INFO"] == "/example":
        with contextlib.redirect_stdout(out):
            runpy.run_path("service.py", run_name="__main__")
    elif request["REQUEST_METHOD"] == "POST":
        writer.write({"id": int(request["PATH_INFO"][1:]), "name": request["wsgi.input"].read()})
        writer.flush()
    else:
        return app.app(request, start)
    start("200 OK", [])
    return [out.getvalue().encode()]
