// The element <nyala-chart>, which draws its property spec with uPlot.

import { h, update } from "./dom.js";
import { clock, dateTime } from "./format.js";

const dark = matchMedia("(prefers-color-scheme: dark)");

/** Charts share the cursor, but not a drag. */
const sync = { key: "charts", filters: { pub: (/** @type {string} */ type) => type !== "mousedown" && type !== "mouseup" } };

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
    this.replaceChildren(this.#caption, this.#area);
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
    this.#plot ??= new uPlot({ ...size, ...this.#options() }, undefined, this.#area);
    if (size.width !== this.#plot.width) this.#plot.setSize(size);
    this.#plot.setData([times, ...lines]);
    this.#describe();
  }

  /** Shows the values at the cursor, or else the latest. */
  #describe() {
    const { title, times, series, format, bars, approximate, small, past } = this.#spec;
    const pointed = this.#plot?.cursor.idx ?? -1;
    const i = pointed >= 0 && pointed < times.length ? pointed : bars || past ? -1 : times.length - 1;
    const values = series.map(({ label, values, color }) => {
      const value = values[i] ?? null;
      const text = value === null ? "–" : (approximate?.[i] ? "≈ " : "") + format(value);
      return h("span.value", null, label && h("small", null, h("i", { style: `background: var(--${color})` }), label), text);
    });
    const time = i === pointed && i >= 0 && (bars ? dateTime : clock)(times[i] * 1000);
    update(this.#caption, h("span.title", null, title, time && !small && h("time", null, time)), h("span.values", null, i >= 0 && values));
  }

  /** @param {import("uplot")} plot */
  #zoom(plot) {
    const { left, width } = plot.select;
    if (width > 0) this.#spec.zoom?.(plot.posToVal(left, "x"), plot.posToVal(left + width, "x"));
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
  }

  /** @returns {Omit<import("uplot").Options, "width" | "height">} */
  #options() {
    const { series, small, bars } = this.#spec;
    const axis = { show: !small, stroke: () => color("soft"), font: `12px ${getComputedStyle(this).fontFamily}`, ticks: { show: false } };
    const half = () => (this.#spec.bars ?? 0) / 2;
    return {
      legend: { show: false },
      padding: small ? [3, 2, 2, 2] : [8, 28, 0, 0],
      tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
      cursor: { y: false, drag: { x: !!this.#spec.zoom, y: false, setScale: false, dist: 8 }, points: { show: false }, sync },
      hooks: { setCursor: [() => this.#describe()], setSelect: [(plot) => this.#zoom(plot)] },
      scales: {
        x: { range: () => [(this.#spec.times[0] ?? 0) - half(), (this.#spec.times.at(-1) ?? 1) + half()] },
        y: { range: (_, __, max) => [0, Math.max((max ?? 0) * 1.1, this.#spec.least ?? 1)] },
      },
      axes: [
        { ...axis, size: 26, space: 84, grid: { show: false }, values: (_, splits, _i, _space, step) => splits.map((s) => tick(s, step)) },
        { ...axis, size: 56, space: 36, grid: { stroke: () => color("line"), width: 1 }, values: (_, s) => s.map(this.#spec.format) },
      ],
      series: [
        {},
        ...series.flatMap(({ color: name = "accent" }) => {
          const line = { stroke: () => color(name), width: 1.5, points: { show: false, size: 4, fill: () => color(name), filter: alone } };
          const fill = series.length === 1 ? () => `${color(name)}1c` : undefined;
          const bar = { paths: uPlot.paths.bars?.({ size: [0.85, 48] }), fill: () => color(name), width: 0, points: { show: false } };
          return [bars ? bar : { ...line, fill }, { ...line, dash: [3, 3] }];
        }),
      ],
    };
  }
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
