// The calls of @e2b/code-interpreter. With E2B_DEBUG, its server runs on this host, without pandas and matplotlib.
const assert = require("node:assert/strict");
const { after, before, describe, it } = require("node:test");
const { Sandbox, NotFoundError, TimeoutError } = require("@e2b/code-interpreter");

const onHost = Boolean(process.env.E2B_DEBUG);
// Emulated guests are slow.
const patient = { requestTimeoutMs: 1800_000, timeoutMs: 1800_000 };
let box;
const run = (code, options) => box.runCode(code, { ...patient, ...options });
const stdout = async (code, options) => (await run(code, options)).logs.stdout.join("");
const bash = { language: "bash" };

before(async () => {
  box = await Sandbox.create({ ...patient, timeoutMs: 3600_000, envs: { OF_SANDBOX: "é 'one'" } });
});
after(() => onHost || box.kill());

describe("Python", () => {
  it("keeps its state, and returns the value of the last line", async () => {
    const first = await run("x = 41");
    const second = await run("x + 1");
    assert.deepEqual([second.text, second.executionCount], ["42", first.executionCount + 1]);
    assert.equal((await run("'text'")).text, "text");
    assert.deepEqual((await run("{'a': [1, None]}")).results[0].json, { a: [1, null] });
    assert.deepEqual((await run("[float('nan'), object]")).results[0].formats(), []);
    assert.equal((await run("from IPython.display import HTML, display; display(HTML('<b>'))")).results[0].isMainResult, false);
  });
  it("streams its output before it ends", async () => {
    const code = "import os, sys, time\nprint('out', flush=True); print('err', file=sys.stderr)\nwhile not os.path.exists(os.environ['HOME'] + '/seen'): time.sleep(0.05)";
    const result = await run(code, { onStdout: () => run("touch ~/seen", bash) });
    assert.deepEqual([result.logs.stdout.join(""), result.logs.stderr.join("")], ["out\n", "err\n"]);
    assert.match(await stdout("!echo from a shell"), /^from a shell/);
    assert.equal((await stdout("print('é' * 1_000_000)")).length, 1_000_001);
  });
  it("reports errors", async () => {
    const { error } = await run("1 / 0");
    assert.deepEqual([error.name, error.value], ["ZeroDivisionError", "division by zero"]);
    assert.match(error.traceback, /1 ?\/ ?0/);
    assert.equal((await run("input()")).error.name, "StdinNotImplementedError");
  });
  it("has variables for one call", async () => {
    const code = "import os; os.environ.get('ONCE', 'unset')";
    assert.equal((await run(code, { envs: { ONCE: 'a"é' } })).text, 'a"é');
    assert.equal((await run(code)).text, "unset");
    await assert.rejects(run(code, { envs: { "A=B": "c" } }), /env_vars/);
  });
  it("is interrupted at the timeout, and keeps its state", async () => {
    await assert.rejects(run("import time; time.sleep(100000)", { timeoutMs: 3000 }), TimeoutError);
    assert.equal((await run("x")).text, "41");
  });
  it("says when it has lost its state", async () => {
    assert.equal((await run("import os; os._exit(1)")).error.name, "ContextLost");
    assert.equal((await run("x")).error.name, "NameError");
  });
});

describe("Bash", () => {
  it("keeps its state, and reports the exit status", async () => {
    await run("word=hello; cd /usr", bash);
    assert.equal(await stdout('echo "$word $PWD $ONCE"; cat', { ...bash, envs: { ONCE: "it's" } }), "hello /usr it's\n");
    const failed = await run('echo "[$ONCE]" >&2; (exit 3)', bash);
    assert.deepEqual([failed.logs.stderr.join(""), failed.error.value], ["[]\n", "3"]);
    assert.equal((await run("if 'unfinished", bash)).error.value, "2");
    assert.equal((await stdout("seq 100000", bash)).split("\n").length, 100001);
  });
  it("is interrupted at the timeout", async () => {
    await assert.rejects(run("sleep 1d; word=continued", { ...bash, timeoutMs: 3000 }), TimeoutError);
    assert.equal(await stdout("echo $word", bash), "hello\n");
    assert.match((await run("exit 7", bash)).error.value, /status 7/);
  });
});

describe("contexts", () => {
  it("are separate, and can be restarted and removed", async () => {
    await run("own = 1");
    const context = await box.createCodeContext({ cwd: "/usr", ...patient });
    assert.equal((await run("import os; (os.getcwd(), 'own' in globals())", { context })).text, "('/usr', False)");
    assert((await box.listCodeContexts()).some(({ id }) => id === context.id));
    await box.restartCodeContext(context);
    assert.equal((await run("os", { context })).error.name, "NameError");
    await box.removeCodeContext(context);
    await assert.rejects(run("1", { context }), NotFoundError);
  });
  it("are refused with the cause", async () => {
    await assert.rejects(run("1", { language: "javascript" }), /'javascript' is not supported/);
    await assert.rejects(box.createCodeContext({ cwd: "/nowhere" }), /nowhere/);
  });
});

if (!onHost)
  describe("in a sandbox", () => {
    it("has the sandbox's variables", async () => {
      assert.equal(await stdout("import os; print(os.environ['OF_SANDBOX'], os.environ['E2B_SANDBOX_ID'])"), `é 'one' ${box.sandboxId}\n`);
      assert.equal(await stdout('echo "$OF_SANDBOX"', bash), "é 'one'\n");
    });
    it("turns an uploaded CSV file into a data frame and a chart", async () => {
      await box.files.write("sales.csv", "month,units\nJan,3\nFeb,\nMar,5\n");
      const frame = await run("import pandas; sales = pandas.read_csv('sales.csv'); sales");
      assert.deepEqual(frame.results[0].data, { month: ["Jan", "Feb", "Mar"], units: [3, null, 5] });
      const chart = await run("import matplotlib.pyplot as plt; plt.bar(sales.month, sales.units); plt.show()");
      assert.equal(Buffer.from(chart.results[0].png, "base64").toString("latin1", 1, 4), "PNG");
    });
  });
