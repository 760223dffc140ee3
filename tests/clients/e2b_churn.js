// e2b_churn.js COUNT SEED: runs COUNT sandboxes, ten at a time, for tests/full/sandbox_churn.sh. Some clients are separate
// processes, which are killed at random and leave their sandbox to expire.
// Prints "kill" whenever a daemon should be killed: after a share of the completed sandboxes, so that a slow machine gets no more kills.
// The last line has the sum of the sandboxes' lifetimes in ms, as a poll of the list has seen them, and a summary.
const assert = require("node:assert/strict");
const { fork } = require("node:child_process");
const { once } = require("node:events");
const { setTimeout: delay } = require("node:timers/promises");
const { Sandbox } = require("e2b-2.68");

const AT_ONCE = 10;

async function runSandbox(number, timeoutMs) {
  const sandbox = await Sandbox.create("base", { timeoutMs, metadata: { number }, requestTimeoutMs: 300_000 });
  const { stdout } = await sandbox.commands.run("echo $E2B_SANDBOX_ID", { timeoutMs: 300_000 });
  assert.equal(stdout.trim(), sandbox.sandboxId);
  await sandbox.kill();
}

async function main(count, seed) {
  let state = seed;
  const random = () => {
    state = (state * 48271) % 2147483647;
    return state / 2147483647;
  };
  const lives = new Map();
  const tally = { completed: 0, interrupted: 0, abandoned: 0 };
  let listed = { at: 0, sandboxes: [] };
  let next = 0;
  let done = false;

  async function poll() {
    for (; !done; await delay(100)) {
      const at = Date.now();
      const sandboxes = await Sandbox.list({ requestTimeoutMs: 2000 }).nextItems().catch(() => undefined);
      if (!sandboxes) continue;
      listed = { at, sandboxes };
      for (const { sandboxId, startedAt } of sandboxes) lives.set(sandboxId, Date.now() - startedAt);
    }
  }

  async function awaitRemoval(number) {
    const began = Date.now();
    for (; listed.at <= began || listed.sandboxes.some((info) => info.metadata.number === number); await delay(100))
      assert(Date.now() - began < 600_000, `sandbox ${number} does not expire`);
  }

  async function work() {
    while (next < count) {
      const number = String(next++);
      if (random() < 0.05) {
        const client = fork(__filename, ["client", number], { stdio: ["ignore", "ignore", "ignore", "ipc"] });
        const exited = once(client, "exit");
        await Promise.race([once(client, "message"), exited]);
        await delay(random() * 10_000);
        client.kill("SIGKILL");
        await exited;
        tally.abandoned++;
      } else {
        try {
          await runSandbox(number, 20_000);
          tally.completed++;
          if (random() < 0.045) console.log("kill");
        } catch (error) {
          if (error instanceof assert.AssertionError) throw error;
          tally.interrupted++;
        }
      }
      await awaitRemoval(number);
    }
  }

  const polling = poll();
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  for (const { metadata } of listed.sandboxes) await awaitRemoval(metadata.number);
  done = true;
  await polling;
  assert(tally.completed > count / 2, JSON.stringify(tally));
  console.log([...lives.values()].reduce((sum, ms) => sum + ms), `${lives.size} sandboxes,`, JSON.stringify(tally));
}

if (process.argv[2] === "client") process.send("ready", () => runSandbox(process.argv[3], 5000));
else main(Number(process.argv[2]), Number(process.argv[3]) + 1);
