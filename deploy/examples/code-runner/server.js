// Runs the body of each request as Python in a new sandbox, and responds with its output.
const { readFileSync } = require("node:fs");
const { createServer } = require("node:http");
const { CommandExitError, Sandbox, TimeoutError } = require("e2b");

const CODE_BYTES = 100_000;
const OUTPUT_CHARACTERS = 100_000;
const apiKey = readFileSync(process.env.API_KEY_FILE ?? "/run/secrets/api_key", "utf8").trim();

async function run(code) {
  // The timeout removes the sandbox even if this program crashes.
  const sandbox = await Sandbox.create("base", { apiKey, timeoutMs: 120_000, allowInternetAccess: false });
  let output = "";
  const collect = (text) => {
    output += text;
    if (output.length > OUTPUT_CHARACTERS) throw new RangeError("too much output");
  };
  try {
    await sandbox.files.write("main.py", code);
    await sandbox.commands.run("python3 main.py", { timeoutMs: 60_000, onStdout: collect, onStderr: collect });
    return [200, output];
  } catch (error) {
    if (error instanceof CommandExitError) return [422, output];
    if (error instanceof TimeoutError || output.length > OUTPUT_CHARACTERS) return [422, "limit exceeded\n"];
    throw error;
  } finally {
    await sandbox.kill();
  }
}

createServer(async (request, response) => {
  let result = [413, `send at most ${CODE_BYTES} bytes, with a Content-Length\n`];
  try {
    if (request.headers["content-length"] <= CODE_BYTES) result = await run(Buffer.concat(await request.toArray()).toString());
  } catch (error) {
    console.error(error);
    result = [503, "no sandbox is available\n"];
  }
  response.writeHead(result[0], { "Content-Type": "text/plain; charset=utf-8" }).end(result[1]);
}).listen(8000, "127.0.0.1");
