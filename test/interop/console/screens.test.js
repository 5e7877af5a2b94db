// Every screen, in Chromium. console_test.go runs the cluster. The tests run in order, and later ones damage it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { browser, control, eventually, produce, Window } from "./browser.js";

const html = `<img src=x onerror=alert(1)><script>alert(2)</script>`;
const { nodes } = await control({});
const origin = `https://${nodes.n1}`;
const newToken = async (name, ...rights) => (await control({ Nyala: ["token", "create", name, ...rights] })).output;
const tokens = {
  ops: await newToken("ops", "admin"),
  monitor: await newToken("watcher", "monitor"),
  analyst: await newToken("analyst", "monitor", "read:orders"),
  reader: await newToken("reader", "read:orders"),
  writer: await newToken("writer", "write:orders"),
};
const nyala = async (...args) => (await control({ Nyala: args, Token: tokens.ops })).output;

const w = await Window.open(origin);
const { page } = w;
await w.logIn(tokens.ops);
await w.see("tracking is healthy");
await produce(
  "orders",
  `{"id": 9223372036854775807, "placed": "2020-01-03T00:00:00Z", "note": "${html}", "amount": "123456789012345678901234567890123456.70"}`,
  `{"id": -9007199254740993, "placed": "2020-01-02T00:00:00Z", "note": "", "details": {"n":18446744073709551615}}`,
  `{"id": 1, "placed": "2020-01-01T00:00:00Z", "note": "null"}`,
  `{"id": 2, "note": "=1+1 \\u202eright"}`,
);

afterEach(async () => {
  await page.keyboard.press("Escape");
  assert.deepEqual(w.faults.splice(0), []);
});
after(() => browser.close());

