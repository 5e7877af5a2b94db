// The element <nyala-chart>, which draws its property spec with uPlot.

import { h, update, visible } from "./dom.js";
import { clock, dateTime } from "./format.js";

const dark = matchMedia("(prefers-color-scheme: dark)");

/** Charts share the cursor, but not a drag. */
const sync = { key: "charts", filters: { pub: (/** @type {string} */ type) => type !== "mousedown" && type !== "mouseup" } };

/** uPlot's own steps end at 1e32, and it hides an axis for which it has none. A decimal may have 38 digits, and a float more. */
const anySteps = Array.from({ length: 320 }, (_, i) => [1, 2, 5].map((digit) => Number(`${digit}e${i - 12}`))).flat();

/** @param {string} name */
const color = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

/** @param {ChartSpec} spec */
export const chart = (spec) => h(`nyala-chart${spec.small ? ".small" : ".card"}`, { spec, role: "figure", "aria-label": spec.title });

class Chart extends HTMLElement {
  /** @type {ChartSpec} */
  #spec = { title: "", times: [], series: [], format: String };
  /** @type {import("uplot") | undefined} */
  #plot;
  #caption = h("div.caption");
  #area = h("div.plot");
  #legend = h("div.legend");
  /** What #plot was created for. uPlot cannot change it. */
  #shape = "";
  #resizes = new ResizeObserver(() => this.#draw());
  #repaint = () => this.#plot?.redraw(true, true);

  get spec() {
    return this.#spec;
  }

