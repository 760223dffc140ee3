// Signs in as the dashboard does. npm's oidc-provider is the real peer, and a mock sends what no real provider would.
const assert = require("node:assert/strict");
const { execFile } = require("node:child_process");
const crypto = require("node:crypto");
const http = require("node:http");
const { after, before, describe, it } = require("node:test");

const dashboard = process.env.DASHBOARD;
const secret = "s3cret: with/odd+characters%";

function orlop(args, input = "") {
  return new Promise((resolve) => {
    const child = execFile(process.env.ORLOP, args.split(" "), (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, out: stdout.trim(), all: stdout + stderr }),
    );
    child.stdin.on("error", () => {}); // it may exit without reading
    child.stdin.end(input);
  });
}
async function succeeds(args, input) {
  const result = await orlop(args, input);
  assert.equal(result.code, 0, `${args}: ${result.all}`);
  return result.out;
}
async function api(name, body, token) {
  const headers = { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) };
  const response = await fetch(`${dashboard}/api/v1/${name}`, { method: "POST", headers, body: JSON.stringify(body) });
  return { status: response.status, ...(await response.json()) };
}
async function listen(handler) {
  const server = http.createServer(handler);
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  server.url = `http://127.0.0.1:${server.address().port}`;
  return server;
}
function stop(server) {
  server.close();
  server.closeAllConnections();
}
async function eventually(condition) {
  for (const deadline = Date.now() + 120000; !(await condition()); await new Promise((resolve) => setTimeout(resolve, 200)))
    assert.ok(Date.now() < deadline, `never true: ${condition}`);
}
const setProvider = (issuer, more = "") => succeeds(`sso set ${issuer} --client-id orlop --client-secret-file -${more}`, `\ufeff${secret}\r\n`);
async function createContext(name, session) {
  const invitation = await api("context-invite", {}, session);
  assert.equal(invitation.status, 200, JSON.stringify(invitation));
  await succeeds(`context create ${name} --replace --host ${invitation.hosts[0]} --token -`, invitation.token);
}

describe("with oidc-provider", () => {
  let server;
  before(async () => {
    const { default: Provider } = await import(require.resolve("oidc-provider"));
    server = await listen();
    const provider = new Provider(server.url, {
      clients: [{ client_id: "orlop", client_secret: secret, redirect_uris: [`${dashboard}/`] }],
      claims: { profile: ["preferred_username"], groups: ["groups"] },
      pkce: { required: () => true },
      findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, preferred_username: sub, groups: ["all", `${sub}s`] }) }),
    });
    server.on("request", provider.callback());
    await setProvider(`${server.url}/`); // the provider itself has no final slash
    await succeeds("sso allow groups=developers --role developer --app shop");
    await succeeds("sso allow groups=all --role viewer");
  });
  after(() => stop(server));

  // Follows the redirects, and submits the provider's forms for login and consent.
  async function authorize(login) {
    const start = await api("sign-in-start", {});
    const cookies = new Map();
    let url = start.url;
    let form;
    while (!url.startsWith(dashboard)) {
      const headers = { Cookie: [...cookies.values()].join("; ") };
      const response = await fetch(url, { redirect: "manual", headers, ...(form && { method: "POST", body: form }) });
      for (const cookie of response.headers.getSetCookie()) cookies.set(cookie.split("=")[0], cookie.split(";")[0]);
      const page = await response.text();
      assert.ok(response.status < 400, page);
      form = response.status === 200 && new URLSearchParams({ prompt: page.match(/name="prompt" value="(\w+)"/)[1], login, password: "x" });
      if (!form) url = new URL(response.headers.get("Location"), url).href;
    }
    const query = new URL(url).searchParams;
    return { ticket: start.ticket, code: query.get("code"), state: query.get("state") };
  }

  it("maps groups to the highest role, once for each code", async () => {
    const request = await authorize("developer");
    const { token } = await api("sign-in", request);
    const who = await api("whoami", {}, token);
    assert.deepEqual([who.role, who.apps], ["developer", ["shop"]]);
    assert.match(who.user, /^developer@[0-9a-f]{10}$/);
    assert.equal((await api("sign-in", request)).status, 401);

    await createContext("developer", token);
    await succeeds("--context developer -p shop env set A=1");
    assert.equal((await orlop("--context developer -p other env set A=1")).code, 7);
  });
  it("gives a viewer a context that can only read", async () => {
    const { token } = await api("sign-in", await authorize("guest"));
    await createContext("guest", token);
    await succeeds("--context guest node ls");
    assert.equal((await orlop("--context guest -p shop env set A=1")).code, 7);
    assert.equal((await api("token-make", { role: "admin", ttl_ms: 60000 }, token)).status, 403);
  });
  it("refuses a code that another tab has started", async () => {
    const stolen = await authorize("developer");
    const own = await api("sign-in-start", {});
    assert.equal((await api("sign-in", { ...stolen, ticket: own.ticket })).status, 401);
    const state = new URL(own.url).searchParams.get("state");
    assert.match((await api("sign-in", { code: stolen.code, ticket: own.ticket, state })).error.message, /invalid_grant/);
  });
});

