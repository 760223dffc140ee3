// Calls each public method of E2B's SDK, with its errors. Run by tests/integration/sandbox/sandbox_sdk.sh.
const assert = require("node:assert/strict");
const crypto = require("node:crypto");
const { once } = require("node:events");
const http = require("node:http");
const { after, before, describe, it } = require("node:test");
const { setTimeout: delay } = require("node:timers/promises");

const version = process.env.E2B_VERSION;
const e2b = require(`e2b-${version}`);
const { Sandbox } = e2b;

const HOUR = 3600_000;
// Emulated guests are slow.
const patient = { requestTimeoutMs: 600_000 };
const create = (options, template = "base") => Sandbox.create(template, { timeoutMs: HOUR, ...patient, ...options });
const output = async (sandbox, command, options) => (await sandbox.commands.run(command, options)).stdout.trim();
const text = (bytes) => new TextDecoder().decode(bytes);
const ids = (list) => list.map((info) => info.sandboxId);

async function until(what, condition) {
  for (const end = Date.now() + 300_000; !(await condition()); await delay(100)) assert(Date.now() < end, `timed out: ${what}`);
}

// Sends a request to a port of the guest, as a browser would after resolving the wildcard name.
function visit(sandbox, port, path = "/", headers = {}) {
  return http.get(process.env.E2B_API_URL + path, { headers: { Host: sandbox.getHost(port), ...headers }, agent: false });
}

async function get(...request) {
  const [response] = await once(visit(...request), "response");
  return { status: response.statusCode, body: Buffer.concat(await response.toArray()).toString() };
}

// Counts its requests in memory, and listens only on the loopback address.
const SERVER = `
import socket
listener, count = socket.create_server(("127.0.0.1", 8000)), 0
while True:
    c, count = listener.accept()[0], count + 1
    request = c.recv(65536)
    if b"Upgrade: websocket" in request:
        c.sendall(b"HTTP/1.1 101 Switching Protocols\\r\\nUpgrade: websocket\\r\\nConnection: Upgrade\\r\\n\\r\\n")
        c.sendall(c.recv(100).upper())
    elif b"/cut" in request:
        c.sendall(b"HTTP/1.1 200 OK\\r\\nTransfer-Encoding: chunked\\r\\n\\r\\n4\\r\\npart\\r\\n")
    else:
        c.sendall(b"nonsense\\r\\n\\r\\n" if b"/bad" in request else b"HTTP/1.0 200 OK\\r\\n\\r\\n%d" % count)
    c.close()
`;

async function startServer(sandbox, headers) {
  await sandbox.files.write("server.py", SERVER);
  const server = await sandbox.commands.run("exec python3 -S server.py", { background: true, timeoutMs: 0 });
  await server.disconnect();
  await until("the server listens", async () => (await get(sandbox, 8000, "/", headers)).status === 200);
  return server.pid;
}
const nextCount = async (sandbox) => Number((await get(sandbox, 8000)).body);

let box;
before(async () => {
  box = await create({ metadata: { job: "a b&c=d/é", shared: "yes" }, envs: { OF_SANDBOX: "one\ntwo" } });
});
after(() => box.kill());

