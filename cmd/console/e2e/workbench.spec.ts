import { fits, formOf } from "../src/workbench/forms";
import { checkAccessibility, expect, logIn, screenshot, test } from "./fixtures";
import { button } from "./ops";
import {
  addPlugin,
  configuration,
  confirm,
  deployed,
  record,
  replaceText,
  results,
  runInShell,
  seed,
  stage,
  writeScript,
} from "./workbench";

const priorityScript = `export function transform(record, out) {
  const order = record.json();
  if (order.total < 10)
    return out.reject(1, "below the minimum total");
  if (order.total > 300) order.priority = "high";
  out.keepValue(order);
}`;

test("an empty broker leads from sample data to an active transform", async ({ page, broker }) => {
  await page.setViewportSize({ width: 1400, height: 850 });
  await page.goto(broker.ui("/workbench"));
  await page.getByRole("link", { name: "Start with sample data" }).click();
  await button(page, "Create sample data").click();
  await expect(page.getByText("sample-orders has 60 records.")).toBeVisible();
  await checkAccessibility(page);
  await screenshot(page, "welcome");
  await button(page, "Open the workbench").click();
  await expect(button(page, "20 changed")).toBeVisible();
  await expect(record(page, "0:59").locator("ins")).toHaveText([/"email": "\[email\]"/, /"card": "\[card\]"/]);
  await button(page, "JavaScript").click();
  await writeScript(page, priorityScript);
  await expect(record(page, "0:41").locator("ins").last()).toHaveText(/"priority": "high"/);
  await expect(record(page, "0:42")).toContainText("rejected");
  await page.getByRole("heading", { name: "Workbench" }).click();
  await screenshot(page, "workbench");
  await button(page, "Activate").click();
  await confirm(page);
  await broker.cli(["produce", "sample-orders"], '{"email":"customer@example.com"}\n');
  await button(page, "Reload samples").click();
  await expect(record(page, "0:60")).toContainText('"email": "[email]"');
  await expect(record(page, "0:60")).toContainText("kept");
});

test("a Python script is previewed, deployed and opened again", async ({ page, broker }) => {
  await seed(broker, ['{"id":1}']);
  await page.goto(broker.ui("/workbench?topic=orders"));
  await button(page, "Python").click();
  await expect(record(page, "0:0").locator("ins").last()).toHaveText(/"processed": true/);
  await replaceText(page, "Python source", "# line 1\nlet 1");
  await expect(stage(page, 0).getByRole("alert")).toContainText(/^SyntaxError.*orders-script.py:2/);
  await expect(page.locator(".cm-lintRange-error").first()).toBeVisible();
  const script = "def transform(record, out): out.keep_value([record.json()])";
  await replaceText(page, "Python source", script);
  await expect(stage(page, 0).getByRole("alert")).toBeHidden();
  await button(page, "Activate").click();
  expect(await confirm(page)).toContain("cat > orders-script.py");
  await button(page, "Discard draft").click();
  await button(page, "Edit source").click();
  await expect(page.getByRole("textbox", { name: "Python source" })).toHaveText(script);
});

