// SPDX-License-Identifier: Apache-2.0
// speed.mjs CONTAINERS WAITING: the measuring of tests/bench/page. Each figure is a median.
import { browser, go, open, orlop, see } from "./browser.mjs";

const ROUNDS = 7;
const [containers, waiting] = process.argv.slice(2).map(Number);

function result(name, times) {
  const median = Math.round(times.sort((a, b) => a - b)[times.length >> 1]);
  console.log(`result page.${name} ${median} ms`);
}

const up = (flags, name, one) => orlop(`up ${flags} -f`, JSON.stringify({ name, services: { one } }));
const idle = { image: "busybox", command: ["sleep", "1d"], network_mode: "none", stop_signal: "SIGKILL" };
const never = (replicas) => ({
  ...idle,
  deploy: { replicas, placement: { constraints: ["node.labels.rack == none"] } },
});

/** In the page: `drawn(TEXT)` is the moment after the first frame that has TEXT. */
function addProbe() {
  window.drawn = (text) =>
    new Promise((done) => {
      const look = () => {
        if (!document.body?.textContent.includes(text)) return;
        changes.disconnect();
        requestAnimationFrame(() => setTimeout(() => done(Date.now())));
      };
      const changes = new MutationObserver(look);
      changes.observe(document, { subtree: true, childList: true, characterData: true });
    });
  window.shown = window.drawn("big-one-1");
}

async function loads(page) {
  const [paints, lists] = [[], []];
  for (let i = 0; i < ROUNDS; i++) {
    await page.reload();
    const [paint, list] = await page.evaluate(async () => {
      const shown = (await window.shown) - performance.timeOrigin;
      const first = await new Promise((done) =>
        new PerformanceObserver(() => {
          for (const entry of performance.getEntriesByName("first-contentful-paint")) done(entry);
        }).observe({ type: "paint", buffered: true }),
      );
      return [first.startTime, shown];
    });
    paints.push(paint);
    lists.push(list);
  }
  return { paints, lists };
}

/** From before the command starts: its process and its write are in the time. */
async function changes(page, all) {
  const times = [];
  for (let n = 1; n <= ROUNDS; n++) {
    await page.evaluate(
      (text) => Object.assign(window, { next: window.drawn(text) }) && 0,
      `${(all + n).toLocaleString("en")} total`,
    );
    await page.waitForTimeout(500); // each change by itself
    const began = Date.now();
    orlop(`scale -d -p probe one=${n + 1}`);
    times.push((await page.evaluate(() => window.next)) - began);
  }
  orlop("scale -d -p probe one=1");
  await see(page, `${all.toLocaleString("en")} total`);
  return times;
}

const search = (page, n) =>
  page.evaluate(async (name) => {
    const [field, began, drawn] = [document.querySelector("[type=search]"), Date.now(), window.drawn(name)];
    field.value = name;
    field.dispatchEvent(new Event("input"));
    return (await drawn) - began;
  }, `waits-one-${n}`);

try {
  up("--wait", "big", { ...idle, scale: containers });
  up("-d", "probe", never(1));
  const page = await open(orlop("dashboard"));
  await see(page, "Apps");
  await go(page, "containers");
  await page.addInitScript(addProbe);
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("Network.enable");
  await devtools.send("Network.setCacheDisabled", { cacheDisabled: true });
  const few = await loads(page);
  result("first-paint", few.paints);
  result("containers-shown", few.lists);
  result("change-seen", await changes(page, containers + 1));

  up("-d", "waits", never(waiting));
  await see(page, `${(containers + waiting + 1).toLocaleString("en")} total`);
  result("many-shown", (await loads(page)).lists);
  result("many-change-seen", await changes(page, containers + waiting + 1));
  const searches = [];
  for (let i = 0; i < ROUNDS; i++) searches.push(await search(page, waiting - i));
  result("many-searched", searches);
} finally {
  await browser.close();
}