describe("commands", () => {
  it("returns output and the exit code", async () => {
    const result = await box.commands.run("echo hé; echo oops >&2");
    assert.deepEqual([result.exitCode, result.stdout, result.stderr], [0, "hé\n", "oops\n"]);
    await assert.rejects(box.commands.run("echo no >&2; exit 7"), { name: "CommandExitError", exitCode: 7, stderr: "no\n" });
    await assert.rejects(box.commands.run("no-such-program"), { exitCode: 127 });
  });
  it("has a user, a directory and variables", async () => {
    assert.equal(await output(box, 'echo "$(id -un) $PWD $HOME $OF_SANDBOX"'), "user /home/user /home/user one\ntwo");
    assert.equal(await output(box, "echo $UID $PWD $OF_SANDBOX", { user: "root", cwd: "/tmp", envs: { OF_SANDBOX: "own" } }), "0 /tmp own");
    assert.equal(await output(box, "echo $E2B_SANDBOX_ID; sudo id -u"), `${box.sandboxId}\n0`);
    await assert.rejects(box.commands.run("true", { user: "nemo" }), /nemo/);
    await assert.rejects(box.commands.run("true", { cwd: "/nowhere" }), e2b.InvalidArgumentError);
  });
  it("streams long output", async () => {
    const pieces = [];
    const result = await box.commands.run("yes é | head -n 200000", { onStdout: (piece) => void pieces.push(piece) });
    assert.equal(result.stdout, "é\n".repeat(200000));
    assert.equal(pieces.join(""), result.stdout);
  });
  it("is killed at its timeout", async () => {
    await assert.rejects(box.commands.run("sleep 1d", { timeoutMs: 1500 }), e2b.TimeoutError);
    await until("it has ended", async () => (await box.commands.list()).length === 0);
  });
  it("leaves its children at its timeout", async () => {
    for (let timeoutMs = 1500; !(await box.files.exists("child")); timeoutMs *= 2) {
      await assert.rejects(box.commands.run("sleep 1d & echo $! >pid; mv pid child; wait", { timeoutMs }), e2b.TimeoutError);
      await until("it has ended", async () => (await box.commands.list()).length === 0);
    }
    assert.equal(await output(box, "grep -c sleeping /proc/$(cat child)/status; kill $(cat child)"), "1");
  });
  it("returns what children write after its exit", async () => {
    assert.equal(await output(box, "(while grep -qv ') Z' /proc/$$/stat; do :; done; echo late) &"), "late");
    assert.equal(await output(box, "exec > >(tee log); echo hello"), "hello");
  });
  it("survives a disconnect, and takes input", async () => {
    const first = await box.commands.run("read a; read b; cat; echo $a$b", { background: true, stdin: true, timeoutMs: 0 });
    await first.sendStdin("x\n");
    await first.disconnect();
    const [listed] = await box.commands.list();
    assert.deepEqual([listed.pid, listed.cmd, listed.args.at(-1)], [first.pid, "/bin/bash", "read a; read b; cat; echo $a$b"]);
    const second = await box.commands.connect(first.pid);
    await box.commands.sendStdin(first.pid, "y\nrest ");
    await box.commands.closeStdin(first.pid);
    assert.equal((await second.wait()).stdout, "rest xy\n");
  });
  it("is killed on request", async () => {
    const handle = await box.commands.run("sleep 1d", { background: true });
    await assert.rejects(box.commands.sendStdin(handle.pid, "x"), /stdin/);
    assert.equal(await handle.kill(), true);
    await assert.rejects(handle.wait(), e2b.CommandExitError);
    assert.equal(await box.commands.kill(handle.pid), false);
    await assert.rejects((await box.commands.connect(handle.pid)).wait(), e2b.CommandExitError);
    await assert.rejects(box.commands.connect(99999), e2b.NotFoundError);
  });
  it("runs in parallel", async () => {
    const numbers = [...Array(10).keys()].map(String);
    assert.deepEqual(await Promise.all(numbers.map((n) => output(box, `echo ${n}`))), numbers);
  });
  it("has git", async () => {
    await box.git.init("repository", { initialBranch: "main" });
    await box.files.write("repository/file", "x");
    await box.git.add("repository");
    await box.git.commit("repository", "first", { authorName: "Test", authorEmail: "test@example.org" });
    assert.equal((await box.git.status("repository")).isClean, true);
  });
});

describe("terminals", () => {
  it("are resized, reattached and killed", async () => {
    let screen = "";
    const onData = (bytes) => {
      screen += text(bytes);
    };
    const type = (pid, line) => box.pty.sendInput(pid, new TextEncoder().encode(line));
    const first = await box.pty.create({ cols: 80, rows: 24, onData, envs: { WORD: "hello" } });
    await type(first.pid, "echo $WORD $(stty size)\n");
    await until("the first size", () => screen.includes("hello 24 80"));
    await first.disconnect();
    const second = await box.pty.connect(first.pid, { onData });
    await box.pty.resize(first.pid, { cols: 100, rows: 30 });
    await type(first.pid, "stty size; exit 3\n");
    await assert.rejects(second.wait(), { exitCode: 3 });
    assert.match(screen, /30 100/);
    const other = await box.pty.create({ cols: 80, rows: 24, onData });
    assert.equal(await box.pty.kill(other.pid), true);
    await assert.rejects(other.wait(), e2b.CommandExitError);
    assert.equal(await box.pty.kill(other.pid), false);
  });
});