test("a chain is previewed as it is edited, and drafts store nothing", async ({ page, broker }) => {
  const markup = "<img src=x onerror=alert(1)>";
  await seed(broker, [
    '{"id":9007199254740993,"card":"1"}',
    `{"id":2,"note":"${markup}"}`,
    "\ufeffnot JSON",
    '{"id":4}',
    "x".repeat(100_000),
  ]);
  await broker.api("POST", "/v1/topics/orders/records", { records: [{ value_b64: "/wA=" }] });
  await page.goto(broker.ui("/workbench"));
  await page.getByRole("link", { name: "orders" }).click();
  await expect(button(page, "5 kept")).toBeVisible();
  await expect(page.getByText("Records over 64 KiB are not previewed: 1 skipped.")).toBeVisible();
  await expect(record(page, "0:5")).toContainText("ff 00");
  await expect(record(page, "0:2")).toContainText("\\ufeffnot JSON");

  await addPlugin(page, "redact");
  await stage(page, 0).getByLabel("Replacement").fill("hidden");
  await expect(record(page, "0:0").locator("ins")).toHaveText(/"card": "hidden"/);
  await expect(record(page, "0:0")).toContainText(/9007199254740993.*9007199254740993/);
  await expect(record(page, "0:0")).toContainText(/[\d,]+ fuel/);
  await expect(record(page, "0:2")).toContainText(/rejected.*Stage 0: .*\(code 1\)/);
  await stage(page, 0).getByRole("tab", { name: "JSON" }).click();
  await replaceText(page, "Configuration JSON", '{"mask":');
  await expect(stage(page, 0).getByRole("alert")).toContainText("not valid JSON");
  await expect(button(page, "Activate")).toBeDisabled();
  await replaceText(page, "Configuration JSON", '{"mask":["card"],"on_invalid":"drop"}');
  await expect(button(page, "2 dropped")).toBeVisible();

  await button(page, "JavaScript").click();
  await writeScript(page, "// line 1\nlet 1;");
  await expect(stage(page, 1).getByRole("alert")).toContainText(/^SyntaxError.*orders-script.js:2/);
  await expect(page.locator(".cm-lintRange-error").first()).toBeVisible();
  await expect(page.getByText("The results below are from an earlier draft.")).toBeVisible();
  await button(page, "Activate").click();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText("SyntaxError");
  await expect(page.getByRole("dialog").getByRole("button", { name: "Activate" })).toBeDisabled();
  await page.keyboard.press("Escape");
  await writeScript(
    page,
    `export function transform(record, out) {
      const { id, card, note } = record.json();
      if (id === 4) throw new Error("no fours");
      if (note) { console.log(note); return out.route("missing"); }
      out.keepValue({ id, seen: card });
    }`,
  );
  await expect(record(page, "0:0").locator("ins")).toHaveText(/"seen": "\[redacted\]"/);
  await expect(record(page, "0:1")).toContainText(/failed.*Topic missing does not exist/);
  await expect(record(page, "0:3")).toContainText(/failed.*Stage 1: .*no fours/);
  await expect(page.getByRole("group", { name: "Logs" })).toContainText(markup);
  await expect(page.locator("main img")).toHaveCount(0);
  await checkAccessibility(page);
  await screenshot(page, "workbench-errors");

  await page.reload();
  await button(page, "2 failed").click();
  await expect(page.getByRole("article")).toHaveCount(2);
  await stage(page, 1).getByRole("button", { name: "Move up" }).click();
  await expect(button(page, "4 failed")).toBeVisible();
  expect(await broker.api("GET", "/v1/modules")).toEqual({ modules: [] });
});

test("a slow response never replaces a newer draft's result", async ({ page, broker }) => {
  await seed(broker, []);
  await page.goto(broker.ui("/workbench?topic=orders"));
  await button(page, "Enter custom values").click();
  await page.getByLabel("Sample values").fill('{"card":"1"}');
  await addPlugin(page, "redact");
  await expect(results(page)).toContainText("[redacted]");

  // Each response waits until the test releases it.
  const held: (() => Promise<void>)[] = [];
  await page.route("**/dry-run", async (route) => {
    const response = await route.fetch();
    held.push(() => route.fulfill({ response }));
  });
  await page.getByLabel("Replacement").fill("older");
  await expect.poll(() => held.length).toBe(1);
  await page.getByLabel("Replacement").fill("newer");
  await held[0]?.();
  await expect.poll(() => held.length).toBe(2);
  await expect(results(page)).toHaveAttribute("aria-busy", "true");
  await expect(results(page)).toContainText("[redacted]");
  await held[1]?.();
  await expect(results(page)).toContainText("newer");
  await expect(results(page)).toHaveAttribute("aria-busy", "false");
});

