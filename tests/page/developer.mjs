// SPDX-License-Identifier: Apache-2.0
// developer.mjs DASHBOARD GITEA: a developer's day without a terminal. Run by tests/integration/api/dashboard_developer.sh.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { browser, complaints, examine, expectComplaints, go, open, orlop, press, see } from "./browser.mjs";

const [DASHBOARD, GITEA] = process.argv.slice(2);
const { BUILD_PAUSE, GITEA_TOKEN, GOOD_COMMIT, ORLOP_BUILD, PASSWORD, TMPDIR } = process.env;
const TITLE = "Show the <b>average</b> price";

const page = await open(`${DASHBOARD}?error=access_denied&error_description=Call+this+number`);
const forge = await page.context().newPage();
const site = await page.context().newPage();
const dialog = page.getByRole("dialog");
const follow = (where, name) => where.getByRole("link", { name, exact: true }).first().click();
const menu = (name) => follow(page.getByRole("navigation", { name: "Main" }), name);
const tab = (name) => follow(page.getByRole("navigation", { name: "Sections" }), name);
const hasState = (word) => see(page.locator(".head"), new RegExp(`^${word}$`));

async function reloadUntil(where, url, pattern) {
  let text = "";
  for (let tries = 0; !pattern.test(text); tries++) {
    assert.ok(tries < 300, `${url} shows: ${text}`);
    if (tries) await where.waitForTimeout(400);
    text = await where.goto(url).then(() => where.locator("body").innerText(), String);
  }
}

async function signIn() {
  await see(page, "the sign-in was not started in this tab");
  assert.doesNotMatch(page.url() + (await page.content()), /this.number/);
  await go(page, "apps/staging");
  await page.getByRole("button", { name: /^Sign in with/ }).waitFor();
  await examine(page, "sign-in");

  await press(page, `Sign in with ${new URL(GITEA).host}`);
  await page.getByLabel("Username or Email Address").fill("dana");
  await page.getByLabel("Password").fill(PASSWORD);
  await press(page, "Sign In");
  await press(page, "Cancel");
  await see(page, /the provider responded: .*denied/);
  await press(page, `Sign in with ${new URL(GITEA).host}`);
  await press(page, "Authorize Application");
  await see(page, /dana.* \(developer\)/);
  assert.equal(page.url(), `${DASHBOARD}#/apps/staging`);
  expectComplaints(new RegExp(`^${GITEA}/`));

  await page.getByRole("button", { name: "Scale web" }).waitFor();
  await go(page, "apps/billing");
  await see(page.locator(".head"), "billing");
  assert.equal(await page.locator("main button").count(), 0, "another team's app has no actions");
  await menu("Overview");
  await see(page.getByRole("region", { name: "Your apps" }), "not deployed");
  await examine(page, "developer-overview");
}

async function openPreview() {
  await go(page, "apps/staging/previews");
  await press(page, "Set a variable");
  await dialog.getByLabel("Name").fill("GREETING");
  await dialog.getByLabel("Value").fill("Welcome");
  await press(dialog, "Set");
  await see(page.getByRole("table", { name: "variables" }), "GREETING");

  await forge.goto(`${GITEA}/team/shop/compare/main...checkout`);
  await press(forge, "New Pull Request");
  await forge.getByPlaceholder("Title").fill(TITLE);
  await press(forge, "Create Pull Request");
  await forge.waitForURL(/pulls\/1/);

  const preview = page.getByRole("article", { name: "staging-pr-1" });
  await see(preview, `#1 ${TITLE}`);
  await see(preview, /^ready$/);
  const url = await preview.getByRole("link", { name: /preview\.localhost/ }).getAttribute("href");
  await examine(page, "previews");
  await reloadUntil(site, url, /Welcome, version 2\s+Test teapot/);
  await follow(preview, "staging-pr-1");
  await page.getByRole("button", { name: "Scale web" }).waitFor();
  await examine(page, "preview");
  await reloadUntil(site, "http://staging.localhost/", /Testing, version 1/);
}