describe("with a mock", () => {
  const newKey = (kid, type = "rsa") => ({ kid, ...crypto.generateKeyPairSync(type, { modulusLength: 2048, namedCurve: "P-256" }) });
  const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
  let server, issuer, idToken;
  let published = newKey("first");
  let configuration = {};

  before(async () => {
    server = await listen((request, response) => {
      const documents = {
        "/realm/.well-known/openid-configuration": {
          issuer,
          authorization_endpoint: `${server.url}/auth`,
          token_endpoint: `${server.url}/token`,
          jwks_uri: `${server.url}/keys`,
          ...configuration,
        },
        "/keys": { keys: [{ kty: "oct", k: "AAAA" }, { ...published.publicKey.export({ format: "jwk" }), kid: published.kid }] },
        "/token": { id_token: idToken, access_token: "x" },
        "/userinfo": { sub: "another", groups: ["ops"] },
      };
      response.end(JSON.stringify(documents[request.url]) ?? "<html>");
    });
    issuer = `${server.url}/realm/`;
    await setProvider(issuer.slice(0, -1));
    await succeeds("sso allow groups=ops --role admin");
    await succeeds("sso allow email=ann@example.org --role admin");
    await succeeds("sso allow realm.roles=view --role viewer");
  });
  after(() => stop(server));

  function sign(claims, { key = published, alg = "RS256" }) {
    const text = `${encode({ alg, kid: key.kid })}.${encode(claims)}`;
    const publicPem = key.publicKey.export({ type: "spki", format: "pem" });
    const signers = { none: () => Buffer.alloc(0), HS256: () => crypto.createHmac("sha256", publicPem).update(text).digest() };
    const signature = signers[alg]?.() ?? crypto.sign("sha256", Buffer.from(text), { key: key.privateKey, dsaEncoding: "ieee-p1363" });
    return `${text}.${signature.toString("base64url")}`;
  }
  async function signIn(changes = {}, how = {}) {
    const start = await api("sign-in-start", {});
    const query = new URL(start.url).searchParams;
    const exp = Math.floor(Date.now() / 1000) + 600;
    idToken = how.replay ?? sign({ iss: issuer, aud: "orlop", sub: "1", exp, nonce: query.get("nonce"), groups: ["ops"], ...changes }, how);
    const request = { ticket: start.ticket, code: "c".repeat(2000), state: query.get("state") };
    return { request, ...(await api("sign-in", request)) };
  }
  async function isRefused(pattern, changes, how) {
    const response = await signIn(changes, how);
    assert.ok([401, 403].includes(response.status), JSON.stringify(response));
    assert.match(response.error.message, pattern);
  }
  const whoIs = async (changes) => api("whoami", {}, (await signIn(changes)).token);

  it("accepts an audience as a string or a list, and nested claims", async () => {
    for (const claims of [{}, { aud: ["orlop"] }, { aud: ["x", "orlop"], azp: "orlop" }]) assert.equal((await whoIs(claims)).role, "admin");
    assert.equal((await whoIs({ groups: [], realm: { roles: ["edit", "view"] } })).role, "viewer");
  });
  it("refuses expired, foreign and forged tokens", async () => {
    const now = Date.now() / 1000;
    await isRefused(/expired/, { exp: now - 3600 });
    await isRefused(/expired/, { exp: undefined });
    await isRefused(/not valid yet/, { nbf: now + 3600 });
    await isRefused(/another issuer/, { iss: issuer.slice(0, -1) });
    await isRefused(/another client/, { aud: "other" });
    await isRefused(/another client/, { aud: ["orlop", "other"], azp: "other" });
    await isRefused(/subject/, { sub: "" });
    await isRefused(/not signed by/, {}, { key: newKey(published.kid) });
    for (const alg of ["none", "HS256"]) await isRefused(/signed/, {}, { alg });
  });
  it("refuses a replayed token or request, even if the provider does not", async () => {
    const { request, status } = await signIn();
    assert.equal(status, 200);
    assert.match((await api("sign-in", request)).error.message, /already used/);
    await isRefused(/another sign-in/, {}, { replay: idToken });
  });
  it("follows a rotation of the keys", async () => {
    const old = published;
    published = newKey("second", "ec");
    assert.equal((await signIn({}, { alg: "ES256" })).status, 200);
    await isRefused(/not signed by/, {}, { key: old });
    published = old;
  });
  it("identifies people by their subject, and trusts only a verified address", async () => {
    const ann = { groups: [], email: "ann@example.org", email_verified: true };
    const [first, second] = [await whoIs(ann), await whoIs({ ...ann, sub: "2" })];
    assert.match(first.user, /^ann@/);
    assert.notEqual(first.user, second.user);
    await isRefused(/no rule gives/, { ...ann, email_verified: false });
    assert.match((await whoIs({ preferred_username: "Zoë <b>\n" })).user, /^Zob@/);

    configuration = { userinfo_endpoint: `${server.url}/userinfo` };
    await isRefused(/another user/, { groups: undefined });
    configuration = {};
  });
  it("ends all sign-ins when a rule is removed", async () => {
    const { token } = await signIn();
    await createContext("ops", token);
    await succeeds("sso allow groups=x --role viewer");
    await succeeds("--context ops token ls");
    await succeeds("sso rm groups=x");
    assert.equal((await api("whoami", {}, token)).status, 401);
    assert.equal((await orlop("--context ops token ls")).code, 7);
  });
  it("lets nothing outlast a sign-in", async () => {
    await setProvider(issuer, ` --max-age ${process.env.MAX_AGE}s`);
    const { token } = await signIn();
    const until = (await api("whoami", {}, token)).sign_in_until_unix_ms;
    await createContext("ops", token);
    const follower = orlop("--context ops events");
    const script = await succeeds("--context ops token create --api --role admin --ttl 90d --user other");
    const link = await succeeds("--context ops dashboard");
    const session = (await api("login", { link: link.split("=")[1] })).token;
    await succeeds("context create second --host 127.0.0.1 --token -", await succeeds("--context ops token create --role admin"));
    for (const derived of [script, session]) assert.equal((await api("whoami", {}, derived)).until_unix_ms, until);
    for (const role of ["node", "scheduler"]) assert.match((await orlop(`--context ops token create --role ${role}`)).all, /outlast/);

    assert.notEqual((await follower).code, 0);
    for (const ended of [token, script, session]) assert.equal((await api("whoami", {}, ended)).status, 401);
    for (const context of ["ops", "second"]) assert.match((await orlop(`--context ${context} node ls`)).all, /sign-in/);
    await eventually(async () => !/^(1|other)\b/m.test(await succeeds("user ls")));
  });
  it("names what is wrong with a provider, and keeps login links working", async () => {
    const complaint = async (url) => (await orlop(`sso set ${url} --client-id orlop`)).all;
    assert.match(await complaint("http://id.example.org"), /must be a URL/);
    assert.match(await complaint(server.url), /not JSON/);
    configuration = { issuer: "https://other.example.org" };
    assert.match(await complaint(issuer), /calls itself/);
    configuration = { authorization_endpoint: "javascript:alert(1)" };
    assert.match(await complaint(issuer), /not an HTTPS URL/);

    stop(server);
    assert.match((await api("sign-in-start", {})).error.message, /cannot read the provider's configuration/);
    assert.equal((await api("sign-in-start", { probe: true })).issuer, issuer);
    const link = await succeeds("dashboard");
    assert.equal((await api("login", { link: link.split("=")[1] })).status, 200);
    await succeeds("sso disable");
    assert.equal((await api("sign-in-start", {})).issuer, "");
  });
});