describe("files", () => {
  it("are written and read in each format", async () => {
    const bytes = crypto.randomBytes(300_000);
    const written = await box.files.write("a dir/é &%+.txt", "text");
    assert.deepEqual([written.name, written.type, written.path], ["é &%+.txt", "file", "/home/user/a dir/é &%+.txt"]);
    assert.equal(await box.files.read(written.path), "text");
    for (const options of [{}, { gzip: true }, { useOctetStream: true }]) {
      await box.files.write("bytes", new Blob([bytes]), options);
      assert.deepEqual(Buffer.from(await box.files.read("bytes", { format: "bytes", gzip: options.gzip })), bytes);
    }
    await box.files.write("bytes", new Blob(["short"]).stream());
    assert.equal(await (await box.files.read("bytes", { format: "blob" })).text(), "short");
    assert.equal(await new Response(await box.files.read("~/bytes", { format: "stream" })).text(), "short");
    await box.files.write("empty", "");
    assert.equal(await box.files.read("empty"), "");
    const many = await box.files.writeFiles([{ path: "many/1", data: "one" }, { path: '/tmp/"2"', data: "two" }]);
    assert.deepEqual(many.map((file) => file.path), ["/home/user/many/1", '/tmp/"2"']);
    assert.equal(await output(box, "cat many/1 /tmp/?2?"), "onetwo");
    await assert.rejects(box.files.read("missing"), e2b.FileNotFoundError);
    await assert.rejects(box.files.read("many"), e2b.InvalidArgumentError);
    await assert.rejects(box.files.write("many", "x"), e2b.InvalidArgumentError);
  });
  it("are listed, described, renamed and removed", async () => {
    assert.equal(await box.files.makeDir("tree/deep"), true);
    assert.equal(await box.files.makeDir("tree/deep"), false);
    await box.files.write("tree/deep/file", "12345", { user: "user", metadata: { origin: "test" } });
    await box.commands.run("ln -s deep/file tree/link");
    assert.deepEqual((await box.files.list("tree")).map((entry) => entry.name), ["deep", "link"]);
    assert.deepEqual((await box.files.list("tree", { depth: 2 })).map((entry) => entry.name), ["deep", "file", "link"]);
    const { size, mode, permissions, owner, group, metadata, modifiedTime } = await box.files.getInfo("tree/deep/file");
    assert.deepEqual([size, mode, permissions, owner, group, metadata], [5, 0o644, "-rw-r--r--", "user", "user", { origin: "test" }]);
    assert(Math.abs(modifiedTime - Date.now()) < HOUR);
    assert.equal((await box.files.getInfo("tree/link")).symlinkTarget, "/home/user/tree/deep/file");
    assert.equal((await box.files.rename("tree/deep/file", "tree/new/name")).path, "/home/user/tree/new/name");
    await box.files.remove("tree");
    await box.files.remove("tree");
    assert.equal(await box.files.exists("tree"), false);
    for (const call of ["list", "getInfo"]) await assert.rejects(box.files[call]("tree"), e2b.FileNotFoundError);
    await assert.rejects(box.files.rename("tree", "other"), e2b.FileNotFoundError);
  });
  it("are watched", async () => {
    const events = [];
    await box.files.makeDir("watched/old");
    const watch = await box.files.watchDir("watched", (event) => void events.push(`${event.type} ${event.name}`), { recursive: true });
    await box.commands.run("echo x >watched/old/file; mkdir watched/new");
    await until("the directory", () => events.includes("create new"));
    await box.commands.run("echo x >watched/new/file; chmod 600 watched/new/file; mv watched/new/file watched/to; rm watched/to");
    await until("the removal", () => events.includes("remove to"));
    await watch.stop();
    for (const event of ["create old/file", "write old/file", "chmod new/file", "rename new/file"]) assert(events.includes(event), event);
    await assert.rejects(box.files.watchDir("missing", () => {}), e2b.FileNotFoundError);
  });
  it("have signed URLs", async () => {
    const form = new FormData();
    form.append("file", new Blob(["signed"]), "ignored");
    assert.equal((await fetch(await box.uploadUrl("url.txt", { useSignatureExpiration: 3600 }), { method: "POST", body: form })).status, 200);
    const url = await box.downloadUrl("url.txt");
    assert.equal(await (await fetch(url)).text(), "signed");
    assert.equal((await fetch(url.replace("url.txt", "bytes"))).status, 401);
    assert.equal((await fetch(url, { method: "POST", body: "x" })).status, 401);
    assert.equal((await fetch(await box.downloadUrl("url.txt", { useSignatureExpiration: -10 }))).status, 401);
  });
  it("are uploaded by a form without a file name", async () => {
    const post = async (field) => {
      const form = new FormData();
      form.append(field, "text");
      return (await fetch(await box.uploadUrl("form.txt"), { method: "POST", body: form })).status;
    };
    assert.deepEqual([await post("other"), await post("file")], [400, 200]);
    assert.equal(await box.files.read("form.txt"), "text");
  });
  it("are downloaded by web pages", async () => {
    await box.files.writeFiles([{ path: "é.png", data: "0123456789" }, { path: "page.html", data: "<p>" }]);
    const url = await box.downloadUrl("é.png");
    const part = async (range) => {
      const response = await fetch(url, { headers: { Range: `bytes=${range}` } });
      return `${response.status} ${response.headers.get("Content-Range")} ${await response.text()}`;
    };
    assert.deepEqual(await Promise.all(["2-3", "8-", "-3", "8-99", "10-", "3-2", "0-1,4-5"].map(part)), [
      "206 bytes 2-3/10 23", "206 bytes 8-9/10 89", "206 bytes 7-9/10 789", "206 bytes 8-9/10 89", "416 bytes */10 ",
      "200 null 0123456789", "200 null 0123456789"]);
    const { headers } = await fetch(url);
    assert.deepEqual(
      ["Content-Type", "Content-Disposition", "Access-Control-Allow-Origin", "Cross-Origin-Resource-Policy"].map((name) => headers.get(name)),
      ["image/png", "inline; filename*=UTF-8''%C3%A9.png", "*", "cross-origin"]);
    assert.equal((await fetch(url, { method: "OPTIONS" })).status, 204);

    // Only the sandbox's own host name may serve a page.
    const page = new URL(await box.downloadUrl("page.html"));
    assert.equal((await fetch(page)).headers.get("Content-Type"), "application/octet-stream");
    const [own] = await once(visit(box, 49983, page.pathname + page.search), "response");
    assert.equal(own.resume().headers["content-type"], "text/html; charset=utf-8");
  });
  it("report a full disk", async () => {
    await assert.rejects(box.commands.run("for i in $(seq 40); do fallocate -l 8M /full$i || exit 9; done", { user: "root" }), { exitCode: 9 });
    await assert.rejects(box.files.write("bytes", new Blob([Buffer.alloc(16 << 20)])), e2b.NotEnoughSpaceError);
    assert.equal(await box.files.read("bytes"), "short");
    await box.commands.run("rm -f /full*", { user: "root" });
  });
});

