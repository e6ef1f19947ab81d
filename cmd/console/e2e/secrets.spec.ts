// A key that is pasted in place of a secret's name becomes a secret, and appears nowhere else.
import { randomBytes } from "node:crypto";
import { expect, logIn, test, type Broker } from "./fixtures";
import { button, dialog, fill, press, submit, tokenWith } from "./ops";
import { createTopic } from "./records";

const key = `whsec_${randomBytes(24).toString("base64")}`;
const withOutbound = { auth: true, args: ["--allow-outbound", "127.0.0.1"] };

async function secretNames(broker: Broker): Promise<string[]> {
  return (await broker.api<{ secrets: { name: string }[] }>("GET", "/v1/secrets")).secrets.map(({ name }) => name);
}

test("a first source is created with its secret, which a refusal does not leave behind", async ({ page, broker }) => {
  await createTopic(broker, "events");
  await page.goto(broker.ui("/connectors"));
  await button(page, "Create source").click();
  await dialog(page).getByLabel("Scheme").selectOption("token");
  await fill(page, { Name: "shop", Topic: "missing", Secret: "a-long-shared-token" });
  await expect(dialog(page)).toContainText("the value of 1 new secret");
  await press(page, "Create");
  await expect(dialog(page)).toContainText("UNKNOWN_TOPIC_OR_PARTITION");
  expect(await secretNames(broker)).toEqual([]);

  await fill(page, { Topic: "events" });
  await submit(page, "Create");
  expect(await secretNames(broker)).toEqual(["source-shop-secrets"]);
  const url = await page.getByRole("group", { name: "URL", exact: true }).innerText();
  expect((await fetch(`${url}?token=a-long-shared-token`, { method: "POST", body: "{}" })).status).toBe(200);
});

test("a restricted user pastes a signing key, and is refused until it may store secrets", async ({
  page,
  startBroker,
}) => {
  const broker = await startBroker(withOutbound);
  await createTopic(broker, "events"); // it is empty, so the sink sends nothing
  const token = await tokenWith(broker, "User:ann", [
    { operation: "read", resource_type: "topic", name: "events" },
    { operation: "all", resource_type: "sink", name: "out" },
  ]);
  await logIn(page, broker, "/connectors", token);
  await button(page, "Create sink").click();
  await fill(page, { Name: "out", "Topic or view": "events", URL: broker.url, "Signing secrets": key });
  await press(page, "Create");
  await expect(dialog(page)).toContainText(/User:ann lacks the permission alter on secret.*sink-out-signing_secrets/);

  const grant = {
    principal: "User:ann",
    operation: "all",
    resource_type: "secret",
    name: "sink-out-",
    pattern: "prefixed",
  };
  await broker.api("POST", "/v1/acls", { acls: [grant] });
  await submit(page, "Create");
  const http = { signing_secrets: ["sink-out-signing_secrets"] };
  expect(await broker.api("GET", "/v1/sinks/out")).toMatchObject({ spec: { http } });
});

test("the broker quotes no key that a request gives as the name of a secret", async ({ startBroker }) => {
  const broker = await startBroker(withOutbound);
  await createTopic(broker, "events");
  await broker.cli(["module", "push", "--builtin", "redact"]);
  const restricted = await tokenWith(broker, "User:ann", [
    ...["topic", "sink", "view", "module"].map((resource_type) => ({ operation: "all", resource_type, name: "*" })),
  ]);
  const sink = { topic: "events", http: { url: broker.url, signing_secrets: [key] } };
  const view = { topic: "events", stages: [{ module: "redact", config: { hash: ["a"], key: { $secret: key } } }] };
  for (const [token, path, spec, cause] of [
    [broker.token, "sinks/out", sink, "http.signing_secrets names a secret that does not exist"],
    [broker.token, "views/v", view, "names a secret that does not exist"],
    [restricted, "sinks/out", sink, "lacks the permission read on secret"],
    [restricted, "views/v", view, "lacks the permission read on secret"],
  ] as const) {
    const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
    const response = await fetch(`${broker.url}/v1/${path}`, { method: "PUT", headers, body: JSON.stringify(spec) });
    const text = await response.text();
    expect(text).toContain(cause);
    expect(text).not.toContain(key);
  }
  await expect.poll(() => broker.log.match(/access denied/g)?.length).toBe(2);
  expect(broker.log).not.toContain(key);
});
