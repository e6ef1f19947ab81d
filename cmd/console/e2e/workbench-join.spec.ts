import { writeFileSync } from "node:fs";
import { checkAccessibility, expect, screenshot, test, type Broker } from "./fixtures";
import { button } from "./ops";
import { createTopic } from "./records";
import { addPlugin, confirm, record, results, runInShell, seed, stage } from "./workbench";

const minute = 60_000;
const start = Date.UTC(2026, 0, 1);

async function produce(broker: Broker, topic: string, ...rows: [partition: number, minutes: number, value: object][]) {
  const records = rows.map(([partition, minutes, value]) => ({
    partition,
    timestamp: start + minutes * minute,
    value,
  }));
  await broker.api("POST", `/v1/topics/${topic}/records`, { records });
}

test("a join is previewed, created, edited and shown with its inputs", async ({ page, broker }) => {
  await createTopic(broker, "orders", 2);
  await createTopic(broker, "payments", 1);
  await produce(broker, "orders", [0, 0, { id: 1 }], [1, 1, { id: 2 }], [0, 90, { id: 3 }], [1, 91, { id: 4 }]);
  await produce(broker, "payments", [0, 5, { order_id: 1, amount: 5 }], [0, 92, { order_id: 9, amount: 0 }]);
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation&output=matched"));
  await addPlugin(page, "filter");
  await page.getByLabel("Keep records where").fill("topic == 'orders' or value.amount > 0");
  await addPlugin(page, "join");
  await expect(stage(page, 1)).toContainText("two inputs");
  await button(page, "Add input").click();
  await page.getByLabel("Join key of input 1").fill("value.id");
  await page.getByLabel("Join key of input 2").fill("value.order_id");
  await expect(record(page, "payments 0:0")).toContainText(/changed.*"orders": \{.*"id": 1.*"payments": \{/);
  await expect(record(page, "orders 0:1")).toContainText(/"id": 2.*"payments": null/);
  await expect(record(page, "payments 0:1")).toContainText("dropped");
  await checkAccessibility(page);
  await screenshot(page, "workbench-join");

  await button(page, "Save as derivation").click();
  const command = await confirm(page);
  await runInShell(command.replaceAll("matched", "copies").replace("orders-derived", "copy"));
  const inputs = [
    { topic: "orders", key: "value.id" },
    { topic: "payments", key: "value.order_id" },
  ];
  for (const name of ["orders-derived", "copy"])
    expect(await broker.api("GET", `/v1/derivations/${name}`)).toMatchObject({ inputs });

  await page.goto(broker.ui("/derivations?q=payments"));
  const row = page.getByRole("row", { name: /^orders-derived/ });
  await expect(row).toContainText("orders, payments → matched");
  await expect(row).toContainText("Join: 2 matched");
  await screenshot(page, "derivations-join");
  // A join can change only while no record waits in it.
  await broker.cli(["derive", "replay", "orders-derived", "--from", "latest", "--allow-data-loss"]);
  await row.getByRole("link", { name: "orders-derived", exact: true }).click();
  await expect(page.getByLabel("Join key of input 2")).toHaveValue("value.order_id");
  await page.getByLabel("Within").fill("2m");
  await expect(record(page, "payments 0:0")).toContainText(/"id": 1.*"payments": null/);
  await button(page, "Save changes").click();
  await confirm(page);
  const stages = [{ module: "filter" }, { config: { type: "left", within: "2m" } }];
  expect(await broker.api("GET", "/v1/derivations/orders-derived")).toMatchObject({ inputs, stages });
  await screenshot(page, "workbench-join-saved");

  await button(page, "Copy as YAML").click();
  const file = test.info().outputPath("match.yaml");
  const yaml = await page.getByRole("group", { name: "YAML" }).textContent();
  writeFileSync(file, yaml?.replace("orders-derived", "applied") ?? "");
  await broker.cli(["apply", "-f", file]);
  expect(await broker.api("GET", "/v1/derivations/applied")).toMatchObject({ inputs, stages });

  await page.goto(broker.ui("/derivations/orders-derived/state"));
  await expect(page.getByText("from orders, payments to matched")).toBeVisible();
  const progress = page.getByRole("table", { name: "Progress" }).getByRole("row");
  await expect(progress).toContainText([/^orders02/, /^orders12/, /^payments02/]);
  await screenshot(page, "state-join");
  await page.goto(broker.ui("/flow?topic=copies"));
  await expect(page.locator("[data-node='topic:payments']")).toBeVisible();
  await expect(page.locator("[data-node='topic:orders']")).toBeVisible();
  await screenshot(page, "flow-join");
});

test("typed values of two inputs pass compute, join and aggregate in event time", async ({ page, broker }) => {
  await seed(broker, []);
  await seed(broker, [], "payments");
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation&samples=custom"));
  await button(page, "Add input").click();
  for (const n of [1, 2]) await page.getByLabel(`Join key of input ${n}`).fill("value.id");
  const lines = (...rows: [id: number, minutes: number][]) =>
    rows.map(([id, minutes]) => JSON.stringify({ id, price: 10, at: start + minutes * minute })).join("\n");
  await page.getByLabel("Sample values of orders").fill(lines([1, 0], [2, 200]));
  await page.getByLabel("Sample values of payments").fill(lines([1, 1], [2, 201]));
  await addPlugin(page, "compute");
  await page.getByLabel("Timestamp").fill("value.at");
  await expect(record(page, "payments line 1")).toContainText("2026-01-01T00:01:00");
  await screenshot(page, "workbench-compute");
  await addPlugin(page, "join");
  await addPlugin(page, "aggregate");
  await stage(page, 2).getByLabel("Numeric fields").fill("payments.price");
  await expect(record(page, "payments line 2")).toContainText(/"count": 1.*"sum": 10/);
  await expect(results(page)).not.toContainText("rejected");
  await checkAccessibility(page);
  await stage(page, 2).getByLabel("Emit").scrollIntoViewIfNeeded();
  await screenshot(page, "workbench-aggregate");
});