async function mergeAndPromote() {
  await menu("Previews");
  await see(page, `#1 ${TITLE}`);
  await reloadUntil(forge, `${GITEA}/team/shop/pulls/1`, /Create merge commit/);
  await press(forge, "Create merge commit");
  await forge.locator("form").getByRole("button", { name: "Create merge commit" }).click();
  await see(page, "No previews.");

  await menu("Sources");
  await follow(page, "staging");
  await see(page, /^Serving commit:\s+\w+ Merge pull request/);
  await hasState("current");
  await press(page, "Promote a release");
  await see(dialog, "Merge pull request");
  await examine(page, "promote");
  await press(dialog, "Promote");
  await page.waitForURL(/sources\/prod/);
  await see(page, "revision 2  ·  promoted from staging");
  await hasState("current");
  await examine(page, "promoted");
  await reloadUntil(site, "http://shop.localhost/", /Hello, version 2\s+Real kettle/);
}

async function findTracebackAndRollBack() {
  await site.goto("http://shop.localhost/?checkout");
  await menu("Logs");
  await page.getByRole("searchbox").fill("zerodivision");
  const log = page.getByRole("log");
  await see(log.locator(".match"), "ZeroDivisionError");
  await page.getByLabel("Period").selectOption("1");
  await see(page, /^1 line found/);
  await see(log.locator(".match"), "prod-web-1");
  await see(log.locator(":scope > :not(.match)"), 'File "checkout.py", line 42');
  await examine(page, "traceback");

  await go(page, "sources/prod");
  await press(page.getByRole("article").filter({ hasText: "Open the shop" }), "Roll back prod to revision 1");
  await see(dialog, `${GOOD_COMMIT.slice(0, 12)} Open the shop`);
  await dialog.getByRole("checkbox", { name: "web" }).check();
  await dialog.getByRole("list", { name: /^Changes/ }).waitFor();
  await examine(page, "rollback-commit");
  await press(dialog, "Roll back");
  await see(page, "web: rolling back to revision 1");
  await reloadUntil(site, "http://shop.localhost/", /Hello, version 1\s+Real kettle/);
  await hasState("changed");
  await page.getByText(/^Serving commit:.*Merge pull request/).waitFor({ state: "detached" });
  await follow(page, "View app");
  await see(page.getByRole("list", { name: "Deployments in this period" }), /rollback|rolled back/);
  await see(page, /^These charts start at/);
  await tab("Revisions");
  await see(page, "rollback, current");
  await see(page, /^Requests are counted by the current route nodes since they last started/);
}

async function addSourceAndFollowBuild() {
  await go(page, "apps/blog");
  await hasState("not deployed");
  await press(page, "Add a source");
  await dialog.getByLabel("Repository URL").fill("not a URL");
  await press(dialog, "Add");
  await dialog.getByRole("alert").waitFor();
  expectComplaints(/status of 400/);
  await dialog.getByLabel("Repository URL").fill(`${GITEA}/team/blog.git`);
  await dialog.getByLabel("Access token").fill(GITEA_TOKEN);
  await dialog.getByLabel("Build images").check();
  await examine(page, "add-source");
  await press(dialog, "Add");

  await see(page, /TITLE.* API_KEY|API_KEY.* TITLE/);
  await examine(page, "rejected");
  await press(page, "Set the missing variables");
  await dialog.getByLabel("TITLE").fill("Notes from the shop");
  await dialog.getByLabel("API_KEY").fill("4242424242");
  await press(dialog, "Set");

  // The build prints the value of API_KEY, which the log of a running build must redact too.
  await see(page.getByRole("article").filter({ hasText: "running" }), "compiling *** posts");
  await examine(page, "build");
  assert.match(orlop("source logs blog --running"), /Result: +running[\s\S]*compiling \*\*\* posts/);
  process.kill(Number(execFileSync("pgrep", ["-xf", `/busybox sleep ${BUILD_PAUSE}`], { encoding: "utf8" })));
  await hasState("current");
  await press(page, "Webhook and SOPS key");
  await see(page, /^age1/);
}

