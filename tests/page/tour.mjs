// SPDX-License-Identifier: Apache-2.0
// The browser test of tests/integration/api/dashboard.sh. It checks the dashboard against the command line.
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { browser, complaints, examine, expectComplaints, go, open, orlop, press, see } from "./browser.mjs";

const SHOP = fileURLToPath(new URL("../../deploy/examples/shop", import.meta.url));
const MARKUP = "<img src=x onerror=alert(1)><script>alert(2)</script>";

const link = orlop("dashboard");
const page = await open(link);
const dialog = page.getByRole("dialog");
const editor = page.getByRole("textbox", { name: "Text of compose.yaml" });
const service = (name) => page.getByRole("article", { name, exact: true });
const running = (args) => orlop(`ps -q ${args}`).split("\n").filter(Boolean).length;

async function logIn() {
  await see(page, "No apps are deployed yet");
  assert.ok(!page.url().includes("login"), "the link stays in the address");
  const late = await open(link);
  await late.getByRole("alert").waitFor();
  expectComplaints(/status of 401/);
  await examine(late, "login");
  await late.close();
}

async function routeNeedsAttention() {
  orlop("up -p routed -f", "services: {web: {image: nginx, x-orlop: {route: shop.test}}}");
  await page.reload();
  await see(page.getByRole("region", { name: "Needs attention" }), "no node serves routes");
  orlop("down -p routed");
  await page.getByRole("region", { name: "Needs attention" }).waitFor({ state: "detached" });
}

async function mistake() {
  await page.getByRole("link", { name: "Deploy a Compose file" }).click();
  await editor.fill("name: hello\nservices:\n  web:\n    image: nginx\n    prots: [80]\n");
  await press(page, "Dry run");
  await press(page, "compose.yaml:5:5");
  await page.waitForFunction(() =>
    document.activeElement.value?.slice(document.activeElement.selectionStart).startsWith("prots"),
  );
  expectComplaints(/status of 422/);
  await examine(page, "mistake");
}

async function chooseShop() {
  await go(page, "deploy");
  await page.getByLabel("Choose a directory").setInputFiles(SHOP);
  await page.getByRole("button", { name: "Deploy shop" }).waitFor();
}

async function deploy() {
  await chooseShop();
  const sent = await page.getByRole("region", { name: "Files to upload" }).getByRole("button").allTextContents();
  assert.deepEqual(sent.sort(), ["compose.yaml", "web/index.html", "web/site.conf"]);
  await see(page, "3 containers");
  assert.doesNotMatch(orlop("ls"), /shop/, "the dry run has written");
  await examine(page, "plan", "dark");
  await press(page, "Deploy shop");
  await see(service("web"), "1 of 1 ready");
  assert.match(await (await fetch("http://127.0.0.1:8080/api/")).text(), /replica/);
}

async function scaleByKeyboard() {
  await page.getByRole("button", { name: "Scale api" }).press("Enter");
  await dialog.waitFor();
  await examine(page, "scale");
  await page.keyboard.type("4");
  await page.keyboard.press("Enter");
  await see(service("api"), "4 of 4 ready");
  assert.equal(running("-p shop api"), 4);
  assert.equal(await page.evaluate(() => document.activeElement.ariaLabel), "Scale api");
  await press(page, "Stop shop");
  await press(dialog, "Cancel");
  assert.equal(running("-p shop"), 6);
}

async function breakAndRollBack() {
  await chooseShop();
  const broken = 'image: nginx\n    entrypoint: [sh, -c, "echo the disk is on fire; exit 3"]\n';
  await editor.fill((await editor.inputValue()).replace("image: nginx\n", broken));
  assert.equal(await page.getByRole("button", { name: "Deploy shop" }).count(), 0, "a changed file is not tried again");
  await press(page, "Dry run");
  await see(page, "recreated");
  await press(page, "Deploy shop");
  await page.getByRole("button", { name: "Roll back web" }).waitFor();
  await see(service("web").getByRole("list"), /exited with code 3/);
  await examine(page, "app");
  await go(page, "");
  await see(page.getByRole("region", { name: "Needs attention" }), /exited with code 3/);
  await page.getByRole("img", { name: /^Memory in the last hour: peak/ }).waitFor();
  await examine(page, "overview", "dark");
  await press(page, "Roll back web");
  await see(dialog, "services.web.entrypoint");
  await press(dialog, "Roll back");
  await page.getByRole("region", { name: "Needs attention" }).waitFor({ state: "detached" });
  await go(page, "apps/shop");
  await see(service("web"), /^running$/);
  assert.match(orlop("why -p shop web"), /web: 1 of 1 replicas are ready$/);
}

const box = {
  image: "redis",
  entrypoint: ["sleep", "1d"],
  stop_signal: "SIGKILL",
  deploy: { update_config: { monitor: "1ms" } },
};
const db = { ...box, volumes: ["data:/data"] };
const notes = (services, data = {}) => JSON.stringify({ name: "notes", services, volumes: { data } });

