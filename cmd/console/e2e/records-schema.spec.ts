import { checkAccessibility, expect, logIn, screenshot, test } from "./fixtures";
import { button, dialog, fill, press } from "./ops";
import { createTopic, tokenWith } from "./records";

const order = {
  type: "record",
  name: "Order",
  fields: [
    { name: "id", type: "long" },
    { name: "buyer", type: { type: "record", name: "Buyer", fields: [{ name: "age", type: "int" }] } },
  ],
};

test("JSON is encoded with a schema as the CLI encodes it", async ({ page, secureBroker: broker }) => {
  await broker.api("POST", "/subjects/orders-value/versions", { schema: JSON.stringify(order) });
  const key = 'syntax = "proto3"; message Key { int64 id = 1; }';
  await broker.api("POST", "/subjects/orders-key/versions", { schemaType: "PROTOBUF", schema: key });
  await broker.api("POST", "/subjects/hidden-value/versions", { schema: '"int"' });
  await createTopic(broker, "orders", 1, { "value.schema.subject": "orders-value" });
  await logIn(
    page,
    broker,
    "/topics/orders/records",
    await tokenWith(broker, "shop", [
      ["write", "orders"],
      ["read", "orders"],
    ]),
  );
  await button(page, "Produce record").click();
  await expect(page.getByLabel("Value format")).toHaveValue("schema");
  await expect(page.getByLabel("Value subject")).toHaveValue("orders-value");
  async function refused(fields: Record<string, string>, message: RegExp) {
    await fill(page, fields);
    await press(page, "Produce");
    await expect(dialog(page).getByRole("alert")).toContainText(message);
  }
  await refused({ Value: '{"id":1,"buyer":{"age":"old"}}' }, /^Value: .*field buyer\.age/);
  await checkAccessibility(page);
  await screenshot(page, "produce-schema");
  await refused({ Value: "1", "Value subject": "hidden-value" }, /^Value: .*User:shop/);

  const [keyJSON, valueJSON] = ['{"id":9007199254740995}', '{"id":9007199254740993,"buyer":{"age":7}}'];
  await page.getByLabel("Key format").selectOption("Schema");
  await refused({ Key: '{"number":1}', Value: valueJSON, "Value subject": "orders-value" }, /^Key: .*number/);
  await fill(page, { Key: keyJSON });
  await press(page, "Produce");
  await expect(dialog(page)).toContainText("Stored in partition 0 at offset 0.");
  const subjects = ["--key-subject", "orders-key", "--value-subject", "orders-value"];
  await broker.cli(["produce", "orders", "--key-separator", "|", ...subjects], `${keyJSON}|${valueJSON}\n`);
  const { records } = await broker.api<{ records: { key_b64: string; value_b64: string }[] }>(
    "GET",
    "/v1/topics/orders/records",
  );
  const [fromConsole, fromCLI] = records.map(({ key_b64, value_b64 }) => [key_b64, value_b64]);
  expect(fromConsole).toEqual([expect.any(String), expect.any(String)]);
  expect(fromConsole).toEqual(fromCLI);
  await press(page, "Done");
  await expect(page.getByRole("table", { name: "Records" })).toContainText(valueJSON);
});