async function commandLine() {
  await menu("Command line");
  await press(page, "Create a command");
  const command = await page.getByText(/^orlop context create/).innerText();
  await examine(page, "command-line");
  const env = { HOME: TMPDIR, PATH: `${ORLOP_BUILD}/cli:${process.env.PATH}` };
  const script = `${command} && orlop --context team source logs blog`;
  assert.match(execFileSync("bash", ["-c", script], { env, encoding: "utf8" }), /compiled/);
}

async function approval(admin) {
  await go(page, "sources/blog");
  await press(page, "Change the source of blog");
  await dialog.getByLabel("Branch or tag").fill("imported");
  await dialog.getByLabel("Access token").fill(GITEA_TOKEN);
  await press(dialog, "Change");
  await see(page, "An administrator must approve");
  assert.equal(await page.getByRole("button", { name: /^Approve/ }).count(), 0);

  await go(admin, "sources/blog");
  await admin.getByRole("button", { name: /^Approve commit/ }).click();
  await press(admin.getByRole("dialog"), "Approve");
  await see(page, /^Serving commit:\s+\w+ Use an imported image/);
  await press(page, "Remove the source of blog");
  await press(dialog, "Remove");
  await see(page, "blog: removed the source");
  expectComplaints(/status of 404/); // a poll of its logs can arrive after the removal
}

async function previewSettings(admin) {
  await go(admin, "apps/staging/previews");
  await press(admin, "Change previews of staging");
  await admin.getByLabel("Most previews at a time").fill("3");
  await examine(admin, "preview-settings");
  await press(admin.getByRole("dialog"), "Change");
  await see(admin, /^3 previews/);
  await press(admin, "Disable previews of staging");
  await press(admin.getByRole("dialog"), "Disable");
  await see(admin, "Previews are disabled.");
  await go(admin, "users");
  await see(admin, /^developer of /);
}

async function failedMigration() {
  execFileSync("git", ["-C", process.env.SHOP_CHECKOUT, "push", "-q", "--force", "origin", "migration:main"]);
  await go(page, "sources/staging");
  await see(page.getByRole("article").filter({ hasText: "Add a bad migration" }), "rollout-failed");
  await hasState("rollout-failed");
  await see(page, /^Serving commit:\s+\w+ Merge pull request/);
  const serving = page.getByRole("article").filter({ has: page.getByText(/^serving /) });
  await see(serving, "Merge pull request");
  assert.equal(await serving.count(), 1);
  await press(page, "Promote a release");
  await see(dialog, /^The source of staging is in the state rollout-failed/);
  await see(dialog, "Merge pull request");
  await examine(page, "promote-after-failure");
  await press(dialog, "Cancel");
}

async function failedReleaseIsNotCurrent() {
  await menu("Sources");
  await see(page.getByRole("row", { name: /^staging / }), "Merge pull request");

  const [failed, accepted] = JSON.parse(orlop("app history staging --format json"));
  const revision = (one) => page.getByRole("article", { name: `Revision ${one.revision}`, exact: true });
  await go(page, "apps/staging/revisions");
  await see(revision(accepted).getByRole("heading"), /current$/);
  await see(revision(failed), "Add a bad migration");
  assert.doesNotMatch(await revision(failed).getByRole("heading").innerText(), /current/);
  await see(page.locator(".head"), `revision ${accepted.revision},`);
}

try {
  await signIn();
  await openPreview();
  await mergeAndPromote();
  await findTracebackAndRollBack();
  await addSourceAndFollowBuild();
  await commandLine();
  const admin = await open(orlop("dashboard"));
  await see(admin, "Overview");
  await approval(admin);
  await previewSettings(admin);
  await failedMigration();
  await failedReleaseIsNotCurrent();
  assert.deepEqual(complaints, []);
} catch (error) {
  for (const one of [forge, page]) console.log(one.url(), "shows:", await one.locator("body").innerText());
  console.log("the console:", complaints);
  throw error;
} finally {
  await browser.close();
}
