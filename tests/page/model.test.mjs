// SPDX-License-Identifier: Apache-2.0
// The decisions of cli/dashboard/src/model, without a browser. tests/check/page.sh bundles this beside `src`.
import assert from "node:assert/strict";
import test from "node:test";
import { bytes, naturally, number } from "./src/model/format";
import { logFilter, logSearch, trafficSeries } from "./src/model/history";
import { LINES_MAX, withLines } from "./src/model/lines";
import { incidentsOf, withResolvedRuns } from "./src/model/problems";
import { composeFiles, ofFolder, withFiles } from "./src/model/project";
import { promotionsOf } from "./src/model/promotion";
import { operates } from "./src/model/rights";
import { lagOf, ofApp, ofContainer, ofNode, ofService, remedies, summarize } from "./src/model/status";

const given = (files) =>
  Object.entries(files).map(([path, text]) => ({ path, size: text.length, text: async () => text }));
const COMPOSE = "include: [db/db.yaml]\nconfigs:\n  site: {file: ./web/site.conf} # not id_rsa\n";

test("only the files that the project references are uploaded", async () => {
  const named = {
    "compose.yaml": COMPOSE,
    ".env": "A=1",
    "web/site.conf": "",
    "db/db.yaml": "env_file: env",
    "db/env": "",
  };
  assert.deepEqual(await ofFolder(given({ ...named, id_rsa: "secret", "old/site.conf": "" })), named);
  await assert.rejects(ofFolder(given({ "a.txt": "" })), /no compose.yaml/);
});

test("single files get their referenced paths, and a new Compose file resets the project", async () => {
  const files = await withFiles({}, given({ "site.conf": "x", "compose.yaml": COMPOSE }));
  assert.deepEqual(Object.keys(files), ["compose.yaml", "web/site.conf"]);
  assert.deepEqual(await withFiles(files, given({ "compose.yml": "" })), { "compose.yml": "" });
  assert.deepEqual(composeFiles(files), []);
  assert.deepEqual(composeFiles({ ".env": "", "stack.yml": "" }), ["stack.yml"]);
});

test("binary and oversized files are rejected", async () => {
  await assert.rejects(withFiles({}, given({ "key.der": "\ufffd" })), /key.der is not a text file/);
  await assert.rejects(withFiles({}, given({ big: "x".repeat(1 << 20) })), /big is too large/);
});

test("lines are joined, cleaned and bounded", () => {
  const said = (text, task = "a") => ({ task, name: task, stream: 1, time_unix_ns: 0, text });
  const lines = withLines([], [said("\x1b[31mone "), said("\u202eline\r\n"), said("cut"), said("other\n", "b")]);
  assert.deepEqual(
    lines.map(({ text }) => text),
    ["one line", "cut", "other"],
  );
  const flood = withLines(lines, Array(LINES_MAX).fill(said(`${"x".repeat(5000)}\n`)));
  assert.deepEqual([flood.length, flood[0].text.length], [LINES_MAX, 4001]);
});

test("container status reflects failures", () => {
  const runs = { state: "running", health: "health_healthy", trouble: "" };
  assert.equal(ofContainer(runs).tone, "good");
  assert.equal(ofContainer({ ...runs, unknown: true }).word, "unknown");
  assert.equal(ofContainer({ ...runs, state: "starting", restarts: 3 }).word, "restarting");
  assert.equal(ofContainer({ state: "failed", exit_known: true, exit_code: 3 }).word, "exited (3)");
  assert.equal(ofContainer({ state: "failed", stopped: true }).tone, "idle");
});

test("services, apps and nodes show the scheduler's problems", () => {
  const job = { settled: true, schedule: "@daily", notes: [] };
  const failed = { ...job, problems: [{ code: "job.timed_out", severity: "warning" }] };
  const full = { state: "up", connected: true, problems: [{ code: "node.disk_full", severity: "critical" }] };
  assert.equal(ofService(job).word, "scheduled");
  assert.deepEqual(ofService(failed), { tone: "warn", word: "job timed out" });
  assert.equal(ofApp({ state: "running" }, [job, failed]).tone, "warn");
  assert.deepEqual(ofNode(full), { tone: "bad", word: "disk full" });
  const counts = summarize([ofService(job), ofService(failed), ofNode(full), ofNode({ state: "up" })]);
  assert.equal(counts.map(({ n, word }) => `${n} ${word}`).join(), "1 degraded,1 unknown,1 failed,1 stopped");
});

test("the remedy fits the problem", () => {
  assert.deepEqual(remedies({ good_revision: 2 }, { revision: 3 }, []), ["rollback"]);
  assert.deepEqual(remedies({ failed: true }, { revision: 1 }, []), ["restart"]);
  assert.deepEqual(remedies({ failed: true }, { revision: 2 }, [{ state: "pending" }]), ["scale", "rollback"]);
  assert.deepEqual(remedies({ failed: true, blocked: true }, { revision: 2 }, []), []);
});

