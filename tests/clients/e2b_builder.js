// Builds templates with E2B's SDK. Run by tests/integration/sandbox/sandbox_builder.sh, in an empty directory.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { before, describe, it } = require("node:test");

const e2b = require(`e2b-${process.env.E2B_VERSION}`);
const { Sandbox, Template } = e2b;

// Emulated guests are slow.
const patient = { requestTimeoutMs: 600_000 };
const recipe = () => Template({ fileContextPath: process.cwd() });
const build = (template, name, options) => Template.build(template, name, { cpuCount: 1, memoryMB: 192, ...patient, ...options });

async function outputIn(template, command) {
  const sandbox = await Sandbox.create(template, patient);
  try {
    return (await sandbox.commands.run(command, { timeoutMs: 0 })).stdout.trim();
  } finally {
    await sandbox.kill();
  }
}

describe("a build", () => {
  const log = [];
  before(async () => {
    fs.mkdirSync("app/deep", { recursive: true });
    for (const name of ["app/.hidden", "app/deep/é file", "one.txt", "two.txt", "tool"]) fs.writeFileSync(name, `${name}\n`);
    fs.rmSync("app/link", { force: true });
    fs.symlinkSync(".hidden", "app/link");
    const template = recipe()
      .fromImage("base")
      .setEnvs({ WORD: "it's", PATH: "/opt/bin:$PATH" })
      .setWorkdir("/srv/site")
      .copy("app", "copied")
      .copy("*.txt", "texts/")
      .copy("tool", "/opt/bin/renamed", { user: "root", mode: 0o750 })
      .runCmd('echo "$(id -un) $PWD $WORD" | tee /tmp/step step', { user: "root" })
      .makeSymlink("/opt", "opt")
      .setUser("worker")
      .setStartCmd("echo $WORD >/tmp/started; exec sleep 1d", e2b.waitForFile("/tmp/started"));
    await build(template, "built", { tags: ["default", "v1"], onBuildLogs: (entry) => log.push(entry.message) });
  });
  it("streams its log", () => assert(log.some((line) => line.includes("root /srv/site it's")), log.join("\n")));
  it("runs each kind of step", async () => {
    const lines = await outputIn("built", `id -un; pwd; cat step /tmp/started copied/link copied/deep/* texts/*; readlink copied/link opt
      stat -c '%U %a' /opt/bin/renamed; pgrep -cx sleep`);
    assert.deepEqual(lines.split("\n"), ["worker", "/srv/site", "root /srv/site it's", "it's", "app/.hidden", "app/deep/é file", "one.txt",
      "two.txt", ".hidden", "/opt", "root 750", "1"]);
  });
  it("is found by its name", async () => {
    assert.deepEqual([await Template.exists("built"), await Template.exists("other")], [true, false]);
  });
  it("is the base of another, which takes over a tag", async () => {
    await build(recipe().fromTemplate("built").runCmd("echo second >/var/tmp/version"), "built:v2");
    const version = (name) => outputIn(name, "cat /var/tmp/version texts/one.txt | head -n 1");
    assert.deepEqual([await version("built:v1"), await version("built:v2")], ["one.txt", "second"]);
    await Template.assignTags("built:v2", "default");
    assert.equal(await version("built"), "second");
    await Template.removeTags("built", "v1");
    assert.deepEqual((await Template.getTags("built")).map(({ tag }) => tag).sort(), ["default", "v2"]);
    await assert.rejects(Sandbox.create("built:v1"), /built:v1/);
  });
  it("that fails names its step, and leaves the earlier one", async () => {
    await assert.rejects(build(recipe().fromImage("base").runCmd("echo before").runCmd("exit 3"), "built"), (error) => {
      assert(error instanceof e2b.BuildError, error);
      assert.match(error.message, /exit status 3/);
      return true;
    });
    assert.equal(await outputIn("built", "cat /var/tmp/version"), "second");
  });
  it("fails with its start command", async () => {
    await assert.rejects(build(recipe().fromImage("base").setStartCmd("exit 4", "false"), "broken"), /exit status 4/);
    assert.equal(await Template.exists("broken"), false);
  });
  it("is refused with the cause", async () => {
    await assert.rejects(build(recipe().fromImage("127.0.0.1:1/nothing"), "broken"), /127\.0\.0\.1:1/);
    await assert.rejects(build(recipe().fromTemplate("nothing"), "broken"), /nothing/);
    await assert.rejects(build(recipe().fromImage("base"), "Not a name"), /name/);
    await assert.rejects(build(recipe().fromImage("base"), "broken", { memoryMB: 64 }), /128/);
    await assert.rejects(build(recipe().fromAWSRegistry("base", { accessKeyId: "a", secretAccessKey: "b", region: "c" }), "broken"), /aws/);
    assert.equal((await fetch(`${process.env.E2B_API_URL}/template-files/guess`, { method: "PUT", body: "x" })).status, 404);
  });
});
