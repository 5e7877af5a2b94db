// Polls the node, and draws the screen that the URL names.

import { get, RequestError } from "./api.js";
import { h, update } from "./dom.js";
import { capital, clock, duration, nyala } from "./format.js";
import { extend } from "./history.js";
import { closePickers } from "./period.js";
import { connector, connectors } from "./screens/connector.js";
import { deadLetter } from "./screens/dead-letter.js";
import { deadLetters, letters } from "./screens/dead-letters.js";
import { events } from "./screens/events.js";
import { jobs } from "./screens/jobs.js";
import { nodes } from "./screens/nodes.js";
import { overview } from "./screens/overview.js";
import { rows } from "./screens/rows.js";
import { tableScreen, tables } from "./screens/table.js";
import { tablet } from "./screens/tablet.js";
import { trace } from "./screens/trace.js";
import { badge, empty, lacks, link, message, notice, severityTone, snippet, soft } from "./ui.js";

/** The least time between polls, in ms. A slow node is polled less often, so that the console does not add to its load. */
const interval = 2000;
const timeout = 15000;

/** @type {[path: RegExp, tab: string, screen: (c: Context) => View | Promise<View>][]} */
const routes = [
  [/^$/, "", overview],
  [/^connectors$/, "connectors", connectors],
  [/^connectors\/([^/]+)$/, "connectors", connector],
  [/^tables$/, "tables", tables],
  [/^tables\/([^/]+)$/, "tables", tableScreen],
  [/^rows\/([^/]+)$/, "tables", rows],
  [/^tablets\/([^/]+)$/, "tables", tablet],
  [/^dead-letters$/, "dead-letters", deadLetters],
  [/^dead-letters\/([^/]+)$/, "dead-letters", deadLetter],
  [/^trace$/, "trace", trace],
  [/^nodes$/, "nodes", nodes],
  [/^jobs$/, "jobs", jobs],
  [/^events$/, "events", events],
];

const tabs = {
  "": "Overview",
  connectors: "Connectors",
  tables: "Tables",
  "dead-letters": "Dead letters",
  trace: "Trace",
  nodes: "Nodes",
  jobs: "Jobs",
  events: "Events",
};

/**
 * Returns the right that the token lacks for a screen. Those of tables and dead letters check for each table.
 * @param {Overview} o @param {string} path
 */
function missingRight(o, path) {
  if (path === "trace") return !o.admin && "admin";
  return !o.monitor && !/^(tables|rows|dead-letters)(\/|$)/.test(path) && "monitor";
}

/** What a token without the right monitor knows of the cluster. */
const hidden = {
  cluster: "",
  node: "",
  version: "",
  healthy: false,
  severity: "",
  headline: "",
  admin: false,
  nodes: [],
  connectors: [],
  under_replicated_tablets: 0,
  leaderless_tablets: 0,
  healing: { changing_tablets: 0 },
};

const [bar, banner, main] = [h("header.bar"), h("div.banner", { role: "alert" }), h("main", { tabindex: -1 })];

/** @type {Overview | undefined} */
let latest;
/** @type {Samples} */
let samples = { step_seconds: 5, samples: [] };
/** @type {unknown} why the last poll failed */
let failure;
let [polledAt, polling, timer] = [0, false, 0];
let visit = locate();
/** The path of the screen in main. */
let shown = "?";

/** Returns the state of a visit to the current URL. */
function locate() {
  const [, path, query] = /^#?\/?([^?]*)\??(.*)/s.exec(location.hash) ?? ["", "", ""];
  const [pattern, tab, screen] = routes.find(([p]) => p.test(path)) ?? [];
  /** @type {Map<string, { version: unknown, value: any }>} */
  const memos = new Map();
  const name = pattern?.exec(path)?.[1] ?? "";
  return { path, name, query: new URLSearchParams(query), tab, screen, memos, leave: new AbortController(), drawing: false, drawnAt: 0 };
}

/**
 * Requests only what the token may see. After a failure its rights may be others, such as after a login in another tab.
 * @param {AbortSignal} signal
 * @returns {Promise<[Overview, Samples]>}
 */
async function load(signal) {
  /** @type {Session} */
  const session = latest?.monitor && !failure ? latest : await get("/api/v1/session", signal);
  if (!session.monitor) {
    /** @type {Table[]} it includes those that the token may only write */
    const listed = await get("/api/v1/tables", signal);
    return [{ ...hidden, ...session, tables: listed.filter((t) => session.readable.includes(t.name)) }, samples];
  }
  const since = (samples.samples.at(-1)?.time ?? 15) - 15; // a node's sample may have been late
  const [status, fetched] = await Promise.all([get("/api/v1/overview", signal), get("/api/v1/history", signal, { since })]);
  return [{ ...status, monitor: true }, extend(samples, fetched, Date.parse(status.time) / 1000)];
}

async function poll() {
  if (polling) return;
  clearTimeout(timer);
  if (document.hidden && latest) return;
  polling = true;
  const [began, signal] = [performance.now(), AbortSignal.timeout(timeout)];
  try {
    [latest, samples] = await load(signal);
    [polledAt, failure] = [Date.now(), undefined];
  } catch (error) {
    failure = error;
  }
  polling = false;
  timer = setTimeout(poll, Math.min(Math.max(interval, 4 * (performance.now() - began)), 10000));
  drawBar();
  if (!failure || visit.screen === overview || !visit.drawnAt) draw(); // any other keeps its last figures
}

