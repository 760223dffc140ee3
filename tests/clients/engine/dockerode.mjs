// Evaluates each input line with dockerode, and prints the result as one line of JSON. Global variables persist.
import { createRequire } from "node:module";
import readline from "node:readline";
import { PassThrough } from "node:stream";
import { buffer } from "node:stream/consumers";
import vm from "node:vm";

console.log = console.error; // dockerode prints deprecation notes
const reply = (result) => process.stdout.write(`${JSON.stringify(result)}\n`);
const Docker = createRequire(import.meta.url)("dockerode"); // import ignores NODE_PATH
const docker = new Docker();
const classes = ["Config", "Container", "Exec", "Image", "Network", "Node", "Plugin", "Secret", "Service", "Task", "Volume"];
const methodsOf = (name, object) => Object.keys(Object.getPrototypeOf(object)).map((m) => `${name.toLowerCase()}.${m}`);

Object.assign(globalThis, {
  docker,
  PassThrough,
  bytes: async (stream) => JSON.stringify((await buffer(await stream)).toString("latin1")),
  drain: async (stream) => (await buffer(await stream)).length > 0,
  methods: () => [...methodsOf("Docker", docker), ...classes.flatMap((c) => methodsOf(c, docker[`get${c}`]("x")))].join(" "),
});

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    try {
      const value = await vm.runInThisContext(`(async () => (${line}))()`);
      reply({ value: Buffer.isBuffer(value) ? value.toString() : (value ?? null) });
    } catch (e) {
      reply({ status: e.statusCode ?? e.name, message: e.json?.message ?? e.message });
    }
  }
}
main();
