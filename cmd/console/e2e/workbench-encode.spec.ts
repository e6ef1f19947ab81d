import { checkAccessibility, expect, screenshot, test, type Broker } from "./fixtures";
import { button } from "./ops";
import { createTopic } from "./records";
import { addPlugin, confirm, record, runInShell, seed } from "./workbench";

async function register(broker: Broker, subject: string, ...optional: string[]): Promise<number> {
  const fields = [{ name: "id", type: "long" }, ...optional.map((name) => ({ name, type: "string", default: "none" }))];
  const schema = JSON.stringify({ type: "record", name: "Order", fields });
  return (await broker.api<{ id: number }>("POST", `/subjects/${subject}/versions`, { schema })).id;
}

test("a stage encodes its output, and keeps its schema until the user changes it", async ({ page, broker }) => {
  const first = await register(broker, "typed-value", "note");
  await seed(broker, ['{"id":9007199254740993}', '{"id":"text"}']);
  await page.goto(broker.ui("/workbench?topic=orders&as=view"));
  await addPlugin(page, "redact");
  await page.getByRole("tab", { name: "Options" }).click();
  await page.getByLabel("Encode output").selectOption("A subject's schema");
  await page.getByLabel("Subject", { exact: true }).fill("typed-value");
  await expect(record(page, "0:0")).toContainText(/9007199254740993.*"note": "none"/);
  await expect(record(page, "0:1")).toContainText(/failed.*field id/);
  await button(page, "Save as view").click();
  await confirm(page);
  const stored = async (stage: object) =>
    expect(await broker.api("GET", "/v1/views/orders-view")).toMatchObject({ stages: [stage] });
  await stored({ encode: "subject:typed-value", schema_id: first });

  const second = await register(broker, "typed-value", "note", "added");
  await page.goto(broker.ui("/workbench?topic=orders&as=view&name=orders-view"));
  await page.getByLabel("Replacement").fill("edited");
  await button(page, "Save changes").click();
  const command = await confirm(page);
  await runInShell(command.replace("--if-version 1", "--if-version 2").replace("edited", "shell"));
  await stored({ encode: "subject:typed-value", schema_id: first, config: { replacement: "shell" } });

  await button(page, "Discard draft").click();
  await expect(page.getByLabel("Replacement")).toHaveValue("shell");
  await page.getByRole("tab", { name: "Options" }).click();
  await expect(page.getByText(`The stage encodes with schema ${first}.`)).toBeVisible();
  await checkAccessibility(page);
  await screenshot(page, "workbench-encode");
  await button(page, "Use the latest schema").click();
  await expect(record(page, "0:0")).toContainText('"added": "none"');
  await button(page, "Save changes").click();
  await confirm(page);
  await stored({ encode: "subject:typed-value", schema_id: second });

  // The draft outlasts the save, and keeps the schema that it was saved with.
  await register(broker, "typed-value", "note", "added", "later");
  await page.getByLabel("Replacement").fill("again");
  await button(page, "Save changes").click();
  await confirm(page);
  await stored({ schema_id: second, config: { replacement: "again" } });
});

test("a derivation that is made from a pipeline encodes for its own destination", async ({ page, broker }) => {
  await register(broker, "orders-value");
  const copies = await register(broker, "copies-value", "note");
  for (const topic of ["orders", "copies"])
    await createTopic(broker, topic, 1, { "value.schema.subject": `${topic}-value` });
  await broker.cli(["pipeline", "set", "orders", "--stage", "pass,encode=destination"]);
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation&output=copies"));
  await button(page, "Save as derivation").click();
  await confirm(page);
  expect(await broker.api("GET", "/v1/derivations/orders-derived")).toMatchObject({
    stages: [{ encode: "destination", schema_id: copies }],
  });
});
