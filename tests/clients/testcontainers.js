// What people's tests do with Testcontainers. DOCKER_HOST says where; the current folder may be written.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { GenericContainer, DockerComposeEnvironment, Network, Wait, getContainerRuntimeClient } = require("testcontainers");

assert(process.env.ORLOP_TEST_ID, "runs only in a test's network namespace: start docker_clients.sh");

const idle = () => new GenericContainer("busybox").withCommand(["sleep", "inf"]);
const serving = (text) =>
  new GenericContainer("busybox")
    .withCopyContentToContainer([{ content: text, target: "/www/index.html" }])
    .withCommand(["sh", "-c", "echo listening; exec httpd -f -h /www"])
    .withExposedPorts(80);
const page = async (c) => (await fetch(`http://${c.getHost()}:${c.getMappedPort(80)}/`)).text();
const engine = async () => (await getContainerRuntimeClient()).container.dockerode;

const cases = {
  async "a port, and files that are copied before the start"() {
    const web = await serving("hello").start();
    assert.equal(await page(web), "hello");
    await web.restart({ timeout: 0 });
    assert.equal(await page(web), "hello");
    await web.stop();
    await assert.rejects((await engine()).getContainer(web.getId()).inspect(), { statusCode: 404 });
  },

  async "ways to wait"() {
    const check = { test: ["CMD-SHELL", "test -e /www/index.html"], interval: 200, timeout: 30000, retries: 100 };
    const all = [Wait.forLogMessage("listening"), Wait.forHttp("/", 80), Wait.forHealthCheck(), Wait.forSuccessfulCommand("ls /www")];
    await (await serving("up").withHealthCheck(check).withWaitStrategy(Wait.forAll(all)).start()).stop();
    await (await new GenericContainer("busybox").withCommand(["true"]).withWaitStrategy(Wait.forOneShotStartup()).start()).stop();
  },

  async "commands, files and logs"() {
    fs.mkdirSync("folder");
    fs.writeFileSync("folder/file", "from outside");
    const c = await idle()
      .withCommand(["sh", "-c", "echo $SAYS; exec sleep inf"])
      .withEnvironment({ SAYS: "a line" })
      .withTmpFs({ "/fast": "rw,noexec,nosuid,size=65536k" })
      .withBindMounts([{ source: `${process.cwd()}/folder`, target: "/bound", mode: "ro" }])
      .withResourcesQuota({ memory: 0.125, cpu: 1 })
      .start();
    const said = await c.exec(["sh", "-c", "pwd; id -u; echo $A >&2; exit 3"], { workingDir: "/tmp", user: "7", env: { A: "a" } });
    assert.deepEqual([said.stdout, said.stderr, said.exitCode], ["/tmp\n7\n", "a\n", 3]);
    await c.copyDirectoriesToContainer([{ source: "folder", target: "/copied" }]);
    assert.equal((await c.exec(["cat", "/copied/file", "/bound/file"])).output, "from outsidefrom outside");
    assert.match((await (await c.copyArchiveFromContainer("/copied/file")).toArray()).join(""), /from outside/);
    for await (const line of await c.logs()) {
      assert.equal(line, "a line\n");
      break;
    }
    const image = await c.commit({ repo: "committed", tag: "1", deleteOnExit: false });
    await c.stop();
    const again = await new GenericContainer(image).start();
    assert.equal((await again.exec(["cat", "/copied/file"])).output, "from outside");
    await again.stop();
  },

  async "networks and aliases"() {
    const network = await new Network().start();
    const web = await serving("by name").withNetwork(network).withNetworkAliases("shop").start();
    const client = await idle().withNetwork(network).start();
    for (const host of ["shop", web.getIpAddress(network.getName())])
      assert.equal((await client.exec(["wget", "-qO-", `http://${host}/`])).output, "by name");
    assert.equal(web.getNetworkId(network.getName()), network.getId());
    await Promise.all([web.stop(), client.stop()]);
    await network.stop();
  },

  async "an image of a Dockerfile"() {
    fs.mkdirSync("context");
    fs.writeFileSync("context/Dockerfile", 'FROM busybox\nARG SAYS\nRUN echo -n $SAYS >index.html\nCMD ["httpd", "-f"]\n');
    const built = await GenericContainer.fromDockerfile("context").withBuildArgs({ SAYS: "built" }).build();
    const web = await built.withExposedPorts(80).start();
    assert.equal(await page(web), "built");
    await web.stop();
  },

  async "a Compose file"() {
    const web = { image: "busybox", init: true, command: ["sh", "-c", "echo -n $SAYS >index.html; httpd -f"], ports: ["80"] };
    fs.writeFileSync("compose.yaml", JSON.stringify({ services: { web } }));
    const all = await new DockerComposeEnvironment(".", "compose.yaml").withEnvironment({ SAYS: "composed" }).up();
    assert.equal(await page(all.getContainer("web-1")), "composed");
    await all.down();
  },

  async "reuse"() {
    const first = await idle().withReuse().start();
    assert.equal((await idle().withReuse().start()).getId(), first.getId());
    await first.stop({ remove: false });
    const last = await idle().withReuse().start();
    assert.equal(last.getId(), first.getId());
    await last.stop();
  },

  // Ryuk is an image of a registry. These are its calls, when the tests' process has gone.
  async "what is left is found by its label"() {
    const docker = await engine();
    const labels = { "org.testcontainers.session-id": "left" };
    const filters = { label: ["org.testcontainers.session-id=left"] };
    await docker.createNetwork({ Name: "left", Labels: labels });
    await docker.createVolume({ Name: "left", Labels: labels });
    await idle().withLabels(labels).withNetworkMode("left").withBindMounts([{ source: "left", target: "/left" }]).start();
    for (const c of await docker.listContainers({ all: true })) await docker.getContainer(c.Id).remove({ v: true, force: true });
    assert.deepEqual((await docker.pruneNetworks({ filters })).NetworksDeleted, ["left"]);
    assert.deepEqual((await docker.pruneVolumes({ filters: { ...filters, all: ["true"] } })).VolumesDeleted, ["left"]);
    await docker.pruneImages({ filters: { ...filters, dangling: ["false"] } });
  },
};

// As a test runner does: Testcontainers lets no stream of logs keep Node.js from ending, with 0.
setInterval(() => {}, 60000);

(async () => {
  for (const [name, run] of Object.entries(cases)) {
    try {
      await run();
    } catch (e) {
      console.log(`FAILED: ${name}:`, e);
      process.exitCode = 1;
    }
  }
  process.exit();
})();