test("each action has the same effect as the command that it shows", async ({ page, broker, startBroker }) => {
  const twin = await startBroker();
  await Promise.all([broker, twin].map((b) => seed(b, ['{"card":"1"}'])));
  async function act(name: string, fill?: () => Promise<unknown>) {
    const before = await configuration(broker);
    await button(page, name).click();
    await fill?.();
    await runInShell((await confirm(page)).replaceAll(broker.url, twin.url));
    const after = await configuration(broker);
    expect(after).not.toEqual(before);
    expect(await configuration(twin)).toEqual(after);
  }
  await page.goto(broker.ui("/workbench?topic=orders"));
  await addPlugin(page, "redact");
  await page.getByLabel("Replacement").fill(`it's "$HOME" \`id\` \\ <é>, !`);
  await act("Shadow");
  await broker.cli(["produce", "orders"], '{"card":"2"}\n');
  await expect(deployed(page)).toContainText(/Shadow.*redact@1.*1 compared, 1 different/);
  await act("Canary", () => page.getByLabel("Percent of keys").fill("25"));
  await expect(deployed(page)).toContainText("Canary 25%");
  await screenshot(page, "workbench-canary");
  await act("Promote");
  await expect(deployed(page)).toContainText(/Active\s*redact@1/);

  await button(page, "JavaScript").click();
  const script = "/*\nEOF\n*/\nexport const transform = (r, out) => out.keepValue(`${r.value} it's $HOME \\\\`);";
  await writeScript(page, script);
  await act("Activate", async () => {
    await page.getByLabel("Also process records").check();
    await checkAccessibility(page);
    await screenshot(page, "workbench-activate");
  });
  await button(page, "Discard draft").click();
  await button(page, "Edit source").click();
  await expect(page.locator(".cm-line")).toHaveText([...script.split("\n"), ""]);
  await act("Roll back");
  await expect(deployed(page)).not.toContainText("orders-script");
  await act("Delete pipeline", () => page.getByLabel("Type orders to confirm").fill("orders"));

  await button(page, "View").click();
  await act("Save as view", () => page.getByLabel("View name").fill("-public"));
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation"));
  await addPlugin(page, "redact");
  await button(page, "JavaScript").click();
  await writeScript(page, script);
  await act("Save as derivation");
  for (const topic of ["-public", "orders-derived"]) {
    await expect
      .poll(async () => JSON.stringify(await broker.api("GET", `/v1/topics/${topic}/records`)))
      .toContain("it's $HOME");
  }

  await Promise.all([broker, twin].map((b) => b.cli(["derive", "pause", "orders-derived"])));
  for (const target of ["as=view&name=-public", "as=derivation&name=orders-derived"]) {
    await page.goto(broker.ui(`/workbench?topic=orders&${target}`));
    await page.getByLabel("Replacement").fill("edited");
    await act("Save changes");
  }
  expect(await broker.api("GET", "/v1/derivations/orders-derived")).toMatchObject({
    paused: true,
    output: "orders-derived",
    stages: [{ config: { replacement: "edited" } }, { module: "orders-script" }],
  });
});

test("an edit keeps every other field, and does not overwrite a concurrent change", async ({ page, broker }) => {
  const fields = ["card", "a"].map((name) => ({ name, type: "string" }));
  const schema = JSON.stringify({ type: "record", name: "Order", fields });
  await broker.api("POST", "/subjects/orders-value/versions", { schema });
  await seed(broker, []);
  await seed(broker, [], "bad");
  await broker.cli(["produce", "orders", "--value-subject", "orders-value"], '{"card":"1","a":"2"}\n');
  await broker.cli(["module", "push", "--builtin", "redact"]);
  await broker.cli(["module", "push", "--builtin", "enrich"]);
  await broker.cli(["secret", "set", "hmac"], "0123456789abcdef0123");
  const options = "on_error=dead_letter,dead_letter_topic=bad,memory=32MiB,fuel=5000000,batch_fuel=9000000,decode=true";
  const set = [
    ...["pipeline", "set", "orders", "--all-writes=false", "--stage"],
    `redact,${options},capabilities=log+metrics,routes=none,config={"mask":["card"],"replacement":"old","hash":["a"],"key":{"$secret":"hmac"}}`,
    "--stage",
    'enrich,on_error=skip,routes=eu-*,config={"table":{"2":12345678901234567890,"1":1.0},"field":"f"}',
  ];
  await broker.cli(set);
  const original = await configuration(broker);
  const edited = (version: number) =>
    original.map((text) =>
      text.replace('"old"', '"new"').replace('"orders","version":1', `"orders","version":${version}`),
    );

  await page.goto(broker.ui("/workbench?topic=orders"));
  await page.getByLabel("Replacement").fill("new");
  await expect(record(page, "0:0").locator("ins")).toHaveText([/"card": "new"/, /"a": "\w{64}"/]); // an Avro value
  await stage(page, 0).getByRole("tab", { name: "Options" }).click();
  await expect(page.getByLabel("Dead-letter topic", { exact: true })).toHaveValue("bad");
  await checkAccessibility(page);
  await screenshot(page, "workbench-options");
  await button(page, "Shadow").click();
  await confirm(page);
  await button(page, "Promote").click();
  await confirm(page);
  expect(await configuration(broker)).toEqual(edited(3));

  await button(page, "Activate").click();
  await broker.cli(set);
  await page.getByRole("dialog").getByRole("button", { name: "Activate" }).click();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText("VERSION_CONFLICT");
  await button(page, "Cancel").click();
  await button(page, "Keep my draft").click();
  await button(page, "Activate").click();
  await confirm(page);
  expect(await configuration(broker)).toEqual(edited(5));

  const runShown = async () =>
    runInShell((await page.getByRole("group", { name: "Command line" }).textContent()) ?? "");
  await broker.cli(set);
  await expect(button(page, "Keep my draft")).toBeVisible();
  await expect(runShown()).rejects.toThrow();
  expect((await configuration(broker)).join()).toContain('"old"');
  await button(page, "Keep my draft").click();
  await runShown();
  expect(await configuration(broker)).toEqual(edited(7));
});

