// SPDX-License-Identifier: Apache-2.0
// Headless Chromium at the dashboard of the node that tests/lib/node.sh has started. NODE_PATH names the tools.
// The browser reaches only the dashboard, and the ports $OTHER_PORTS of 127.0.0.1.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

const require = createRequire(import.meta.url);
const { ORLOP_BUILD, ORLOP_PAGE_SHOTS, ORLOP_TEST_PATIENCE = 1, OTHER_PORTS = "" } = process.env;

/** TEXT becomes a file, which is the last argument. */
export function orlop(args, text) {
  const file = `${process.env.TMPDIR}/given`;
  if (text) writeFileSync(file, text);
  const argv = [...args.split(" "), ...(text ? [file] : [])];
  return execFileSync(`${ORLOP_BUILD}/cli/orlop`, argv, { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] }).trim();
}

export const browser = await require("playwright-core").chromium.launch({
  executablePath: fileURLToPath(new URL("isolated_chromium.py", import.meta.url)),
  env: { ...process.env, FORWARDED_PORTS: `${new URL(orlop("dashboard")).port} ${OTHER_PORTS}` },
  args: ["gpu", "quic", "background-networking", "component-update", "sync"].map((what) => `--disable-${what}`),
});

/** What consoles have said. The browser itself notes each refused request there: who expects one takes it out. */
export const complaints = [];

export function expectComplaints(pattern) {
  complaints.push(...complaints.splice(0).filter((text) => !pattern.test(text)));
}

/** A browser that knows nothing yet. The deadline is only there so that a failure ends. */
export async function open(link) {
  const page = await (await browser.newContext({ viewport: { width: 1280, height: 800 } })).newPage();
  page.context().setDefaultTimeout(Number(ORLOP_TEST_PATIENCE) * 120_000);
  const isOurs = (url) => new URL(url).origin === new URL(link).origin;
  // A sign-in provider's pages have their own warnings.
  const complain = (text) => isOurs(page.url()) && complaints.push(text);
  page.on("console", (said) => ["error", "warning"].includes(said.type()) && complain(said.text()));
  page.on("pageerror", (error) => complain(String(error)));
  page.on("request", (asked) => isOurs(asked.url()) || complaints.push(asked.url()));
  await page.goto(link);
  return page;
}

export const go = (page, place) => page.evaluate((to) => location.assign(to), `#/${place}`);
export const see = (where, text) => where.getByText(text).first().waitFor();
export const press = (where, name) => where.getByRole("button", { name, exact: true }).first().click();

async function axe(page, name) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(require("axe-core").source);
  const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"], preload: false }));
  const serious = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
  assert.deepEqual(
    serious.map(({ id, nodes }) => `${name}: ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`),
    [],
  );
}

async function become(page, width, colorScheme) {
  await page.setViewportSize({ width, height: { 360: 740, 1280: 800, 2560: 1440 }[width] });
  await page.emulateMedia({ colorScheme });
  await page.waitForSelector(`[data-theme=${colorScheme}]`);
  await page.evaluate(() => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn))));
}

/** What is shown passes axe, and fits a phone. ORLOP_PAGE_SHOTS: in each size and theme, with a picture in that folder. */
export async function examine(page, name, scheme = "light") {
  console.log(name);
  for (const one of ORLOP_PAGE_SHOTS ? ["dark", "light"] : [scheme]) {
    for (const width of ORLOP_PAGE_SHOTS ? [2560, 360, 1280] : [360, 1280]) {
      await become(page, width, one);
      assert.ok(
        await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth),
        `${name} is wider than ${width}`,
      );
      if (ORLOP_PAGE_SHOTS)
        await page.screenshot({ path: `${ORLOP_PAGE_SHOTS}/${name}-${width}-${one}.png`, caret: "initial" });
    }
    await axe(page, name);
  }
  assert.deepEqual(complaints, []);
}
