// Chromium, and the steps that the tests share.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const { chromium } = createRequire(new URL("../../../bin/console/", import.meta.url))("playwright-core");

/** Generous, because the machine may be busy. Only a failing test waits that long. */
const limit = 90_000;

export const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM || execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim(),
  args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
});

/** Has the Go test apply a step. */
export async function control(step) {
  const response = await fetch(process.env.CONTROL, { method: "POST", body: JSON.stringify(step) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** Produces records to partition 0, with a key. */
export function produce(topic, ...values) {
  const encode = (value) => Buffer.from(value).toString("base64");
  return control({ Produce: values.map((value) => ({ Topic: topic, Key: encode("<i>key</i>"), Value: encode(value) })) });
}

/** Repeats a check until it does not throw. */
export async function eventually(check) {
  for (const end = Date.now() + limit; ; await sleep(200)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

/** A browser window with its own cookies. It collects script errors, violations of the policy, and requests to other hosts. */
export class Window {
  faults = [];

  static async open(origin, options = {}) {
    const context = await browser.newContext({ ignoreHTTPSErrors: true, viewport: { width: 1280, height: 800 }, ...options });
    context.setDefaultTimeout(limit);
    const w = Object.assign(new Window(), { origin, page: await context.newPage() });
    w.page.on("pageerror", (error) => w.faults.push(error.stack));
    w.page.on("dialog", (dialog) => w.faults.push(`a script opened a dialog: ${dialog.message()}`));
    w.page.on("console", (m) => m.type() === "error" && !m.text().startsWith("Failed to load resource") && w.faults.push(m.text()));
    w.page.on("request", (r) => !r.url().startsWith(`${origin}/`) && w.faults.push(`a request to ${r.url()}`));
    return w;
  }

  /** Retries, because a node notices a new token only after a moment. */
  logIn(token) {
    return eventually(async () => {
      await this.page.goto(`${this.origin}/login`);
      await this.page.getByLabel("Token").fill(token);
      await Promise.all([this.page.waitForEvent("load"), this.page.keyboard.press("Enter")]);
      assert.equal(new URL(this.page.url()).pathname, "/");
    });
  }

  async go(path, ...texts) {
    await this.page.goto(`${this.origin}/#/${path}`);
    await this.see(...texts);
  }

  /** Waits until the screen has all these texts or patterns. */
  see(...texts) {
    return this.seeIn("main:not([aria-busy])", ...texts);
  }

  seeIn(selector, ...texts) {
    return eventually(async () => {
      const shown = (await this.page.locator(selector).allInnerTexts()).join(" ").replace(/\s+/g, " ");
      for (const text of texts) assert.ok(text.test?.(shown) ?? shown.includes(text), `no ${text} in ${selector}: ${shown.slice(0, 3000)}`);
      return shown;
    });
  }

  /** Returns the cells of the rows that match a selector. */
  cells(selector) {
    return this.page.locator(selector).evaluateAll((rows) => rows.map((row) => [...row.cells].map((cell) => cell.textContent)));
  }

  follow(name, scope = "main") {
    return this.page.locator(scope).getByRole("link", { name }).first().click();
  }

  press(name, scope = "main") {
    return this.page.locator(scope).getByRole("button", { name, exact: true }).click();
  }

  /** Opens the time picker, and chooses a preset, or else two times. */
  async pick(from, to) {
    await this.page.locator(".picker summary").click();
    if (to === undefined) return this.follow(from, ".picker");
    await this.page.getByLabel("From (UTC)").fill(from);
    await this.page.getByLabel("To (UTC)").fill(to);
    await this.page.keyboard.press("Enter");
  }

  /** Opens an action's dialog, and confirms it. */
  async act(name, result, scope = "main") {
    await this.press(name, scope);
    await this.confirm(result);
    await this.press("Close", "dialog");
  }

  async confirm(...results) {
    await this.page.locator("dialog button.primary").click();
    await this.seeIn("dialog", ...results);
  }

  /** Waits for two more polls, so that the screen has been drawn again. */
  async refreshed() {
    for (let i = 0; i < 2; i++) await this.page.waitForResponse(/overview/);
  }

  /** Checks that the screen fits three widths. With SHOTS, it also saves each width in both themes. */
  async inspect(name) {
    for (const width of [375, 820, 1280]) {
      await this.page.setViewportSize({ width, height: 800 });
      await eventually(async () => {
        const excess = await this.page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
        assert.ok(excess <= 0, `${name} is ${excess} px too wide for ${width} px`);
      });
      for (const colorScheme of process.env.SHOTS ? ["dark", "light"] : []) {
        mkdirSync(process.env.SHOTS, { recursive: true });
        await this.page.emulateMedia({ colorScheme });
        await this.page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
        await this.page.screenshot({ path: `${process.env.SHOTS}/${name}-${width}-${colorScheme}.png`, fullPage: true });
      }
    }
    assert.deepEqual(this.faults, []);
  }

  async close() {
    await this.page.context().close();
    assert.deepEqual(this.faults, []);
  }
}
