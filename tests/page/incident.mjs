// SPDX-License-Identifier: Apache-2.0
// Finds the release that caused errors, reads its logs five deployments later, and rolls back to a named revision.
// Also covers job runs, route metrics, a canary and a standby. Run by tests/integration/api/dashboard_incident.sh.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { browser, complaints, examine, go, open, orlop, press, see } from "./browser.mjs";

const BAD = 2;
const LAST = BAD + 5;

function deploy(version, canary) {
  orlop(`image tag nginx shop:${version}`);
  const content = `log_format short '$$request_method $$uri $$status';
    server { access_log /dev/stdout short; location / { return 200 ${version}; }
    location /checkout { return ${version === BAD ? 500 : 200} done; } }`;
  const web = {
    image: `shop:${version}`,
    environment: { API_KEY: `hunter${version}` },
    configs: [{ source: "site", target: "/etc/nginx/conf.d/default.conf" }],
    deploy: { update_config: { monitor: "1ms" } },
    "x-orlop": { route: "http://shop.test", canary },
  };
  const report = {
    image: "busybox",
    command: ["sh", "-c", "echo no orders today; exit 3"],
    "x-orlop": { schedule: "0 0 29 2 *" },
  };
  orlop(
    `up ${canary ? "-d " : ""}-p shop -f`,
    JSON.stringify({ services: { web, report }, configs: { site: { content } } }),
  );
}

const get = async (path) => (await fetch(`http://shop.test${path}`, { headers: { connection: "close" } })).text();

async function until(condition) {
  const deadline = Date.now() + Number(process.env.ORLOP_TEST_PATIENCE ?? 1) * 120_000;
  while (!(await condition())) {
    assert.ok(Date.now() < deadline, `timed out: ${condition}`);
    await pause(100);
  }
}
const serves = (version) => until(async () => (await get("/").catch(() => "")) === String(version));

const page = await open(orlop("dashboard"));
const dialog = page.getByRole("dialog");
const log = page.getByRole("log");
const revision = (n) => page.getByRole("article", { name: `Revision ${n}`, exact: true });
const follow = (where, name) => where.getByRole("link", { name, exact: true }).click();

async function findTheRelease() {
  await go(page, "apps/shop");
  await see(page.getByRole("region", { name: "Routes" }), /2xx: \d+ .* 5xx: \d+ .* p95/);
  await follow(page, "Revisions");
  await see(revision(BAD), /requests, \d\d with 5xx/);
  await see(revision(BAD), /\d:\d\d by local \S+@/);
  await press(revision(BAD), "Changes");
  await see(revision(BAD), /^\+ .*shop:2$/);
  await see(revision(BAD), "services.web.environment.API_KEY");
  assert.doesNotMatch(await page.content(), /hunter/);
  await examine(page, "revisions");
}

async function readItsLogs() {
  await follow(revision(BAD), "Logs");
  await see(log, "shop-web-1 (rev 2)");
  await page.getByRole("searchbox").fill("checkout");
  await page.getByLabel("Context").selectOption("0");
  await see(page, /^20 lines found/);
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
  assert.equal(download.suggestedFilename(), "shop-rev2.log");
  assert.match(
    readFileSync(await download.path(), "utf8"),
    /^(\S+Z shop-web-1 \(rev 2\) \| GET \/checkout 500\n){20}$/,
  );
  await page.getByLabel("Period").selectOption("custom");
  await page.getByLabel("To", { exact: true }).fill("2001-01-01T00:00");
  await see(page, /^0 lines found/);
  await page.getByLabel("To", { exact: true }).fill("2100-01-01T00:00");
  await see(page, /^20 lines found/);
  await examine(page, "log-search");
  await page.getByLabel("Revision").fill("");
  await see(page, `${20 * LAST} lines found`);
}

async function rollBack() {
  await follow(page, "Revisions");
  await press(page, "Roll back shop");
  await see(dialog, /^\+ .*shop:6$/);
  await dialog.getByLabel("Target").selectOption("3");
  await see(dialog, /^\+ .*shop:3$/);
  await dialog.getByRole("checkbox", { name: /Code only/, checked: false }).waitFor();
  await examine(page, "rollback", "dark");
  await press(dialog, "Cancel");
  await press(page, "Roll back shop to revision 1");
  await press(dialog, "Roll back");
  await see(revision(LAST + 1), /shop:1/);
  await serves(1);
  await follow(page, "Services");
  await see(page.getByRole("article", { name: "web" }), /^running$/);
}

async function canary() {
  deploy(9, { share: "50%", duration: "1h" });
  await serves(9);
  const region = page.getByRole("region", { name: "Canary releases" });
  await see(region, "50% of requests");
  await see(region, "Revision 9 (new)");
  await until(async () => (await get("/")) && (await region.getByText(/\d+ requests?, /).count()) === 2);
  await page.getByRole("img", { name: /^5xx responses in the last hour: peak (?!0\/s)/ }).scrollIntoViewIfNeeded();
  await examine(page, "canary");
  await press(region, "Promote the canary of web");
  await press(dialog, "Promote");
  await region.waitFor({ state: "detached" });
  await see(page.getByRole("article", { name: "web" }), /^running$/);
  deploy(10, { share: "50%", duration: "1h" });
  await serves(10);
  await press(region, "Abort the canary of web");
  await press(dialog, "Abort");
  await region.waitFor({ state: "detached" });
  await serves(9);
}

async function jobRuns() {
  await press(page, "Run report");
  await press(dialog, "Run");
  await follow(page, "Jobs");
  const runs = page.getByRole("table", { name: "job runs" });
  await see(runs, /^failed$/);
  await examine(page, "jobs");
  await runs.getByRole("link").first().click();
  await see(log, "no orders today");
  await go(page, "");
  await see(page.getByRole("region", { name: "Needs attention" }), "shop / report");
}

async function standbyWithoutSecondNode() {
  const db = { image: "nginx", volumes: ["data:/data"], "x-orlop": { standby: "1m" } };
  orlop("up -p store -f", JSON.stringify({ services: { db }, volumes: { data: {} } }));
  await go(page, "apps/store");
  const region = page.getByRole("region", { name: "Standby copies" });
  await see(region, /^missing$/);
  await see(region, /^unknown$/);
  await examine(page, "standby");
}

try {
  for (let version = 1; version <= LAST; version++) {
    deploy(version);
    await serves(version);
    for (let i = 0; i < 20; i++) await get("/checkout");
  }
  await until(() => orlop("logs --since 1d -p shop web").split("/checkout").length > 20 * LAST);
  await findTheRelease();
  await readItsLogs();
  await rollBack();
  await canary();
  await jobRuns();
  await standbyWithoutSecondNode();
  assert.deepEqual(complaints, []);
} catch (error) {
  console.log("the page shows:", await page.locator("body").innerText(), "\nthe console:", complaints);
  throw error;
} finally {
  await browser.close();
}
