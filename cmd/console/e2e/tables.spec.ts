import { checkAccessibility, expect, logIn, screenshot, test, type Broker } from "./fixtures";
import { button, rows, tokenWith } from "./ops";
import { createTopic, produce, pushScript } from "./records";
import { addPlugin, confirm, record, runInShell, seed, stage } from "./workbench";

async function createTables(broker: Broker): Promise<void> {
  for (const table of ["customers", "partners"]) {
    await createTopic(broker, table, 2, { "cleanup.policy": "compact" });
    await produce(broker, table, [{ key: "7", value: { from: table } }]);
  }
  await seed(broker, ['{"customer_id":7}', '{"customer_id":8}']);
}

test("a lookup is previewed on a live table, and the flow graph shows its figures", async ({ page, broker }) => {
  await createTables(broker);
  await page.goto(broker.ui("/workbench?topic=orders"));
  await addPlugin(page, "lookup");
  await expect(record(page, "0:0")).toContainText('"from": "customers"');
  await expect(record(page, "0:1")).toContainText("kept");
  await button(page, "Activate").click();
  await confirm(page);

  // The deployed stage lists customers as its table, which must not outlast a change of the configuration.
  await button(page, "Discard draft").click();
  const table = page.getByLabel("Table", { exact: true });
  await table.fill("");
  await expect(stage(page, 0).locator("datalist option")).toHaveCount(2);
  await table.fill("orders");
  await expect(stage(page, 0).getByRole("alert")).toContainText("compact");
  await table.fill("partners");
  await expect(record(page, "0:0")).toContainText('"from": "partners"');
  await button(page, "Activate").click();
  await confirm(page);
  expect(await broker.api("GET", "/v1/topics/orders/pipeline")).toMatchObject({ stages: [{ tables: ["partners"] }] });
  await expect(page.getByRole("group", { name: "Table partners" })).toContainText(/Ready\s*1 key/);
  await checkAccessibility(page);
  await screenshot(page, "workbench-lookup");

  await page.goto(broker.ui("/flow?topic=orders"));
  const before = await broker.api<{ hits: number; misses: number }>("GET", "/v1/tables/partners");
  await produce(
    broker,
    "orders",
    [7, 7, 7, 8].map((customer_id) => ({ value: { customer_id } })),
  );
  await expect(rows(page, "Lookup tables").getByRole("cell")).toHaveText([
    "partners",
    "Ready",
    "1",
    /^[1-9].*B$/,
    "0",
    String(before.hits + 3),
    String(before.misses + 1),
  ]);
  await expect(page.getByRole("group", { name: "Topic partners" })).toContainText("Looked up by Pipeline orders");
  await expect(page.getByRole("group", { name: "Pipeline orders" })).not.toContainText("May route to");
  await checkAccessibility(page);
  await screenshot(page, "flow-tables");
});

test("an edit keeps the tables that a stage lists, and the flow of its source has them", async ({ page, broker }) => {
  await createTables(broker);
  await pushScript(
    broker,
    "join",
    'out.keepValue([wasmill.table.get("customers", "7"), wasmill.table.get("partners", "7")]);',
  );
  const tables = ["customers", "partners"];
  await broker.api("PUT", "/v1/views/joined", { topic: "orders", stages: [{ module: "join", tables }] });
  await page.goto(broker.ui("/workbench?topic=orders&as=view&name=joined"));
  await expect(record(page, "0:0")).toContainText(/customers.*partners/);
  await page.getByRole("tab", { name: "Options" }).click();
  await expect(page.getByLabel("Lookup tables")).toHaveValue("customers, partners");
  await page.getByLabel("Fuel per record").fill("50000000");
  await button(page, "Save changes").click();
  const command = await confirm(page);
  expect(await broker.api("GET", "/v1/views/joined")).toMatchObject({ version: 2, stages: [{ tables }] });
  await runInShell(command.replace("--if-version 1", "--if-version 2").replace("50000000", "60000000"));
  expect(await broker.api("GET", "/v1/views/joined")).toMatchObject({ version: 3, stages: [{ tables }] });
  await page.goto(broker.ui("/flow?topic=orders"));
  await expect(rows(page, "Lookup tables")).toContainText(tables);
});

test("a preview needs read on the table", async ({ page, secureBroker: broker }) => {
  await createTables(broker);
  const grants = ["orders", "lookup"].map((name) => ({ role: "developer", name }));
  await logIn(page, broker, "/workbench?topic=orders", await tokenWith(broker, "User:shop", grants));
  await addPlugin(page, "lookup");
  await expect(stage(page, 0).getByRole("alert")).toContainText(/read.*customers/);
  await tokenWith(broker, "User:shop", [{ role: "consumer", name: "customers" }]);
  await page.reload();
  await expect(record(page, "0:0")).toContainText('"from": "customers"');
});