describe("ports", () => {
  it("are reached by their host names", async () => {
    assert.equal((await get(box, 8000)).status, 502);
    await startServer(box);
    assert.equal((await get(box, 8000, "/bad")).status, 502);
    const [, socket] = await once(visit(box, 8000, "/", { Connection: "Upgrade", Upgrade: "websocket" }), "upgrade");
    socket.write("echo");
    assert.equal(text((await once(socket, "data"))[0]), "ECHO");
    socket.destroy();
  });
  it("keep the connection, and break it for a truncated response", async () => {
    const headers = { "E2b-Sandbox-Id": box.sandboxId, "E2b-Sandbox-Port": "8000" };
    await assert.rejects(fetch(`${process.env.E2B_API_URL}/cut`, { headers }).then((response) => response.text()));
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
    for (const reused of [false, true]) {
      const request = http.get(process.env.E2B_API_URL, { headers, agent });
      (await once(request, "response"))[0].resume();
      await once(agent, "free");
      assert.equal(request.reusedSocket, reused);
    }
    agent.destroy();
  });
});

describe("sandboxes", () => {
  it("are described", async () => {
    const info = await box.getInfo();
    assert.deepEqual([info.sandboxId, info.templateId, info.state, info.cpuCount, info.memoryMB], [box.sandboxId, "base", "running", 1, 256]);
    assert.deepEqual(info.metadata, { job: "a b&c=d/é", shared: "yes" });
    assert.equal(await box.isRunning(), true);
    await until("metrics", async () => (await box.getMetrics()).length > 0);
    const [metrics] = await Sandbox.getMetrics(box.sandboxId);
    assert(metrics.cpuCount === 1 && metrics.memUsed > 0 && metrics.memUsed < metrics.memTotal && metrics.diskTotal > 0);
    assert.deepEqual(await box.getMetrics({ end: new Date(1000_000) }), []);
  });
  it("get a new timeout, which connect only extends", async () => {
    const endsIn = async () => Math.round(((await box.getInfo()).endAt - Date.now()) / HOUR);
    await box.setTimeout(5 * HOUR);
    await Sandbox.connect(box.sandboxId, { timeoutMs: HOUR });
    assert.equal(await endsIn(), 5);
    await box.connect({ timeoutMs: 7 * HOUR });
    assert.equal(await endsIn(), 7);
    await assert.rejects(box.setTimeout(1000 * HOUR), /30 days/);
  });
  it("are rejected with the cause", async () => {
    await assert.rejects(create({}, "nothing"), /nothing/);
    await assert.rejects(create({ apiKey: `e2b_${"0".repeat(64)}` }), e2b.AuthenticationError);
    await assert.rejects(create({ network: { maskRequestHost: "a b" } }), /not a valid host/);
    await assert.rejects(create({ mcp: { server: {} } }), /`mcp`/);
    await assert.rejects(create({ network: { denyOut: ["example.org"] } }), /cannot deny/);
    await assert.rejects(create({ network: { allowOut: ["10.0.0.0/8"] } }), /10\.0\.0\.0/);
    await assert.rejects(create({ metadata: { large: "x".repeat(20000) } }), /16 KiB/);
    for (const call of ["connect", "getInfo", "pause", "createSnapshot"]) await assert.rejects(Sandbox[call]("0".repeat(20)), e2b.NotFoundError);
    assert.equal(await Sandbox.kill("0".repeat(20)), false);
  });
  it("get new network rules", async () => {
    await box.updateNetwork({ denyOut: [e2b.ALL_TRAFFIC], allowOut: ["1.1.1.1"] });
    const { network } = await box.getInfo();
    assert.deepEqual([network.denyOut, network.allowOut], [[e2b.ALL_TRAFFIC], ["1.1.1.1"]]);
  });
  it("keep their memory and files in a pause", async () => {
    const count = await nextCount(box);
    assert.equal(await box.pause(), true);
    assert.equal(await box.pause(), false);
    assert.equal(await box.isRunning(), false);
    assert.deepEqual(ids(await Sandbox.list({ query: { state: ["paused"] } }).nextItems()), [box.sandboxId]);
    await box.connect({ timeoutMs: HOUR });
    assert.equal(await nextCount(box), count + 1);
    assert.equal(await box.files.read("url.txt"), "signed");
    assert.equal((await box.getInfo()).metadata["orlop.memory_lost"], undefined);
  });
  it("are forked with their memory, but with their own identity", async () => {
    const count = await nextCount(box);
    const forks = await box.fork({ count: 2, timeoutMs: HOUR });
    for (const fork of forks) assert(fork instanceof Sandbox, fork);
    const all = [box, ...forks];
    for (const sandbox of all) assert.equal(await nextCount(sandbox), count + 1);
    for (const command of ["echo $E2B_SANDBOX_ID", "cat /proc/sys/kernel/random/uuid", "hostname -i"])
      assert.equal(new Set(await Promise.all(all.map((sandbox) => output(sandbox, command)))).size, 3, command);
    const open = (token) => fetch(`${process.env.E2B_API_URL}/health`, { headers: { "E2b-Sandbox-Id": forks[0].sandboxId, "X-Access-Token": token } });
    assert.deepEqual([(await open(box.envdAccessToken)).status, (await open("")).status, (await open(forks[0].envdAccessToken)).status], [401, 401, 204]);

    const pages = Sandbox.list({ limit: 2, query: { metadata: { job: "a b&c=d/é" } } });
    const listed = [ids(await pages.nextItems()), ids(await pages.nextItems())];
    assert.deepEqual([listed.flat().sort(), listed[1], pages.hasNext], [ids(all).sort(), [box.sandboxId], false]);
    assert.deepEqual(await Sandbox.list({ query: { metadata: { job: "other" } } }).nextItems(), []);

    const command = await forks[0].commands.run("sleep 1d", { background: true });
    const ended = assert.rejects(command.wait(), e2b.TimeoutError);
    assert.equal(await forks[0].kill(), true);
    await ended;
    assert.equal(await forks[0].isRunning(), false);
    await assert.rejects(forks[0].commands.run("true"), /not running|timeout/);
    await forks[1].setTimeout(1000);
    await until("it expires", async () => !(await forks[1].isRunning()));
    await assert.rejects(forks[1].getInfo(), e2b.NotFoundError);
  });
  it("start from a snapshot, and pause at their timeout", async () => {
    const count = await nextCount(box);
    const { snapshotId } = await box.createSnapshot();
    assert.deepEqual((await box.listSnapshots().nextItems()).map((snapshot) => snapshot.snapshotId), [snapshotId]);
    const options = { lifecycle: { onTimeout: "pause", autoResume: true }, network: { allowPublicTraffic: false } };
    const copy = await create(options, snapshotId);
    assert.equal(await Sandbox.deleteSnapshot(snapshotId), true);
    assert.equal(await Sandbox.deleteSnapshot(snapshotId), false);
    await copy.setTimeout(1000);
    await until("it pauses", async () => (await copy.getInfo()).state === "paused");
    assert.equal((await get(copy, 8000)).status, 403);
    assert.equal((await get(copy, 8000, "/", { "E2b-Traffic-Access-Token": copy.trafficAccessToken })).body, String(count + 1));
    assert((await copy.getInfo()).endAt - Date.now() > HOUR / 2, "the automatic resume has shortened its timeout");
    assert.equal(await copy.kill(), true);
  });
  it("are created once for an idempotency key", async () => {
    const post = async () => {
      const headers = { "X-API-Key": process.env.E2B_API_KEY, "Content-Type": "application/json", "Idempotency-Key": version };
      return (await fetch(`${process.env.E2B_API_URL}/sandboxes`, { method: "POST", headers, body: '{"templateID": "base"}' })).json();
    };
    const created = [...(await Promise.all([post(), post()])), await post()];
    assert.equal(new Set(created.map((sandbox) => `${sandbox.sandboxID} ${sandbox.envdAccessToken}`)).size, 1);
    assert.equal(await Sandbox.kill(created[0].sandboxID), true);
  });
  it("keep their files in a pause without memory, and say so", async () => {
    await box.files.write("unsynced", "data");
    await box.pause({ keepMemory: false });
    await box.connect();
    assert.equal(await box.files.read("unsynced"), "data");
    assert.deepEqual(await box.commands.list(), []);
    assert.match((await box.getInfo()).metadata["orlop.memory_lost"], /not saved/);
  });
});
