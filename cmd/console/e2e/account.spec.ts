import { checkAccessibility, expect, screenshot, test, type Broker } from "./fixtures";
import { button, dialog, rows, stat, submit } from "./ops";

const script = `export function transform(record, out) {
  if (record.json().total < 0) throw new Error("<b>negative</b> total");
  out.keep();
}`;

/** Creates the topic orders with three records. The module check fails on the second. */
async function createOrders(broker: Broker): Promise<void> {
  for (const name of ["orders", "checked"]) await broker.api("POST", "/v1/topics", { name, partitions: 1 });
  await broker.api("PUT", "/v1/modules/check", script, "text/javascript");
  const records = [1, -1, 2].map((total) => ({ value: { total } }));
  await broker.api("POST", "/v1/topics/orders/records", { records });
}

const derive = (broker: Broker, on_error: string) =>
  broker.api("PUT", "/v1/derivations/checker", {
    topic: "orders",
    output: "checked",
    stages: [{ module: "check", on_error }],
  });

test("discarded records are a problem, and every list shows the account", async ({ page, broker }) => {
  await createOrders(broker);
  await page.goto(broker.ui("/"));
  await expect(stat(page, "Health")).toHaveText("Healthy");

  const stages = [{ module: "check", on_error: "drop" }];
  await derive(broker, "drop");
  await broker.api("PUT", "/v1/views/valid", { topic: "orders", stages });
  await broker.cli(["consume", "valid"]);
  await broker.api("PUT", "/v1/topics/orders/pipeline", { stages });
  await broker.api("POST", "/v1/topics/orders/records", { records: [{ value: { total: -1 } }] });
  await expect(page.getByRole("alert")).toContainText([
    /Derivation checker.*<b>negative<\/b> total.*remove on_error=drop/s,
    /View valid.*negative/s,
    /Pipeline orders.*negative/s,
  ]);
  await expect(stat(page, "Health")).toHaveText("Degraded");
  await screenshot(page, "overview-problems");
  await page.getByRole("link", { name: "Open the record" }).click();
  await expect(dialog(page).getByRole("group", { name: "Value" })).toContainText('"total": -');

  await page.goto(broker.ui("/topics"));
  await expect(rows(page, "Views")).toContainText([/2 stored, 1 failed.*negative/s]);
  await page.goto(broker.ui("/flow"));
  await expect(page.getByRole("group", { name: "Derivation checker", exact: true })).toContainText("Discarding");
  await expect(rows(page, "Records by outcome").filter({ hasText: "checker" })).toContainText("2 stored, 1 failed");
  await screenshot(page, "flow-problems");

  await page.goto(broker.ui("/topics/orders"));
  const derivation = rows(page, "Transforms").last();
  await expect(derivation).toContainText(/Discarding.*2 stored, 1 failed.*negative/s);
  await screenshot(page, "topic-problems");
  await derivation.getByRole("button", { name: "2 stored, 1 failed" }).click();
  await expect(rows(page, "Outcomes").filter({ hasText: /^failed/ })).toContainText("<b>negative</b> total");
  await expect(dialog(page)).toContainText("Discarded 1 record");
  await checkAccessibility(page);
  await screenshot(page, "account");
});

test("a derivation that paused itself shows the reason and can be resumed", async ({ page, broker }) => {
  await createOrders(broker);
  await derive(broker, "pause");
  for (const [path, place] of [
    ["/flow", rows(page, "Failures")],
    ["/topics/orders", page.getByRole("alert")],
    ["/workbench?topic=orders&as=derivation&name=checker", page.getByRole("alert")],
    ["/", page.getByRole("alert")],
  ] as const) {
    await page.goto(broker.ui(path));
    await expect(place).toContainText([/Derivation checker.*negative.*Resume/s]);
  }
  await checkAccessibility(page);
  await screenshot(page, "overview-paused");

  // Without the bad record, only the pause keeps the derivation from continuing.
  await broker.cli(["topic", "purge", "orders", "--before", "latest"]);
  await broker.api("POST", "/v1/topics/orders/records", { records: [{ value: { total: 3 } }] });
  await button(page, "Resume derivation checker").click();
  await expect.poll(() => broker.cli(["consume", "checked"])).toContain('{"total":3}');
  await expect(button(page, "Resume derivation checker")).toBeHidden();

  // The purge has deleted two records that the derivation had not read.
  await expect(page.getByRole("alert")).toContainText(/2 records were discarded.*Raise the retention of the source/s);
  await page.goto(broker.ui("/topics/orders"));
  await button(page, "Accept the loss of derivation checker").click();
  await submit(page, "Accept");
  await expect(rows(page, "Transforms")).toContainText([/Active.*2 stored, 2 missed/s]);
});