async function scaleOnOneVolume() {
  orlop("up -f", notes({ db }));
  await go(page, "apps/notes");
  await press(page, "Scale db");
  await dialog.getByRole("spinbutton").fill("2");
  await press(dialog, "Scale");
  await see(dialog, /^Harmful: all replicas of db write to the volume data/);
  expectComplaints(/status of 409/);
  assert.equal(JSON.parse(orlop("app history notes --format json")).length, 1);
  await examine(page, "consequence");
  await press(dialog, "Scale anyway");
  await see(service("db"), "2 of 2 ready");
  orlop("scale -p notes db=1");
}

async function planIsWhatGetsDeployed() {
  const plan = page.getByRole("region", { name: "Dry run" });
  await go(page, "deploy");
  await editor.fill(notes({ db }, { name: "shop_data" }));
  await press(page, "Dry run");
  await see(plan, /^Harmful: .*shop_data/);
  await editor.fill(notes({ db: { ...db, hostname: "renamed" } }));
  await press(page, "Dry run");
  await see(plan, /^Warning: .*db/);

  orlop("up -f", notes({ db, added: box }));
  await press(page, "Deploy notes");
  await see(plan, /notes has changed since this plan was made/);
  expectComplaints(/status of 409/);
  assert.equal(running("-p notes added"), 1);
  assert.notEqual(orlop("exec -p notes db hostname"), "renamed");
  orlop("down -v -p notes");
}

async function terminalAndLogs() {
  await go(page, "containers/shop-redis-1/terminal");
  const loaded = () =>
    page.evaluate(() => performance.getEntriesByType("resource").some(({ name }) => /shell/.test(name)));
  assert.ok(!(await loaded()), "xterm is loaded before it is needed");
  await press(page, "Open");
  await see(page, /^connected$/);
  await page.keyboard.type("printf '\\033[38;2;255;128;0m'; redis-cli ping; printf '\\033[0m'\n");
  const pong = page.locator(".xterm-rows span", { hasText: "PONG" });
  assert.equal(await pong.evaluate((span) => getComputedStyle(span).color), "rgb(255, 128, 0)");
  await examine(page, "terminal");
  await page.keyboard.type("exit 7\n");
  await see(page, "sh exited with code 7");

  await go(page, "apps/shop/logs");
  await see(page.getByRole("log"), "Ready to accept connections");
  orlop("exec -p shop redis redis-cli bgsave");
  await see(page.getByRole("log"), "Background saving started");
  await examine(page, "logs");
}

async function dropMarkup() {
  const command = ["sh", "-c", `echo '${MARKUP}'; exit 1`];
  const drop = async (name, one) => {
    const file = [name, JSON.stringify({ name: "odd", services: { one } })];
    const dataTransfer = await page.evaluateHandle(([path, text]) => {
      const data = new DataTransfer();
      data.items.add(new File([text], path));
      return data;
    }, file);
    await page.dispatchEvent("main", "drop", { dataTransfer });
  };
  await drop("<img src=x>.yaml", { image: MARKUP });
  await see(page.getByRole("region", { name: "Dry run" }), "<img src=x onerror");
  expectComplaints(/status of 4/);
  await drop("compose.yaml", { image: "redis", entrypoint: command, labels: { [MARKUP]: MARKUP } });
  await press(page, "Deploy odd");
}

async function markupStaysText() {
  await dropMarkup();
  const stays = async (where, text) => {
    await see(where, text);
    assert.equal(await page.locator("main :is(img, script)").count(), 0);
  };
  await stays(service("one").getByRole("list"), MARKUP); // its last words, in `why`
  await go(page, "containers/odd-one-1");
  await stays(page, `${MARKUP}=${MARKUP}`);
  await examine(page, "container");
  await go(page, "containers/odd-one-1/logs");
  await stays(page.getByRole("log"), MARKUP);
  await go(page, `apps/${encodeURIComponent(MARKUP)}`);
  await stays(page, MARKUP);
  await go(page, "apps/odd");
  await press(page, "Remove odd");
  await press(dialog, "Remove");
  await see(page, "There is no app odd");
  expectComplaints(/status of 404/); // a question about it may have been on its way
}

async function backups() {
  orlop("snapshot create --name before-upgrade shop");
  await go(page, "backups");
  await see(page, "This cluster has no backups");
  await see(page.getByRole("row", { name: /before-upgrade/ }), "complete");
  await examine(page, "backups");
  await go(page, "sandboxes");
  await see(page, "No templates");
  await examine(page, "sandboxes");
  await go(page, "volumes");
  await see(page.getByRole("row", { name: /shop_data/ }), /^[\d.]+ (B|KiB)$/);
}

