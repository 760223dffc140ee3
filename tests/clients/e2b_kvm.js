// The short form of e2b.js for tests/vm/kvm.sh, whose machine is far too slow for the SDK's default timeouts.
const assert = require("node:assert/strict");
const { Sandbox } = require("e2b-2.68");

const patient = { requestTimeoutMs: 900_000, timeoutMs: 3_600_000 };
const run = async (sandbox, command) => (await sandbox.commands.run(command, patient)).stdout.trim();
const RANDOM = "head -c 16 /dev/urandom | md5sum";

async function main() {
  const first = await Sandbox.create("base", patient);
  assert.equal(await run(first, "cat /sys/devices/system/clocksource/clocksource0/current_clocksource"), "kvm-clock");
  await assert.rejects(run(first, "exit 3"), { exitCode: 3 });
  await first.files.write("/root/file", "on disk");
  assert.equal(await first.files.read("/root/file"), "on disk");
  const { pid } = await first.commands.run("exec sleep 1d", { background: true, timeoutMs: 0 });

  await first.pause(patient);
  const resumed = await Sandbox.connect(first.sandboxId, patient);
  const [fork] = await resumed.fork(patient);
  assert(fork instanceof Sandbox, String(fork));
  for (const sandbox of [resumed, fork]) {
    assert.equal((await sandbox.getInfo()).metadata["orlop.memory_lost"], undefined);
    assert.equal(await run(sandbox, `cat /root/file /proc/${pid}/comm`), "on disksleep");
  }
  assert.notEqual(await run(resumed, RANDOM), await run(fork, RANDOM));
  assert(await resumed.kill(patient));
  assert(await fork.kill(patient));
}

main().then(
  () => process.exit(0),
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