test("rows keep their text and all their digits", async () => {
  await w.go("tables", /orders 4 /);
  await w.inspect("tables");
  await w.go("rows/orders", "The period hides all rows");
  await w.follow("Show all time");
  await w.see("4 rows", "Rows per 60 min of placed");
  assert.deepEqual(await w.cells(".rows tbody tr"), [
    ["9223372036854775807", "2020-01-03T00:00:00Z", html, "123456789012345678901234567890123456.70", "null"],
    ["-9007199254740993", "2020-01-02T00:00:00Z", "empty", "null", `{"n":18446744073709551615}`],
    ["1", "2020-01-01T00:00:00Z", "null", "null", "null"],
    ["2", "null", "=1+1 \\u202eright", "null", "null"],
  ]);
  assert.deepEqual(await page.locator(".rows td:nth-child(3) .null").allInnerTexts(), ["empty"], "the text null is not marked as null");
  await w.inspect("rows-values");

  await page.getByLabel("Where").fill("nte = 'x'");
  await page.keyboard.press("Enter");
  await w.seeIn("main .notice.bad", "nte");
  await page.getByLabel("Where").fill(`note like '=%' or note = '${html}'`);
  await page.getByLabel("Columns").fill("NOTE, id");
  await page.keyboard.press("Enter");
  await w.see("2 rows", `--where "note like '=%' or`);
  assert.deepEqual((await w.cells(".rows tbody tr"))[0], [html, "9223372036854775807"]);
  const download = async (name) =>
    readFileSync(await (await Promise.all([page.waitForEvent("download"), w.follow(name)]))[0].path(), "utf8");
  assert.match(await download("Download CSV"), /^"?'=1\+1/m);
  assert.match(await download("Download Parquet"), /^PAR1/);
  await page.goBack();
  await w.seeIn("main .notice.bad", "nte");
  assert.equal(await page.getByLabel("Where").inputValue(), "nte = 'x'");
});

test("a period selects rows, and stays in the URL", async () => {
  const ids = async () => (await w.cells(".rows tbody tr")).map((row) => row[0]);
  await w.go("rows/orders", "The period hides all rows");
  await w.pick("2020-01-01", "2020-01-03 00:00");
  await w.see("2 rows", /--where .* < .*2020-01-03T00:00:00Z/);
  await page.reload();
  await w.see("2 rows", "2020-01-01 to 2020-01-03 00:00");
  assert.deepEqual(await ids(), ["-9007199254740993", "1"]);
  await page.getByLabel("Where").fill("id > 0");
  await page.keyboard.press("Enter");
  await w.see("1 row ");
  assert.deepEqual(await ids(), ["1"]);
  await page.locator(".picker summary").click();
  await w.inspect("picker");
  await page.keyboard.press("Escape");
  await w.pick(html, "");
  await w.seeIn("main .notice.bad", `"${html}" is not a time`);
  await w.pick("All time");
  await w.see("3 rows");
  assert.equal(await page.locator(".picker[open]").count(), 0);
});

test("rows are grouped", async () => {
  const run = async (keys, terms, ...texts) => {
    await page.getByLabel("Group by").fill(keys);
    await page.getByLabel("Aggregate").fill(terms);
    await page.keyboard.press("Enter");
    await w.see(...texts);
    return w.cells(".rows tbody tr");
  };
  await w.go("rows/orders?period=All time", "4 rows");
  const notes = await run("note", "", "4 groups", "--group-by note --aggregate count");
  assert.deepEqual(notes.flat(), ["empty", "1", html, "1", "=1+1 \\u202eright", "1", "null", "1"]);
  assert.deepEqual(await run("", "count, sum(amount)", "1 group "), [["4", "123456789012345678901234567890123456.70"]]);
  await run("nte", "", /nte.*On the command line/);
  await w.seeIn("main .notice.bad", "nte");
  await run("bucket(placed,1d)", "last(id,placed), count", "4 groups");
  await w.follow("Largest last(id,placed) first");
  await w.seeIn(".rows tbody", /^ ?2020-01-03\S+ 9223372036854775807 1 2020-01-01\S+ 1 1 2020-01-02\S+ -9007199254740993 1 null null 1/);
  const [download] = await Promise.all([page.waitForEvent("download"), w.follow("Download CSV")]);
  assert.match(readFileSync(await download.path(), "utf8"), /^2020-01-01T00:00:00Z,1,1\r?$/m);

  await w.go("rows/events?group_by=event_id&follow=on", /1–100 of/);
  await w.go("rows/events?group_by=tenant&aggregate=count,max(event_time)&order=largest", "max(event_time)");
  await w.inspect("rows-groups");
  const at = /as of (\S+)/.exec(await w.see())[1];
  const want = await nyala("scan", "events", "--at", at, "--group-by", "tenant", "--aggregate", "count,max(event_time)", "--format", "csv");
  const largest = want
    .split("\n")
    .slice(1)
    .map((line) => line.split(","))
    .sort((a, b) => b[1] - a[1]);
  assert.deepEqual(await w.cells(".rows tbody tr"), largest.slice(0, 100));
});

test("an empty result says what hides the rows", async () => {
  const hidden = "but none in the last hour. The period applies to the column placed, and also hides the rows in which that is null.";
  await w.go("rows/orders", `The table has rows, ${hidden}`);
  await w.inspect("rows-hidden");
  for (const query of ["", "&group_by=note", "&aggregate=count"]) {
    await w.go(`rows/orders?where=id = 2${query}`, `Some rows meet the condition, ${hidden}`); // its time is null
    await w.follow("Show all time");
    await w.see(/1 (row|group) .* --where 'id = 2' --(?!where)/);
    assert.equal(await page.locator(".empty").count(), 0);
    await w.go(`rows/orders?where=id = 3${query}`, "No rows match The table has rows, but none meets the condition, in any period");
    assert.equal(await page.locator(".empty a").count(), 0);
    await w.go(`rows/nyala.gaps?${query.replace("note", "topic")}`, "The table is empty");
  }
  await w.go("rows/events?to=2001-01-01", "none in this period. The period applies to the column event_time. Show all time");
  await w.go("rows/events?aggregate=count", "1 group");
  assert.equal(await page.locator(".empty").count(), 0);

  const probe = (url) => url.searchParams.get("limit") === "1" && url.searchParams.has("where");
  await page.route(probe, (route) => route.abort());
  await w.go("rows/orders?where=id = 1", "No rows match in the last hour", "column placed", "outside it failed", "Show all time");
  await page.unroute(probe);
});

test("groups by time are charted", async () => {
  const specs = () => page.locator("nyala-chart").evaluateAll((all) => all.map(({ spec }) => ({ ...spec, format: null, zoom: null })));
  await w.go("rows/orders?period=All time", "Rows per"); // its chart becomes the next screen's
  await w.go("rows/orders?period=All time&group_by=note,bucket(placed,12h)&aggregate=count,max(id),max(note)", "4 groups");
  await w.seeIn(".notes", "Only in the table: max(note).", "1 group whose time is null");
  await w.seeIn(".legend", "2020-01-03 00:00:00", `${html} 9223372036854775807`, `"null" 0`);
  assert.equal(await page.locator("main img, main script").count(), 0);
  const [counts, ids] = await specs();
  assert.deepEqual(counts.series.find((s) => s.label === '""').values, [0, 0, 1, 0, 0]);
  assert.deepEqual(ids.series.find((s) => s.label === '""').texts, [null, null, "-9007199254740993", null, null]);
  await w.inspect("rows-charts");

  await w.go("rows/orders?from=2020-01-02 12:00&group_by=bucket(placed,1w)&aggregate=sum(amount)", "marks an incomplete bucket");
  await w.seeIn(".legend", "2019-12-30 00:00:00 (incomplete) 123456789012345678901234567890123456.70");
  await w.inspect("rows-chart-point");
  await w.go("rows/orders?period=All time&group_by=placed", "count by placed");
  await w.go("rows/orders?period=All time&group_by=note", "4 groups");
  assert.deepEqual(await specs(), []);

  await w.go("rows/events?group_by=bucket(event_time,2s),tenant", /Only 8 of \d+ series are drawn/);
  await w.inspect("rows-chart-series");
  await w.go("rows/events?group_by=bucket(event_time,1ms),bucket(tenant,100000)", /\d groups/);
  const at = /as of (\S+)/.exec(await w.see())[1];
  const total = (await specs())[0].series[0].values.reduce((a, b) => a + b);
  assert.equal(String(total), await nyala("scan", "events", "--at", at, "--count"), "the chart has all pages of the table");

  const grouped = (url) => url.searchParams.has("group_by");
  await page.route(grouped, (route) => route.fulfill({ body: `[{"placed":"2020-01-01T00:00:00Z","count":1},` }));
  await w.go("rows/orders?period=All time&group_by=placed", "ended its response early");
  assert.deepEqual(await specs(), []);
  await page.unroute(grouped);
});

test("references to the manual are links, unless the node lacks the page", async () => {
  const guest = await Window.open(origin);
  const problem = { cause: "test", severity: "ok", text: html, remedy: "replace the CA (docs/operate/security.md)" };
  await guest.page.route("**/api/v1/overview", async (route) => {
    const json = await (await route.fetch()).json();
    await route.fulfill({ json: { ...json, problems: [{ ...problem, runbook: "docs/operate/runbooks.md#a-broken-link" }] } });
  });
  await guest.logIn(tokens.ops);
  await guest.see(html, /Replace the CA \((?!docs)/, "Runbook: A broken link");
  assert.equal(await guest.page.locator(".problems > li > div a").getAttribute("href"), "/docs/operate/security.md");
  await guest.page.locator(".runbook summary").click();
  await guest.inspect("overview-runbook");

  await guest.page.route("**/console/manual?*", (route) => route.fulfill({ status: 404 }));
  await guest.page.reload();
  await guest.see("Replace the CA (docs/operate/security.md)", "Runbook: docs/operate/runbooks.md#a-broken-link");
  assert.equal(await guest.page.locator(".problems a").count(), 0);
  await guest.page.unrouteAll({ behavior: "ignoreErrors" });
  await guest.close();
});

test("unknown addresses are errors, and stay text", async () => {
  for (const screen of ["connectors", "tables", "rows", "tablets"]) await w.go(`${screen}/${encodeURIComponent(html)}`, "Not found", html);
  await w.go("tables/%zz", "Not found");
  await w.go("nothing", "no screen at this address");
  assert.equal(await page.locator("main img, main script").count(), 0);
  await assert.rejects(
    page.evaluate(() => Reflect.set(document.body, "innerHTML", "<b>")),
    /TrustedHTML/,
  );
  w.faults = w.faults.filter((fault) => !fault.includes("TrustedHTML"));
});

test("a table and its tablets", async () => {
  await w.go("tables/events", "Running 12", "tenant, event_time, event_id", "event_id into 4 buckets", `ENDPOINT '${origin}/iceberg'`);
  assert.equal(await page.locator(".grid a").count(), 12);
  await w.inspect("table");
  await w.follow("Trino");
  await w.see(`s3.endpoint=${origin}`);
  await w.go("tables/orders", "Scheduled");
  await w.act("Export now", "Finished 1 export.");
  await w.follow(/^Tablet \d+$/);
  await w.act("Flush", /Done: 0 rowsets .* before, 1 rowset|nothing to do/);
  await w.see("The replicas' hashes agree", "Rows 4");
  await w.act("Compact", /Done|nothing to do/);
  await w.inspect("tablet");
});

test("a healthy cluster", async () => {
  await w.go("", "tracking is healthy", "3 of 3 up", "All available and replicated", /Last backup [1-9]\d* (s|min) ago Due every 24 h/);
  await w.seeIn("[data-key=app-events]", /Records [1-9][\d.]+\/s/, /Freshness [\d.]+ m?s/);
  assert.equal(await page.title(), "Healthy · tracking · Nyala");
  await w.inspect("overview");
  await w.follow("Connectors", ".bar");
  await w.see(/orders orders Running It is up to date 6 0/);
  await w.inspect("connectors");
  await w.follow("app-events");
  await w.see(/It is (keeping up|up to date)/, /Produced ?[1-9][\d.]+\/s/, "on_bad_record fail");
  assert.equal((await w.cells("[aria-label=Partitions] tbody tr")).length, 6);
  await w.inspect("connector");
  await page.locator(".u-over").first().hover();
  await eventually(async () => {
    const times = await page.locator("nyala-chart time").allInnerTexts();
    assert.deepEqual(times, Array(4).fill(times[0] ?? "a time"), "all charts follow one cursor");
  });
});

test("gets and puts are charted", async () => {
  const send = (node, route, data) =>
    page.request.post(`https://${node}/api/v1/tables/orders/${route}`, { data, headers: { Authorization: `Bearer ${tokens.ops}` } });
  const shown = async (kind) => (await page.locator(`.requests[data-key=${kind}]`).innerText()).replace(/\s+/g, " ");
  await w.go("", /Gets On all nodes Requests 0\/s Errors 4xx ?0\/s 5xx ?0\/s Latency p50 ?– p99 ?–/);
  await eventually(async () => {
    await send(nodes.n2, "get", { keys: [{ id: 1 }] });
    await send(nodes.n3, "rows", { id: "not a number" });
    assert.match(await shown("gets"), /Requests (?!0\/)[\d.]+\/s Errors 4xx ?0\/s 5xx ?0\/s Latency p50 ?[\d.]+ m?s p99 ?[\d.]+ m?s/);
    assert.match(await shown("puts"), /4xx ?(?!0\/)[\d.]+\/s 5xx ?0\/s/);
  });
  await w.inspect("overview-requests");
});

test("the charts follow the time picker, and a drag", async () => {
  const spans = () => page.locator("nyala-chart").evaluateAll((all) => all.map(({ spec }) => [spec.times[0], spec.times.at(-1)].join()));
  const text = (seconds) => new Date(seconds * 1000).toISOString().slice(0, 19);
  await page.goto(origin); // without a fragment, as after a login
  await w.pick("Last 15 minutes");
  await w.seeIn(".picker summary", "Last 15 minutes");
  const last = Number((await spans())[0].split(",")[1]);
  await w.pick(text(last - 30), text(last - 5));
  await eventually(async () => assert.deepEqual(await spans(), Array(12).fill(`${last - 30},${last - 10}`)));
  assert.deepEqual(await page.locator("nyala-chart .value").allInnerTexts(), [], "an old value is not shown as the current one");
  await w.follow("app-events");
  await w.see("Recent history");
  assert.deepEqual(await spans(), Array(4).fill(`${last - 30},${last - 10}`));
  await w.pick("2020-01-01", "2020-01-02");
  await w.see("too few samples", "Nodes keep an hour of samples");
  await w.pick("Last 5 minutes");
  await w.see("Produced");
  const [from, to] = (await spans())[0].split(",").map(Number);
  const plot = page.locator(".u-over").first();
  const { width } = await plot.boundingBox();
  await plot.hover({ position: { x: width / 2, y: 20 } });
  await page.mouse.down();
  await plot.hover({ position: { x: (3 * width) / 4, y: 20 } });
  await page.mouse.up();
  await w.seeIn(".picker summary", " to ");
  const [start, end] = (await spans())[0].split(",").map(Number);
  assert.ok(Math.abs(start - (from + to) / 2) <= 15 && Math.abs(end - (from + 3 * to) / 4) <= 15, `${start}..${end} of ${from}..${to}`);
  await page.goBack();
  await w.seeIn(".picker summary", "Last 5 minutes");
});

test("dead letters are grouped, shown and replayed", async () => {
  await w.go("dead-letters", "No dead letters", "No gaps");
  await w.inspect("dead-letters-empty");
  const amounts = [10, 11, 12].map((id) => `{"id": ${id}, "amount": "<b>${id}</b>", "total": "5.00"}`);
  await produce("orders", ...amounts, html, Buffer.from([0xff, 0, 0x41]));
  await w.seeIn("[aria-label='By reason']", /bad_type orders 3 .* ago column amount.* bad_syntax orders 2 /);
  await w.inspect("dead-letters");
  await w.follow("bad_syntax");
  await w.see("Only bad_syntax of orders");
  assert.equal((await w.cells("[aria-label=Newest] tbody tr")).length, 2);
  await w.follow("orders:0:8");
  await w.see("ff 00 41", "<i>key</i>", "source shop", "nyala trace orders:0:8");
  await page.goBack();
  await w.follow("orders:0:7");
  await w.see(html);
  await w.inspect("dead-letter");
  await w.follow("Hex");
  await w.see("3c 69 6d 67");

  await w.go("", "is degraded", "records of the last 5 minutes were rejected", "then replay the dead letters");
  await w.follow("Dead letters");
  await w.press("Replay");
  await w.confirm("0 of 5 dead letters would be written");
  await page.keyboard.press("Escape");
  await control({ Replace: ["{amount: amount}", "{amount: total}"] });
  await nyala("apply", "nyala.yaml", "--yes");
  await w.press("Replay");
  await w.confirm("3 of 5 dead letters would be written");
  assert.equal(await nyala("scan", "orders", "--count"), "4", "the preview writes nothing");
  await w.inspect("replay");
  await w.confirm("Wrote 3 of 5");
  assert.equal(await nyala("scan", "orders", "--count"), "7");
  await w.see(/orders:0:4 \S+ \S+ Replayed/, /orders:0:7 \S+ \S+ New/);
  await page.keyboard.press("Escape");
  await w.go("connectors/orders", "fields.amount total");
  await w.act("Restart", "restarting");
});

test("a record is traced", async () => {
  const trace = async (record, ...texts) => {
    await page.getByLabel("Record").fill(record);
    await page.keyboard.press("Enter");
    await w.see(...texts);
  };
  await w.follow("Trace", ".bar");
  await w.see("What became of a record?");
  await trace(html, html, "want TOPIC:PARTITION:OFFSET");
  await trace("nowhere:0:1", 'No connector reads topic "nowhere"');
  await trace("orders:0:7", "Dead letter bad_syntax", "nyala trace orders:0:7");
  await trace("orders:0:1000", "Not read");
  await produce("orders", `{"id": 1, "placed": "2020-01-01T00:00:00Z", "note": "newer"}`);
  await eventually(async () => assert.equal(await nyala("scan", "orders", "--where", "note = 'newer'", "--count"), "1"));
  await trace("orders:0:2", "1 row · Table orders", "id=1 Replaced orders:0:9");
  await w.inspect("trace");
  await w.follow("orders:0:9");
  await w.see("id=1 Stored");
  assert.equal(await page.getByLabel("Record").inputValue(), "orders:0:9");
});

test("the newest rows are found in a crowded bar of the histogram", async () => {
  const write = (sequence, count, placed) => {
    const data = Array.from({ length: count }, (_, i) => JSON.stringify({ id: sequence * 10000 + i, placed: placed(i) })).join("\n");
    return page.request.post(`${origin}/api/v1/tables/orders/rows?source=test&sequence=${sequence}`, { data, failOnStatusCode: true });
  };
  const shown = async (where, total) => {
    await w.go(`rows/orders?period=All time&where=${where}`, total);
    return (await w.cells(".rows tbody tr")).map((row) => row[1]);
  };
  const spread = (i) => `2021-01-01T00:00:00.${String(10 * i + 1).padStart(6, "0")}Z`;
  await write(1, 2000, spread);
  await write(2, 2000, (i) => (i < 1970 ? "2020-06-01T00:00:00Z" : "2020-06-01T00:00:00.5Z"));
  const newest = Array.from({ length: 100 }, (_, i) => spread(1999 - i));
  assert.deepEqual(await shown("id between 1 and 30000", "4,005 rows"), newest);
  const tied = [...Array(30).fill("2020-06-01T00:00:00.5Z"), ...Array(70).fill("2020-06-01T00:00:00Z")];
  assert.deepEqual(await shown("id between 20000 and 30000", "2,000 rows"), tied);
});

test("the newest rows are those of nyala scan, and a refresh disturbs nothing", async () => {
  await w.go("rows/events?follow=on", "the newest 100 shown");
  const first = await w.seeIn("[aria-label=Result] .aside", /as of/);
  await w.inspect("rows");
  await page.getByLabel("Where").fill("tenant = ");
  const top = await page.evaluate(() => {
    scrollTo(0, 100);
    document.querySelector(".rows").scrollTop = 200;
    return scrollY;
  });
  await eventually(async () => assert.notEqual(await w.seeIn("[aria-label=Result] .aside"), first));
  const kept = await page.evaluate(() => [document.activeElement.value, scrollY, document.querySelector(".rows").scrollTop]);
  assert.deepEqual(kept, ["tenant = ", top, 200]);

  const at = /as of (\S+)/.exec(first)[1];
  await w.go(`rows/events?columns=event_time&at=${at}`, `as of ${at}`, "--columns event_time");
  const want = (await nyala("scan", "events", "--at", at, "--newest", "100", "--columns", "event_time", "--format", "csv")).split("\n");
  assert.deepEqual((await w.cells(".rows tbody tr")).flat(), want.slice(1).reverse());
  const bars = await page.locator("nyala-chart").evaluate((chart) => chart.spec.series[0].values.reduce((a, b) => a + b));
  assert.equal(String(bars), await nyala("scan", "events", "--at", at, "--count"));
});

test("a connector is paused, moved and resumed, by keyboard", async () => {
  const activate = async (name) => {
    for (let tabs = 0; (await page.evaluate(() => document.activeElement.textContent)) !== name; tabs++) {
      assert.ok(tabs < 100, `the keyboard does not reach ${name}`);
      await page.keyboard.press("Tab");
    }
    await page.keyboard.press("Enter");
  };
  await w.go("connectors/app-events", "Move offsets");
  await activate("Pause");
  await activate("Pause");
  await w.seeIn("dialog", "is pausing", "nyala connector pause app-events");
  await activate("Close");
  await w.see("It is paused", /Lag [1-9][\d,]+ /);
  await activate("Move offsets");
  await page.keyboard.type("yesterdy\n");
  await w.seeIn("dialog .notice.bad", "yesterdy");
  await page.locator("dialog input").fill("latest");
  await page.keyboard.press("Enter");
  const [, skipped] = /skips ([\d,]+)/.exec(await w.seeIn("dialog", /repeats 0 offsets and skips [1-9]/));
  await w.inspect("seek");
  await w.confirm("The offsets were moved");
  await activate("Close");
  await w.act("Resume", "resuming");
  await w.see(/It is (keeping up|up to date)/);
  await w.go("dead-letters", /app-events \/ 0 app-events .* seek/);
  const gaps = await w.cells("[aria-label=Gaps] tbody tr");
  const total = gaps.reduce((sum, row) => sum + Number(row[3].replace(",", "")), 0);
  assert.equal(total.toLocaleString("en-US"), skipped, "the seek skipped what its preview said");
});

test("a node is drained, and events say who did it", async () => {
  const n2 = "[aria-label='Node n2']";
  await w.go("nodes", "No replica is moving", "The cluster can lose", /Slowest sync [\d.]+ m?s/);
  await w.seeIn(n2, /Release \d+\.\d+\.\d+/);
  await w.inspect("nodes");
  await w.act("Drain", "is draining", n2);
  await w.seeIn(n2, "Drained", "Leaders 0");
  await w.act("Undrain", "back in service", n2);
  await w.go("events", "Undrain node n2 Request ops", "Node n2 was marked as up", "Table events was created");
  await w.inspect("events");
  await w.follow("Requests");
  await eventually(async () => assert.deepEqual([...new Set((await w.cells("tbody tr")).map((row) => row[1]))], ["Request"]));
});

test("a job is listed, and cancelled", async () => {
  const purge = nyala("delete", "events", "--where", "tenant = 7", "--purge", "--yes").catch((error) => error);
  await w.go("jobs", /purge-\S+ events n\d Running/);
  await w.act("Cancel", "The job is cancelled");
  await w.inspect("jobs");
  assert.match(String(await purge), /was cancelled/);
});

test("screens and buttons follow the rights", async () => {
  const guest = await Window.open(origin);
  await guest.page.goto(origin);
  await guest.see("Log in to Nyala");
  await guest.inspect("login");
  await guest.logIn(tokens.writer);
  await guest.see("writer lacks the right monitor");
  const buttons = () => guest.page.locator("main button:not(.link, .picker button)").allInnerTexts();
  for (const who of ["monitor", "analyst"]) {
    await guest.logIn(tokens[who]);
    await guest.go(
      "rows/orders?period=All time&where=id > 30000",
      who === "analyst" ? "9223372036854775807" : "It needs the right read:orders",
    );
    await guest.go("rows/events", "It needs the right read:events");
    const screens = [
      ["connectors/orders", "Partitions"],
      ["tables/orders", "Exports"],
      ["tablets/2", "Replicas"],
      ["nodes", "Moves"],
      ["dead-letters", "It needs the right read:nyala.dead_letters"],
      ["trace?record=orders:0:2", "It needs the right admin"],
      ["events", "Table events was created"],
    ];
    for (const [path, text] of screens) {
      await guest.go(path, text);
      assert.deepEqual(await buttons(), [], `${who} has buttons on ${path}`);
    }
    assert.doesNotMatch(await guest.see(), /\bops\b|Revision/);
  }
  await nyala("token", "revoke", "analyst");
  await guest.seeIn(".banner", "revoked", "Log in");
  await guest.press("Log out", ".bar");
  await guest.see("Log in to Nyala");
  await guest.close();
});

test("a token that may only read a table browses it, without a rejected request", async () => {
  const reader = await Window.open(origin);
  await reader.logIn(tokens.reader);
  reader.page.on("response", (r) => r.status() >= 400 && reader.faults.push(`${r.status()} from ${r.url()}`));
  await reader.see(
    /^Tables Table Rows Size Tablets Complete through \(UTC\) orders [\d,]+ [\d.]+ \w+ 1 [\d-]+ [\d:]+ Browse rows On the command line/,
  );
  assert.deepEqual(await reader.page.locator(".bar nav a").allInnerTexts(), ["Tables"]);
  assert.doesNotMatch(await reader.seeIn(".bar", "reader"), /tracking|Healthy|Degraded|Unknown/);
  await reader.inspect("reader-tables");
  await reader.follow("orders");
  await reader.see("Primary key id", "nyala.main");
  await reader.inspect("reader-table");
  await reader.follow("Browse rows");
  await reader.follow("Show all time");
  await reader.see("the newest 100 shown");
  await reader.go("rows/orders?period=All time&aggregate=max(id)", "9223372036854775807");
  for (const [right, ...paths] of [
    ["read:events", "tables/events", "rows/events"],
    ["read:missing", "tables/missing", "rows/missing"],
    ["read:nyala.dead_letters", "dead-letters", "dead-letters/a:0:1"],
    ["monitor", "connectors", "connectors/orders", "tablets/2", "nodes", "jobs", "events"],
    ["admin", "trace?record=orders:0:2"],
  ]) {
    for (const path of paths) await reader.go(path, `It needs the right ${right}`);
  }
  assert.equal(await reader.page.locator(".banner").innerText(), "");
  await reader.close();
});

test("a stopped partition", async () => {
  await produce("app-events", html);
  await w.go("", "tracking is degraded", "Connector app-events is failed", "nyala connector seek app-events --to app-events:0:");
  await w.follow(/^Connector$/);
  await w.see("1 of 6 partitions stopped", "Partition 0 of app-events: bad record at offset");
  assert.deepEqual((await w.cells("[aria-label=Partitions] tbody tr"))[0].slice(0, 2), ["app-events / 0", "Failed"]);
  await w.inspect("connector-stopped");
  const record = /--to (app-events:0:)(\d+)/.exec(await w.see());
  await w.go(`trace?record=${record[1]}${record[2] - 1}`, "stops its partition", `Value ${html}`);
  await w.inspect("trace-stopped");
});

test("the manual has a sidebar and a search, and its released addresses work", async () => {
  const manual = await Window.open(origin); // without a token
  await manual.page.goto(`${origin}/docs/`);
  await manual.page.locator(".sidebar summary", { hasText: "Recipes" }).click();
  await manual.follow(/latest/i, ".sidebar");
  await manual.seeIn(".sidebar [aria-current]", /latest/i);
  await manual.inspect("manual-recipe");

  await manual.page.getByRole("searchbox").fill("lost quorum");
  await manual.page.keyboard.press("Enter");
  await manual.seeIn(".results li:first-child", "A lost quorum");
  await manual.inspect("manual-search");
  await manual.follow("A lost quorum", ".results");
  await manual.seeIn(":target", "A lost quorum");

  // A page has moved, and a section. Their former addresses are in two parts, or the check of links would reject them.
  const docs = `${origin}/docs`;
  await manual.page.goto(`${docs}/ingest/mirrors.md#changes-that-a-mirror-cannot-follow`);
  await manual.seeIn("h2:target", "Changes that a mirror cannot follow");
  await manual.page.goto(`${docs}/operate/delete.md#erase-a-person`);
  await manual.seeIn("h1", "Erase a person");
  await manual.close();
});

test("a node is down, and then the console's own", async () => {
  await control({ Kill: "n3" });
  await w.go("", "Node n3 is down", "start it if it has stopped", "Runbook: A lost node", "2 of 3 up", "16 lacking a replica");
  await w.see(/Gets No samples from n3 Requests – Errors 4xx ?– 5xx ?–/);
  const runbook = page.locator(".runbook", { hasText: "A lost node" }).first();
  await runbook.locator("summary").click();
  await w.refreshed();
  await w.seeIn(".runbook[open] pre", "nyala node remove n3");
  await w.inspect("overview-down");
  const manual = await Window.open(origin); // without a token
  for (const link of await runbook.locator("a[href^='/']").all()) {
    const [path, anchor] = (await link.getAttribute("href")).split("#");
    assert.equal((await manual.page.goto(origin + path)).status(), 200);
    assert.equal(await manual.page.locator(anchor ? `[id="${anchor}"]` : "h1").count(), 1);
  }
  await manual.see("A lost node", "A lost quorum");
  await manual.inspect("manual");
  await manual.close();
  await w.go("tables/events", "Lacks a replica 12");
  await w.inspect("table-down");
  await page.locator(".grid a").first().click();
  await w.see("On n3: unknown");
  await w.go("events", "that only n3 recorded are missing");
  await w.go("nodes", /n3 Down.* Release unknown/);
  await w.inspect("nodes-down");
  await w.go("", "is degraded");
  await control({ Kill: "n1" });
  await w.seeIn(".banner", "Node n1 is not responding", "Open n2");
  await w.see("The health of tracking is unknown", "Puts Unknown Requests Errors Latency");
  await w.seeIn(".bar", "Unknown", /Updated \d.* ago/);
  await w.inspect("overview-stale");
});

test("without a quorum", async () => {
  await page.goto("about:blank");
  const last = await Window.open(`https://${nodes.n2}`);
  await last.logIn(tokens.ops);
  await last.see("no quorum", "1 of 3 up", "Last backup Unknown", "orders into orders No quorum", "Runbook: A lost quorum");
  await last.inspect("overview-no-quorum");
  await last.go("nodes", /n1 Down/);
  await last.inspect("nodes-no-quorum");
  await last.logIn(tokens.reader);
  await last.go("tables/orders", "Primary key id");
  await last.go("rows/orders?group_by=note", "quorum");
  await last.inspect("reader-no-quorum");
  await last.close();
});

test("a table of 5,000 tablets, without an access section", async () => {
  await page.goto("about:blank");
  const large = await Window.open(`http://${(await control({ Wide: true })).nodes.n1}`);
  await eventually(async () => assert.equal((await large.page.goto(large.origin)).status(), 200));
  await large.go("tables/wide", "Tablets 5,000", "100 ranges", "1–8 of 5,000");
  assert.equal(await large.page.locator(".grid a").count(), 5000);
  await large.inspect("table-5000");
  await large.page.locator(".grid a").last().click();
  await large.see("Bucket 49", "Flush");
  await large.go("", "5,003", "No connectors yet", "Last backup Not scheduled");
  await large.inspect("overview-empty");
  await large.close();
});
