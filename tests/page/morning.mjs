// Finds last night's errors and their commit; then sources, nodes, a tenant's problem, users and the audit log.
// Run by tests/integration/api/dashboard_morning.sh.
import assert from "node:assert/strict";
import { browser, complaints, examine, go, open, orlop, press, see } from "./browser.mjs";

const HOUR_MS = 3_600_000;
const CULPRIT = `${process.env.BAD_COMMIT.slice(0, 12)} Speed up <img src=x onerror=alert(1)> \`checkout\` (Night & Co)`;

const page = await open(orlop("dashboard --user alice"));
const follow = (where, name) => where.getByRole("link", { name, exact: true }).click();

async function findTheErrors() {
  await go(page, "apps/shop");
  const routes = page.getByRole("region", { name: "Routes" });
  const [response] = await Promise.all([
    page.waitForResponse((one) => one.url().endsWith("route-stats") && one.request().postDataJSON().hours === 24),
    routes.getByLabel("Period of the requests").selectOption("24"),
  ]);
  const { first_unix_ms, step_ms, step_measured, routes: stats } = await response.json();
  const hoursAgo = (all) => [
    ...new Set(all.flatMap((n, i) => (n ? [Math.round((Date.now() - first_unix_ms - i * step_ms) / HOUR_MS)] : []))),
  ];
  assert.deepEqual(hoursAgo(stats.find(({ service }) => service === "web").step_errors.map((n) => n >= 100)), [9]);
  assert.deepEqual(hoursAgo(step_measured), [14, 9, 4, 0], "the hours in which the node was off are gaps");
  await routes.getByRole("img", { name: /^5xx responses in the last 24 hours: peak (?!0\/s)/ }).waitFor();
  await routes.getByRole("img", { name: /^Requests in the last 24 hours: .*, with incomplete data$/ }).waitFor();
  await see(routes, /^Shaded intervals may lack requests/);
  await page.getByRole("img", { name: /^Memory in the last 24 hours/ }).waitFor();
  const deployments = routes.getByRole("list", { name: "Deployments in this period" });
  await see(deployments, CULPRIT);
  await deployments.scrollIntoViewIfNeeded();
  await examine(page, "morning");
  await follow(page, "Revisions");
  await see(page, CULPRIT);
}

async function sources() {
  await follow(page, "Sources");
  await see(page.getByRole("table", { name: "sources" }), "Revert the checkout");
  await follow(page, "shop");
  await page.getByRole("article").filter({ hasText: CULPRIT }).getByText("Log", { exact: true }).click();
  await press(page, "Sync shop");
  await see(page, "shop: no new commit");
  await examine(page, "source");
  await press(page, "Pause shop");
  await see(page, /^paused$/);
  assert.equal(await page.locator("main img").count(), 0);
}

async function tenants() {
  orlop("tenant create acme --isolation any");
  orlop(`--tenant acme image import ${process.env.BUSYBOX} busybox`);
  const crash = { image: "busybox", command: ["false"], restart: "always" };
  orlop(
    "--tenant acme up -d -p shop -f",
    JSON.stringify({ services: { crash, client: { ...crash, depends_on: ["crash"] } } }),
  );
  await follow(page, "Nodes");
  for (const text of ["Tenant acme: shop / crash", "Memory used", "Disk used"]) await see(page, text);
  await examine(page, "node-usage");
  await follow(page, "Overview");
  const attention = page.getByRole("region", { name: "Needs attention" });
  const incident = attention.getByRole("article").filter({ hasText: "This causes" });
  await see(incident.getByRole("listitem"), "Tenant acme: shop / client");
  await examine(page, "grouped-problems");
  await follow(incident.getByRole("heading"), "Tenant acme: shop / crash");
  await page.getByRole("article", { name: "crash" }).waitFor();
  await follow(page, "Overview");
  await see(incident.getByRole("heading"), /^shop \/ crash$/);
  orlop("--tenant acme -p shop down");
  await attention.waitFor({ state: "detached" });
  await Promise.all([page.waitForEvent("load"), page.getByLabel("Tenant").selectOption("")]);
}

async function users() {
  orlop("token create --api --role admin --user bob");
  await follow(page, "Users");
  await see(page.getByRole("table", { name: "users" }), "bob");
  await examine(page, "users");
  await press(page, "Revoke bob");
  await press(page.getByRole("dialog"), "Revoke");
  await see(page, "bob: revoked 1 credential.");
  await follow(page, "Audit log");
  await page.getByRole("row", { name: /alice user-revoke .*bob/ }).waitFor();
  await examine(page, "audit");
  assert.deepEqual(complaints, []);
  orlop("user revoke alice");
  await page.getByRole("navigation", { name: "Main" }).waitFor({ state: "detached" });
}

try {
  await findTheErrors();
  await sources();
  await tenants();
  await users();
} catch (error) {
  console.log("the page shows:", await page.locator("body").innerText(), "\nthe console:", complaints);
  throw error;
} finally {
  await browser.close();
}