async function draw() {
  const v = visit;
  if (!latest || v.drawing) return;
  if (!latest.monitor && v.screen === overview) return location.replace("#/tables");
  v.drawing = true;
  const asOf = polledAt;
  /** @type {View} */
  let view;
  try {
    if (!v.screen) throw new RequestError(404, "the console has no screen at this address");
    const right = missingRight(latest, v.path);
    const screen = right ? () => ({ title: "No access", command: nyala("token", "create", "NAME", right), body: lacks(right) }) : v.screen;
    view = await screen({
      overview: latest,
      history: samples,
      stale: !!failure,
      name: decodeURIComponent(v.name),
      query: v.query,
      signal: v.leave.signal,
      async memo(key, version, load) {
        if (!v.memos.has(key) || v.memos.get(key)?.version !== version) v.memos.set(key, { version, value: await load() });
        return v.memos.get(key)?.value;
      },
    });
  } catch (error) {
    const missing = error instanceof URIError || (error instanceof RequestError && error.status === 404);
    const body = empty(
      message(error),
      missing ? link("#/", latest.monitor ? "Go to the overview" : "Go to the tables") : "The console keeps trying.",
    );
    view = { title: missing ? "Not found" : "Not available", command: latest.monitor ? "nyala status" : "nyala table list", body };
  }
  v.drawing = false;
  if (v !== visit) return;
  show(view, !v.drawnAt);
  v.drawnAt = asOf;
  drawBar();
}

/** @param {View} view @param {boolean} arrived the URL has changed */
function show(view, arrived) {
  document.title = [view.title, latest?.cluster, "Nyala"].filter(Boolean).join(" · ");
  const moved = shown !== visit.path;
  if (moved) main.replaceChildren();
  const trail = view.trail?.map(([label, to]) => [link(to, label), soft("/")]);
  const title = h("div", null, trail && h("nav.trail", { "aria-label": "Path" }, trail), h("h1", null, view.heading ?? view.title));
  const footer = h("footer", null, soft("On the command line"), snippet(view.command));
  update(main, h("header.head", null, title, h("div.actions", null, view.actions)), view.body, footer);
  main.removeAttribute("aria-busy");
  if (arrived) for (const form of main.querySelectorAll("form")) form.reset(); // to the values in the URL
  if (moved && shown !== "?") {
    scrollTo(0, 0);
    main.focus({ preventScroll: true });
  }
  shown = visit.path;
}

function drawBar() {
  const age = Math.round((Date.now() - (visit.drawnAt || polledAt)) / 1000);
  const unknown = !latest || failure || Date.now() - polledAt > 2 * timeout;
  const severity = latest?.severity ?? "";
  const health = unknown ? badge("plain", "Unknown") : badge(severityTone(severity), severity === "ok" ? "Healthy" : capital(severity));
  const tab = (/** @type {string[]} */ [to, label]) => h("a", { href: `#/${to}`, "aria-current": to === visit.tab && "page" }, label);
  const offered = (/** @type {string[]} */ [to]) =>
    latest && !missingRight(latest, to) && (to !== "dead-letters" || latest.monitor || latest.readable.includes(letters));
  const logOut = h("button.link", null, "Log out");
  update(
    bar,
    h(
      "a.brand",
      { href: "#/" },
      h("img", { src: "/console/icon.svg", alt: "Nyala", width: 24, height: 24 }),
      h("span", null, latest && (latest.cluster || "Nyala")),
    ),
    h("nav", { "aria-label": "Screens" }, Object.entries(tabs).filter(offered).map(tab)),
    h(
      "div.session",
      null,
      h(age < 5 ? "span.fresh" : "span", null, latest && (age < 5 ? "Updated just now" : `Updated ${duration(age)} ago`)),
      latest?.monitor !== false && link("#/", health),
      latest?.user && h("form.user", { method: "post", action: "/logout" }, h("span", null, latest.user), logOut),
      latest?.secured && !latest.user && link("/login", "Log in"),
    ),
  );
  update(banner, !!failure && notice("bad", explain(failure)));
  main.classList.toggle("stale", !!failure);
}

/** @param {unknown} error */
function explain(error) {
  const since = latest && ` The figures below are from ${clock(latest.time)} UTC.`;
  if (error instanceof RequestError && (error.status === 401 || error.status === 403)) {
    return [h("strong", null, `${message(error)}.`), since, " ", link("/login", "Log in")];
  }
  const others = latest?.nodes.filter((n) => n.id !== latest?.node && n.state === "up") ?? [];
  return [
    h("strong", null, `${latest?.node ? `Node ${latest.node}` : "The node"} is not responding.`),
    error instanceof RequestError && error.status > 0 && ` ${message(error)}.`,
    since,
    " The console keeps trying.",
    others.slice(0, 3).map((n) => [" ", link(`${location.protocol}//${n.http}/${location.hash}`, `Open ${n.id}`)]),
  ];
}

addEventListener("hashchange", () => {
  visit.leave.abort();
  visit = locate();
  main.setAttribute("aria-busy", "true");
  document.querySelector("dialog")?.close();
  drawBar();
  draw();
});
addEventListener("refresh", () => {
  visit.memos.clear();
  poll();
});
addEventListener("click", (event) => closePickers(event.target));
addEventListener("keydown", (event) => event.key === "Escape" && closePickers());
document.addEventListener("visibilitychange", poll);
setInterval(drawBar, 1000);

const skip = h("button.skip", { onclick: () => main.focus() }, "Skip to the content");
document.body.replaceChildren(skip, bar, banner, main);
main.setAttribute("aria-busy", "true");
drawBar();
poll();