async function variables() {
  await go(page, "apps/shop/variables");
  await press(page, "Set a variable");
  await dialog.getByLabel("Name").fill("GREETING");
  await dialog.getByLabel("Value").fill('"a" $b\nc');
  await examine(page, "variable");
  await press(dialog, "Set");
  await see(page.getByRole("table", { name: "variables" }), "GREETING");
  const stored = () => orlop(`-p shop -f ${SHOP}/compose.yaml config --stored-variables --environment`);
  assert.ok(stored().includes('GREETING="a" $b\nc\n'));
  await press(page, "Remove GREETING");
  await press(dialog, "Remove");
  await see(page, "No stored variables");

  const importFile = async (buffer) => {
    await dialog.getByLabel("File").setInputFiles({ name: ".env", mimeType: "text/plain", buffer });
    await press(dialog, "Import");
  };
  await press(page, "Import an env file");
  await importFile(Buffer.from("A=1\nB=$UNSET\n"));
  await see(dialog, /Line 2: .* is not set/);
  expectComplaints(/status of 422/);
  await importFile(Buffer.from("\ufeffIMPORTED='é $b'\r\n", "utf16le"));
  await see(page.getByRole("table", { name: "variables" }), "IMPORTED");
  assert.ok(stored().includes("IMPORTED=é $b\n"));
  orlop("-p shop env rm --all");
}

async function lists() {
  orlop("secret create password", "hunter2");
  for (const [place, text] of [
    ["images", "shop-api"],
    ["volumes", "shop_data"],
    ["secrets", "password"],
    ["events", "app.deleted"],
  ]) {
    await go(page, place);
    await see(page.getByRole("table"), text);
  }
  await examine(page, "events", "dark");
  await page.getByRole("link", { name: "Manual" }).click();
  await page.getByRole("link", { name: "Trouble" }).last().click();
  await see(page, "An app does not run");
  await examine(page, "manual");
}

async function manyContainers() {
  const deploy = { replicas: 300, placement: { constraints: ["node.labels.rack == none"] } };
  orlop("up -d -f", JSON.stringify({ name: "many", services: { idle: { image: "redis", deploy } } }));
  await go(page, "containers");
  await see(page, "many-idle-1");
  await page.getByText(/^30\d total/).waitFor();
  assert.ok((await page.getByRole("row").count()) < 60, "all rows are in the document");
  await page.keyboard.press("End");
  await see(page, "many-idle-300");
  await page.keyboard.press("/");
  await page.keyboard.type("idle-29");
  await see(page, /^11 of 30\d/);
  await examine(page, "containers");
  orlop("down -p many");
  await see(page, "Nothing matches");
}

async function drain() {
  await go(page, "nodes");
  await see(page, "shop / api");
  await examine(page, "nodes");
  await page.getByRole("button", { name: /^Drain/ }).click();
  await press(dialog, "Drain");
  await page.getByRole("button", { name: /^Activate/ }).waitFor();
  assert.match(orlop("node ls"), /drain/);
  await page.getByRole("button", { name: /^Activate/ }).click();
  await see(page, /^up$/);
}

async function viewer() {
  const other = await open(orlop("dashboard --role viewer"));
  for (const [place, text] of [
    ["apps/shop", "shop-api"],
    ["containers/shop-web-1", "Command"],
    ["nodes", "shop / web"],
  ]) {
    await go(other, place);
    await see(other, text);
    assert.equal(await other.locator("main button, a[href$=deploy], a[href*=terminal]").count(), 0, place);
  }
  assert.deepEqual(complaints, []);
  await press(other, "Log out");
  await see(other, "Log in to Orlop");
  await other.close();
  expectComplaints(/status of 401/); // a request can arrive after the token is revoked, before the page knows
}

async function connectionLoss() {
  await go(page, "apps/shop");
  await see(service("api"), "ready");
  assert.deepEqual(complaints, []);
  orlop("dev --stop");
  await see(page.getByRole("alert"), "Showing stale data");
  assert.ok(await page.getByRole("button", { name: "Scale api" }).isDisabled());
  orlop("dev --detach");
  orlop("dashboard");
  await see(page, /^live$/);
  await go(page, "");
  orlop("down -p shop");
  await see(page, "No apps are deployed yet");
  expectComplaints(/net::ERR_|status of (404|503)/);
}

try {
  await logIn();
  await routeNeedsAttention();
  await mistake();
  await deploy();
  await scaleByKeyboard();
  await breakAndRollBack();
  await scaleOnOneVolume();
  await planIsWhatGetsDeployed();
  await terminalAndLogs();
  await markupStaysText();
  await variables();
  await lists();
  await backups();
  await manyContainers();
  await drain();
  await viewer();
  await connectionLoss();
  assert.deepEqual(complaints, []);
} catch (error) {
  console.log("the page shows:", await page.locator("body").innerText(), "\nthe console:", complaints);
  throw error;
} finally {
  await browser.close();
}