test("numbers", () => {
  assert.deepEqual([0, 1023, 1536, 200 << 20].map(bytes), ["0 B", "1023 B", "1.5 KiB", "200 MiB"]);
  assert.deepEqual([999, 1234567, 0.125].map(number), ["999", "1,234,567", "0.125"]);
  assert.ok(naturally("web-9") < naturally("web-10"));
});

test("a log search has valid times, whatever the address contains", () => {
  const { since_unix_ns, until_unix_ns, revision } = logSearch(
    { period: "custom", since: "x", until: "9999-01-01", revision: "x" },
    0,
  );
  assert.deepEqual([since_unix_ns, until_unix_ns, revision], [1, 9e18, 0]);
  assert.equal(logSearch({ period: "1" }, 3_600_005).since_unix_ns, 5e6);
});

test("the lag of a standby is rounded up, and an unknown lag is not 0", () => {
  assert.equal(lagOf({ lag_known: true, lag_ms: 61_001 }), "62 s");
  assert.equal(lagOf({ lag_known: false, lag_ms: 0 }), "unknown");
});

test("a developer operates the listed apps, their previews and the variables of those", () => {
  const previews = [
    { app: "shop-pr-1", original: "shop" },
    { app: "blog-pr-1", original: "blog" },
  ];
  const names = ["shop", "shop-pr-1", "shop.previews", "shop-admin", "blog", "blog-pr-1", "blog.previews"];
  const operated = (role) => names.filter((app) => operates({ role, apps: ["shop"] }, app, previews));
  assert.deepEqual(["developer", "viewer", "admin"].map(operated), [names.slice(0, 3), [], names]);
});

test("problems are grouped under their first cause, and none is hidden", () => {
  const problem = (code, app, service, node, cause = "") => ({ code, tenant: "", app, service, node, cause });
  const down = problem("node.down", "", "", "m1");
  const db = problem("service.down", "shop", "db", "", "node.down///m1");
  const web = problem("route.errors", "shop", "web", "", "service.down/shop/db/");
  const orphan = problem("service.down", "blog", "db", "", "node.down///m2");
  const cycle = [problem("a", "x", "one", "", "b/x/two/"), problem("b", "x", "two", "", "a/x/one/")];
  assert.deepEqual(
    [...incidentsOf([web, orphan, down, db, ...cycle]).values()],
    [{ problems: [down], effects: [web, db] }, ...[orphan, ...cycle].map((p) => ({ problems: [p], effects: [] }))],
  );
  assert.deepEqual(remedies({ good_revision: 2, problems: [web] }, { revision: 3 }, []), []);
});

test("a job's failed run stays red only until a later run completes", () => {
  const run = (service, state, ended_unix_ms) => ({ app: "shop", service, state, ended_unix_ms });
  const runs = ["report", "web"].flatMap((s) => [run(s, "failed", 1), run(s, "complete", 2), run(s, "failed", 3)]);
  const tones = withResolvedRuns(runs, new Set(["shop/report"])).map((c) => ofContainer(c).tone);
  assert.deepEqual(tones, ["idle", "idle", "bad", "bad", "idle", "bad"]);
});

test("promotions stay within a repository, and go to production first", () => {
  const source = (app, url, promote_only, app_revision = 1) => ({ app, app_revision, settings: { url, promote_only } });
  const sources = [
    source("test", "https://git.test/acme/shop", false, 0),
    source("staging", "https://git.test/acme/shop.git", false),
    source("prod", "git@git.test:acme/shop.git", true),
    source("blog", "https://git.test/acme/blog.git", true),
  ];
  const offered = (app) => promotionsOf(app, sources).map((p) => `${p.from_app}>${p.app}`);
  assert.deepEqual(offered("staging"), ["staging>prod", "staging>test", "prod>staging"]);
  assert.deepEqual([offered("prod")[0], offered("blog"), offered("other")], ["staging>prod", [], []]);

  sources[3].state = "changed";
  assert.deepEqual(offered("blog"), ["blog>blog"]);
});

test("a step that was not measured is a gap, not zero", () => {
  const routes = [{ step_requests: [0, 0, 2, 9], step_errors: [], step_latency_sum_ms: [] }];
  const { requests } = trafficSeries({ routes, step_ms: 1000, step_measured: [false, true, true, true] });
  assert.deepEqual(requests, [-1, 0, 2]);
});

test("a step that only some route nodes measured keeps its value, and is marked", () => {
  const routes = [{ step_requests: [1, 2, 9], step_errors: [], step_latency_sum_ms: [] }];
  const series = trafficSeries({ routes, step_ms: 1000, step_incomplete: [true, false, false] });
  assert.deepEqual(series.requests, [1, 2]);
  assert.deepEqual(series.incomplete, [true, false]);
});

test("a log search has a valid context, whatever the address contains", () => {
  assert.deepEqual(
    ["", "0", "999", "-1", "x"].map((lines) => logFilter("error", lines).after),
    [10, 0, 100, 10, 10],
  );
  assert.deepEqual(logFilter("", "5"), {});
});