  set spec(spec) {
    this.#spec = spec;
    if (this.#plot) this.#draw();
  }

  connectedCallback() {
    this.replaceChildren(this.#caption, this.#area, this.#legend);
    this.#describe();
    this.#resizes.observe(this.#area);
    dark.addEventListener("change", this.#repaint);
  }

  disconnectedCallback() {
    this.#resizes.disconnect();
    dark.removeEventListener("change", this.#repaint);
    this.#plot?.destroy();
    this.#plot = undefined;
  }

  /** Each series is drawn twice: solid where it is exact, and dashed where it is approximate. */
  #draw() {
    const { times, series, approximate = [] } = this.#spec;
    const lines = series.flatMap(({ values }) => [
      values.map((v, i) => (approximate[i] ? null : v)),
      values.map((v, i) => (approximate[i - 1] || approximate[i] || approximate[i + 1] ? v : null)),
    ]);
    const size = { width: this.#area.clientWidth, height: this.#area.clientHeight };
    const { bars, legend, zoom } = this.#spec;
    const shape = [!!bars, !!legend, !!zoom, ...series.map((s) => s.color)].join();
    if (shape !== this.#shape) {
      this.#plot?.destroy();
      [this.#plot, this.#shape] = [undefined, shape];
    }
    this.#plot ??= new uPlot({ ...size, ...this.#options() }, undefined, this.#area);
    if (size.width !== this.#plot.width) this.#plot.setSize(size);
    this.#plot.setData([times, ...lines]);
    this.#describe();
  }

  /** Shows the values at the cursor, or else the latest. */
  #describe() {
    const { title, times, series, format, bars, approximate, small, past, legend } = this.#spec;
    const pointed = this.#plot?.cursor.idx ?? -1;
    const i = pointed >= 0 && pointed < times.length ? pointed : bars || past ? -1 : times.length - 1;
    const values = series.map(({ label, values, texts, color }) => {
      const value = values[i] ?? null;
      const text = texts?.[i] ?? (value === null ? "–" : (approximate?.[i] ? "≈ " : "") + format(value));
      const name = label && h("small", { title: legend && visible(label) }, h("i", { style: `background: var(--${color})` }), label);
      return h("span.value", null, name, text);
    });
    if (legend) {
      const time = h("time", null, dateTime(times[i] * 1000), approximate?.[i] && " (incomplete)");
      update(this.#caption, h("span.title", null, title));
      update(this.#legend, time, h("span.values", null, values));
      return;
    }
    const time = i === pointed && i >= 0 && (bars ? dateTime : clock)(times[i] * 1000);
    update(this.#caption, h("span.title", null, title, time && !small && h("time", null, time)), h("span.values", null, i >= 0 && values));
    update(this.#legend);
  }

  /** @param {import("uplot")} plot */
  #zoom(plot) {
    const { left, width } = plot.select;
    if (width > 0) this.#spec.zoom?.(plot.posToVal(left, "x"), plot.posToVal(left + width, "x"));
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
  }

  /** @returns {Omit<import("uplot").Options, "width" | "height">} */
  #options() {
    const { series, small, bars, legend } = this.#spec;
    const axis = { show: !small, stroke: () => color("soft"), font: `12px ${getComputedStyle(this).fontFamily}`, ticks: { show: false } };
    return {
      legend: { show: false },
      padding: small ? [3, 2, 2, 2] : [8, legend ? 40 : 28, 0, 0],
      tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
      cursor: { y: false, drag: { x: !!this.#spec.zoom, y: false, setScale: false, dist: 8 }, points: { show: false }, sync },
      hooks: { setCursor: [() => this.#describe()], setSelect: [(plot) => this.#zoom(plot)] },
      scales: {
        x: { range: () => timeRange(this.#spec) },
        y: { range: (_, min, max) => valueRange(min ?? 0, max ?? 0, this.#spec.least ?? 1) },
      },
      axes: [
        { ...axis, size: 26, space: 84, grid: { show: false }, values: (_, splits, _i, _space, step) => splits.map((s) => tick(s, step)) },
        {
          ...axis,
          ...(legend && { incrs: anySteps }),
          size: 56,
          space: 36,
          grid: { stroke: () => color("line"), width: 1 },
          values: (_, splits) => splits.map(this.#spec.format),
        },
      ],
      series: [
        {},
        ...series.flatMap(({ color: name = "accent" }) => {
          const points = { show: false, size: legend ? 7 : 4, fill: () => color(name), filter: alone };
          const hollow = { ...points, width: 1.5, fill: () => color("card") };
          const line = { stroke: () => color(name), width: 1.5, points };
          const fill = series.length === 1 ? () => `${color(name)}1c` : undefined;
          const bar = { paths: uPlot.paths.bars?.({ size: [0.85, 48] }), fill: () => color(name), width: 0, points: { show: false } };
          return [bars ? bar : { ...line, fill }, { ...line, dash: [3, 3], points: legend ? hollow : points }];
        }),
      ],
    };
  }
}

/**
 * Leaves space for the outer bars, and around a single point.
 * @param {ChartSpec} spec
 * @returns {[number, number]}
 */
function timeRange({ times, bars = 0 }) {
  const margin = bars / 2 || (times.length === 1 ? 2 * 86400 : 0);
  return [(times[0] ?? 0) - margin, (times.at(-1) ?? 1) + margin];
}

/**
 * Always includes 0.
 * @param {number} min @param {number} max @param {number} least
 * @returns {[number, number]}
 */
function valueRange(min, max, least) {
  const [low, high] = [Math.min(min * 1.1, 0), Math.max(max * 1.1, least)];
  return [low, high > low ? high : 1];
}

/** @param {number} seconds @param {number} step */
function tick(seconds, step) {
  const text = dateTime(seconds * 1000);
  if (step >= 86400) return text.slice(0, 10);
  return step >= 3 * 3600 ? text.slice(5, 16) : text.slice(11, step >= 60 ? 16 : 19);
}

/**
 * Lists the values between two gaps, which a line would not show.
 * @param {import("uplot")} plot @param {number} series
 */
function alone(plot, series) {
  const values = plot.data[series] ?? [];
  const has = (/** @type {number} */ i) => typeof values[i] === "number";
  return Array.from(values, (_, i) => i).filter((i) => has(i) && !has(i - 1) && !has(i + 1));
}

customElements.define("nyala-chart", Chart);