test("permissions apply to drafts, and a draft survives a broker restart", async ({ page, secureBroker: broker }) => {
  await seed(broker, ['{"card":"1"}']);
  await broker.api("POST", "/v1/acls", { acls: [{ principal: "User:analyst", role: "consumer", name: "*" }] });
  const { token } = await broker.api<{ token: string }>("POST", "/v1/tokens", { principal: "User:analyst" });
  await logIn(page, broker, "/workbench?topic=orders", token);
  await expect(page.getByText("Cannot read the write pipeline")).toBeVisible();
  await addPlugin(page, "redact");
  await expect(stage(page, 0).getByRole("alert")).toContainText(/User:analyst.*module/);
  await expect(button(page, "Activate")).toBeDisabled();

  await broker.kill();
  await page.getByLabel("Replacement").fill("hidden");
  await expect(stage(page, 0).getByRole("alert")).toContainText("The broker did not respond.");
  await broker.start();
  await broker.api("POST", "/v1/acls", { acls: [{ principal: "User:analyst", role: "developer", name: "*" }] });
  await button(page, "Reload samples").click();
  await expect(record(page, "0:0").locator("ins")).toHaveText(/"card": "hidden"/);
  await button(page, "Activate").click();
  await confirm(page);
  await expect(deployed(page)).toContainText("redact@1");
});

test("every built-in plugin has a form that accepts its example", async ({ page, broker }) => {
  const { plugins } = await broker.api<{ plugins: { name: string; example: object }[] }>("GET", "/v1/plugins");
  expect(plugins.length).toBeGreaterThan(0);
  for (const { name, example } of plugins) {
    const fields = formOf(name, example) ?? [];
    for (const [key, value] of Object.entries(example)) {
      expect(
        fields.some((field) => field.name === key && fits(field, JSON.stringify(value))),
        `${name}.${key}`,
      ).toBe(true);
    }
  }
  await seed(broker, ['{"user":{"mail":"a"},"total":5}']);
  await seed(broker, [], "large");
  await broker.cli(["module", "push", "--builtin", "route"]);
  await page.goto(broker.ui("/workbench?topic=orders"));
  await button(page, "Built-in").click();
  await expect(page.getByRole("dialog")).toContainText("aggregate");
  await screenshot(page, "workbench-plugins");
  await page.keyboard.press("Escape");
  await addPlugin(page, "rename");
  await page.getByLabel("New name 1").fill("address");
  await button(page, "Stored module").click();
  await button(page, /^route version 1/).click();
  await stage(page, 1).getByRole("button", { name: "Add row" }).click();
  await page.getByLabel("Condition 1").fill("value.total > 1");
  await page.getByLabel("Topic 1").fill("large");
  await expect(record(page, "0:0")).toContainText(/routed.*To topic large.*"address": "a"/);
  await screenshot(page, "workbench-forms");
});

