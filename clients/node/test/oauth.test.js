/** Tokens and their settings, with the answers that Keycloak in the proof does not give. */
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { text } = require("node:stream/consumers");
const { test } = require("node:test");

const ANSWERS = require("../../../tests/unit/security/token_answers.json");
const { accountOf } = require("../dist/login/oauthSettings");
const { Registry } = require("../dist/registry");
const { connection } = require("../dist/settings");
const { Tokens } = require("../dist/login/tokens");

/** Takes secrets only in the form. It is also a registry that takes only the token `accepted`. */
async function startProvider(context) {
  const provider = { answer: undefined, forms: [], now: Date.now(), accepted: "t1" };
  context.mock.method(Date, "now", () => provider.now);
  const answer = (request, form) => {
    if (request.method === "GET") return [request.headers.authorization === `Bearer ${provider.accepted}` ? 200 : 401, { schema: "s" }];
    if (provider.answer || !form.has("client_secret")) return provider.answer ?? [401, {}];
    return [200, { access_token: `t${provider.forms.push(form)}`, expires_in: "100" }];
  };
  const server = createServer(async (request, response) => {
    const [status, body] = answer(request, new URLSearchParams(await text(request)));
    response.writeHead(status).end(JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  provider.url = `http://127.0.0.1:${server.address().port}`;
  provider.tokens = new Tokens({ url: provider.url, clientId: "app", secret: "s3cret", scope: "", audience: "kafka", trust: "" });
  return provider;
}

for (const [status, body, kind, message] of ANSWERS) {
  test(`fetching a token, with the answer ${status}, says: ${message}`, async (context) => {
    const provider = await startProvider(context);
    provider.answer = [status, body];

    const error = await provider.tokens.get().catch((failure) => failure);

    assert.ok(error.message.includes(message), error.message);
    assert.equal(error.name, kind === "refused" ? "SettingsError" : "Unavailable");
  });
}

test("getting a token renews it at half time, and keeps it through an outage", async (context) => {
  const provider = await startProvider(context);
  const texts = [];
  for (const [seconds, answer] of [[0], [49], [2], [60, [404, ""]]]) {
    provider.now += seconds * 1000;
    provider.answer = answer;
    texts.push((await provider.tokens.get()).text);
  }

  assert.deepEqual(texts, ["t1", "t1", "t2", "t2"]);
  assert.equal(provider.forms[0].get("audience"), "kafka");
  provider.now += 40_000;
  await assert.rejects(provider.tokens.get(), { name: "Unavailable" });
});

test("asking a registry replaces a withdrawn token, and waits in an outage", async (context) => {
  const provider = await startProvider(context);
  const login = { "bearer.auth.issuer.endpoint.url": provider.url, "bearer.auth.client.id": "app", "bearer.auth.client.secret": "s3cret" };
  const registry = new Registry(connection({}, { url: provider.url, ...login }).registry);

  assert.ok(await registry.byId(1));
  provider.accepted = "t2";
  await assert.rejects(registry.byId(1), { status: 401, message: /refuses the token of app/ });
  provider.now += 11_000;
  assert.ok(await registry.byId(1));
  provider.now += 100_000;
  provider.answer = [503, ""];
  await assert.rejects(registry.byId(1), { status: undefined, message: /identity provider/ });
});

test("asking a registry with a fixed token sends it", async (context) => {
  const { url } = await startProvider(context);

  assert.ok(await new Registry(connection({}, { url, "bearer.auth.token": "t1" }).registry).byId(1));
});

test("reading half a login names all faults", () => {
  const kafka = { "sasl.oauthbearer.client.id": "app", "sasl.oauthbearer.extensions": "lkc-1" };

  assert.throws(() => accountOf(kafka), /mechanism.*extensions.*url.*secret/);
});
