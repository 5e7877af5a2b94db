"""Uses Superset in Chromium: adds the gateway, lists its tables, and draws the events of a period.

The arguments are Superset's URL, the database's URL, the period's start and end, and a file for the screenshot.
It prints the chart's points as CSV.
"""

import datetime
import json
import os
import shutil
import sys

from playwright.sync_api import sync_playwright

ORIGIN, DATABASE_URL, START, END, SCREENSHOT = sys.argv[1:]
TIMEOUT_MS = 180_000
CHROMIUM_FLAGS = [
    "--disable-gpu",
    "--disable-quic",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]

# Axes and labels are grey, so coloured pixels below the legend belong to the series.
IS_DRAWN = """() => {
  const canvas = document.querySelector(".chart-container canvas");
  if (!canvas?.height) return false;
  const pixels = canvas.getContext("2d").getImageData(0, canvas.height / 4, canvas.width, canvas.height / 2).data;
  const before = window.coloured;
  window.coloured = pixels.filter((red, i) => i % 4 === 0 && Math.abs(red - pixels[i + 2]) > 50).length;
  return window.coloured > 1000 && window.coloured === before;
}"""


def api(page, path, body=None):
    method = "POST" if body else "GET"
    response = page.request.fetch(f"/api/v1/{path}", method=method, data=body, headers={"Accept": "application/json"}, timeout=TIMEOUT_MS)
    assert response.ok, f"{path}: {response.status} {response.text()}"
    return response.json()


def add_database(page):
    settings = {"database_name": "Nyala", "sqlalchemy_uri": DATABASE_URL}
    api(page, "database/test_connection/", settings)
    return api(page, "database/", settings)["id"]


def check_tables(page, database):
    schemas = api(page, f"database/{database}/schemas/")["result"]
    assert sorted(schemas) == ["information_schema", "main", "system"], schemas
    for schema, want in ("main", ["events"]), ("system", ["dead_letters", "gaps", "replays"]):
        tables = api(page, f"database/{database}/tables/?q=(schema_name:{schema})")["result"]
        assert sorted(table["value"] for table in tables) == want, tables
    events = api(page, f"database/{database}/table_metadata/?schema=main&name=events")
    types = {column["name"]: column["type"] for column in events["columns"]}
    assert types["event_id"] == "BIGINT" and types["event_time"].startswith("TIMESTAMP"), types

    preview = api(page, "sqllab/execute/", {"database_id": database, "schema": "main", "sql": events["selectStar"], "queryLimit": 10})
    assert len(preview["data"]) == 10, preview
    names = [column["name"] for column in preview["columns"]]
    assert names == list(types), (names, events["columns"])


def add_chart(page, database):
    dataset = api(page, "dataset/", {"database": database, "schema": "main", "table_name": "events"})["id"]
    period = {"expressionType": "SIMPLE", "clause": "WHERE", "subject": "event_time", "operator": "TEMPORAL_RANGE"}
    form = {
        "datasource": f"{dataset}__table",
        "viz_type": "echarts_timeseries_bar",
        "x_axis": "event_time",
        "x_axis_time_format": "%H:%M:%S",
        "xAxisLabelRotation": 45,
        "time_grain_sqla": "PT1S",
        "metrics": [{"expressionType": "SQL", "sqlExpression": "COUNT(*)", "label": "COUNT(*)"}],
        "groupby": ["country"],
        "stack": "Stack",
        "adhoc_filters": [{**period, "comparator": f"{START} : {END}"}],
    }
    chart = {"slice_name": "Events per second", "datasource_id": dataset, "datasource_type": "table", "viz_type": form["viz_type"]}
    return api(page, "chart/", {**chart, "params": json.dumps(form)})["id"]


def draw(page, chart):
    """Returns the rows that the page has drawn."""
    with page.expect_response(lambda response: "/api/v1/chart/data" in response.url) as data:
        page.goto(f"/explore/?slice_id={chart}")
    assert data.value.ok, data.value.text()
    page.wait_for_function(IS_DRAWN, polling=1000)
    page.screenshot(path=SCREENSHOT)
    return data.value.json()["result"][0]["data"]


with sync_playwright() as playwright:
    browser = playwright.chromium.launch(executable_path=os.environ.get("CHROMIUM") or shutil.which("chromium"), args=CHROMIUM_FLAGS)
    page = browser.new_page(base_url=ORIGIN, viewport={"width": 1400, "height": 760}, locale="en-US")
    page.set_default_timeout(TIMEOUT_MS)
    page.request.post("/login/", form={"username": "admin", "password": os.environ["ADMIN_PASSWORD"]}, timeout=TIMEOUT_MS)

    database = add_database(page)
    check_tables(page, database)
    for row in draw(page, add_chart(page, database)):
        second = datetime.datetime.fromtimestamp(row.pop("event_time") / 1000, datetime.UTC)
        for name, count in sorted(row.items()):
            if count:
                print(f"{second:%Y-%m-%dT%H:%M:%SZ},{name},{count:.0f}")