test("a derivation is previewed with its output topic, and a new one pauses on errors", async ({ page, broker }) => {
  const schema = JSON.stringify({ type: "record", name: "Invoice", fields: [{ name: "card", type: "string" }] });
  await broker.api("POST", "/subjects/invoices-value/versions", { schema });
  await broker.api("POST", "/v1/topics", { name: "invoices", config: { "value.schema.subject": "invoices-value" } });
  await seed(broker, ['{"card":"1"}', "not JSON"]);
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation"));
  await addPlugin(page, "redact");
  await expect(button(page, "1 changed")).toBeVisible();
  await expect(button(page, "1 rejected")).toBeVisible();
  await stage(page, 0).getByRole("tab", { name: "Options" }).click();
  await expect(page.getByLabel("On error")).toHaveValue("pause");

  await addPlugin(page, "pii");
  await page.getByLabel("Write to topic").fill("invoices");
  await expect(record(page, "0:0")).toContainText(/failed.*Stage 1: .*requires a schema/);
  await expect(stage(page, 1)).toContainText('Topic "invoices" requires a schema');
  await button(page, "Save as derivation").click();
  await expect(page.getByRole("list", { name: "The preview has warnings" })).toContainText("stage 1 (pii)");
  await checkAccessibility(page);
  await screenshot(page, "workbench-warnings");
  expect(await confirm(page)).toContain("on_error=pause");
  // The broker's check has a deadline, and reports if it misses that.
  await expect(page.getByRole("list", { name: "Saved with warnings" })).toContainText(
    /stage 1 \(pii@1\): topic "invoices" requires a schema.*write to a topic that requires no schema|could not/,
  );
  await screenshot(page, "workbench-saved");
  expect(await broker.api("GET", "/v1/derivations/orders-derived")).toMatchObject({
    output: "invoices",
    stages: [{ on_error: "pause" }, { on_error: "pause" }],
  });

  await page.goto(broker.ui("/workbench?topic=orders&as=derivation&name=orders-derived"));
  await expect(button(page, "1 failed")).toBeVisible();
});

test("an edit of a derivation keeps its stage ids, policies and idle timeout", async ({ page, broker }) => {
  await seed(broker, ['{"card":"1"}']);
  await seed(broker, [], "out");
  await broker.cli(["module", "push", "--builtin", "unique"]);
  await broker.cli(["module", "push", "--builtin", "redact"]);
  await broker.cli([
    ...["derive", "create", "d", "--topic", "orders", "--output", "out", "--idle-timeout", "5m"],
    ...["--stage", 'unique,id=once,on_error=drop,config={"within":"1h"}'],
    ...["--stage", 'redact,on_error=drop,config={"mask":["card"]}'],
  ]);
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation&name=d"));
  await page.getByLabel("Replacement").fill("edited");
  await button(page, "Save changes").click();
  expect(await confirm(page)).toContain("id=once");
  expect(await broker.api("GET", "/v1/derivations/d")).toMatchObject({
    idle_timeout_ms: 300_000,
    stages: [
      { id: "once", on_error: "drop" },
      { on_error: "drop", config: { replacement: "edited" } },
    ],
  });
});

test("a duplicated stage gets its own id, and a stage that is added to a pausing derivation pauses", async ({
  page,
  broker,
}) => {
  await seed(broker, ['{"card":"1"}']);
  await seed(broker, [], "out");
  await broker.cli(["module", "push", "--builtin", "unique"]);
  const stages = [{ module: "unique", id: "once", on_error: "pause", config: { within: "1h" } }];
  await broker.api("PUT", "/v1/derivations/d", { topic: "orders", output: "out", stages });
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation&name=d"));
  await button(page, "Duplicate stage").click();
  await stage(page, 1).getByRole("button", { name: "Move up" }).click();
  await addPlugin(page, "redact");
  await button(page, "Save changes").click();
  await confirm(page);
  expect(await broker.api("GET", "/v1/derivations/d")).toMatchObject({
    stages: [{ id: "unique" }, { id: "once" }, { module: "redact", on_error: "pause" }],
  });

  // The draft has the id that the broker assigned.
  await stage(page, 0).getByRole("tab", { name: "Options" }).click();
  await expect(page.getByLabel("Stage id")).toHaveValue("unique");
  await page.getByLabel("Stage id").fill("first");
  await checkAccessibility(page);
  await screenshot(page, "workbench-derivation");
  await button(page, "Save changes").click();
  expect(await confirm(page)).toContain("id=first");
  expect(await broker.api("GET", "/v1/derivations/d")).toMatchObject({ stages: [{ id: "first" }, { id: "once" }, {}] });
});
