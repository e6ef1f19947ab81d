// The workbench deploys what it shows, and only where the user intends it.
import { writeFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import { expect, test, type Broker } from "./fixtures";
import { button, dialog, press } from "./ops";
import { createTopic, produce, pushScript } from "./records";
import { addPlugin, confirm, record, replaceText, results, seed, stage, writeScript } from "./workbench";

const submitButton = (page: Page) => dialog(page).locator("button[type=submit]");

async function topicNames(broker: Broker): Promise<string[]> {
  const { topics } = await broker.api<{ topics: { name: string }[] }>("GET", "/v1/topics");
  return topics.map((topic) => topic.name).filter((name) => !name.startsWith("_"));
}

test("the stages of a derivation never become the draft of the write pipeline", async ({ page, broker }) => {
  await seed(broker, ['{"card":"1"}']);
  await broker.cli(["pipeline", "set", "orders", "--stage", 'redact,config={"mask":["card"]}']);
  async function expectActivePipeline() {
    await page.goto(broker.ui("/workbench?topic=orders"));
    await expect(stage(page, 0).getByRole("heading")).toHaveText("redact@1");
    await expect(stage(page, 1)).toBeHidden();
    await expect(button(page, "Discard draft")).toBeHidden();
  }
  await expectActivePipeline();
  await button(page, "Remove stage").click();
  await addPlugin(page, "pass");
  await button(page, "Derivation").click();
  await expectActivePipeline();

  await button(page, "Derivation").click();
  await expect(stage(page, 0).getByRole("heading")).toHaveText("pass");
  await button(page, "Save as derivation").click();
  await confirm(page);
  await expectActivePipeline();
});

test("a second save updates a derivation, and a refused one leaves no topic", async ({ page, broker }) => {
  await seed(broker, ['{"card":"1"}']);
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation"));
  await addPlugin(page, "redact");
  await button(page, "Save as derivation").click();
  await confirm(page);
  await expect(page.getByText("Created derivation orders-derived.")).toBeVisible();
  await page.getByLabel("Replacement").fill("edited");
  await button(page, "Save changes").click();
  await confirm(page);
  const stages = [{ config: { replacement: "edited" } }];
  expect(await broker.api("GET", "/v1/derivations/orders-derived")).toMatchObject({ version: 2, stages });

  await page.goto(broker.ui("/workbench?topic=orders&as=derivation&output=stray"));
  await addPlugin(page, "pass");
  await button(page, "Save as derivation").click();
  await expect(dialog(page)).toContainText("A derivation with this name exists");
  await expect(submitButton(page)).toBeDisabled();
  const checked = page.waitForResponse("**/v1/derivations/other");
  await page.getByLabel("Derivation name").fill("other");
  await checked;
  await broker.api("PUT", "/v1/derivations/other", {
    topic: "orders",
    output: "orders-derived",
    stages: [{ module: "redact", config: { mask: ["card"] } }],
  });
  await press(page, "Save derivation");
  await expect(dialog(page).getByRole("alert")).toContainText("VERSION_CONFLICT");
  expect(await topicNames(broker)).toEqual(["orders", "orders-derived"]);
});

test("a pipeline that no sample passes is activated only after a confirmation", async ({ page, broker }) => {
  await seed(broker, ['{"id":1}', '{"id":2}']);
  await page.goto(broker.ui("/workbench?topic=orders"));
  await button(page, "JavaScript").click();
  for (const [body, text] of [
    ['throw new Error("broken");', /every sample: 2 failed.*broken/],
    ["", /every sample: 2 dropped/],
  ] as const) {
    await page.keyboard.press("Escape");
    await writeScript(page, `export function transform(r, out) { ${body} }`);
    await button(page, "Activate").click();
    await expect(dialog(page).getByRole("alert")).toContainText(text);
    await expect(submitButton(page)).toBeDisabled();
  }
  await page.getByLabel("Deploy although no sample passes").check();
  await confirm(page);
  expect(await broker.api("GET", "/v1/topics/orders/pipeline")).toMatchObject({ version: 1 });
});

test("the YAML of a stored script and its edited copy runs both", async ({ page, broker }) => {
  await seed(broker, ["x"]);
  await pushScript(broker, "mark", "out.keepValue(`${r.value}-original`);");
  await broker.api("PUT", "/v1/topics/orders/pipeline", { stages: [{ module: "mark" }] });
  await page.goto(broker.ui("/workbench?topic=orders"));
  await button(page, "Duplicate stage").click();
  await stage(page, 1).getByRole("button", { name: "Edit source" }).click();
  await writeScript(page, "export const transform = (r, out) => out.keepValue(`${r.value}-copy`);");
  await expect(record(page, "0:0")).toContainText("x-original-copy");
  await button(page, "Copy as YAML").click();
  const file = test.info().outputPath("draft.yaml");
  writeFileSync(file, (await page.getByRole("group", { name: "YAML" }).textContent()) ?? "");
  await broker.cli(["apply", "-f", file]);
  await broker.cli(["produce", "orders"], "y\n");
  expect(await broker.cli(["consume", "orders"])).toContain("y-original-copy");
});

test("a preview groups the records of several partitions as a derivation does", async ({ page, broker }) => {
  await createTopic(broker, "orders", 4);
  const numbers = Array.from({ length: 12 }, (_, n) => n);
  const start = Date.now() - 60_000;
  await produce(
    broker,
    "orders",
    numbers.map((n) => ({ partition: n % 4, timestamp: start + n, key: `k${n % 4}`, value: { shop: "a" } })),
  );
  const expectCounts = (count: (n: number) => number) =>
    expect(results(page).getByRole("article")).toContainText(numbers.map((n) => new RegExp(`"count": ${count(n)}\\b`)));
  await page.goto(broker.ui("/workbench?topic=orders"));
  await addPlugin(page, "aggregate");
  await stage(page, 0).getByRole("tab", { name: "JSON" }).click();
  await replaceText(page, "Configuration JSON", '{"by":"value.shop","fields":["total"]}');
  await expectCounts((n) => n + 1);
  await button(page, "Derivation").click();
  await expect(results(page)).toHaveAttribute("aria-busy", "false");
  await expectCounts((n) => n + 1);
  await replaceText(page, "Configuration JSON", '{"by":"key","fields":["total"]}');
  await expectCounts((n) => Math.floor(n / 4) + 1);

  // A stage without state gets each record in its own partition.
  await button(page, "Remove stage").click();
  await button(page, "JavaScript").click();
  await writeScript(page, "export const transform = (r, out) => out.keepValue({ count: r.partition });");
  await expectCounts((n) => n % 4);
});

test("a join shows its records as text, and changes around them only if that is allowed", async ({ page, broker }) => {
  const large = JSON.stringify({ id: "b2", note: "x".repeat(5000) });
  await seed(broker, ['{"id":"a1","item":"tea"}', '{"id":"a1","item":"cake"}', large]);
  await seed(broker, ['{"id":"b2","amount":5}'], "payments");
  await seed(broker, [], "paid");
  await broker.cli([
    ...["derive", "create", "pay", "--input", "orders:value.id", "--input", "payments:value.id", "--output", "paid"],
    ...["--stage", 'join,config={"within":"1h"}'],
  ]);
  await expect
    .poll(async () => JSON.stringify(await broker.api("GET", "/v1/derivations/pay/state")))
    .toMatch(/(?=.*cake)(?=.*amount)(?=.*xxxx)/);
  await page.goto(broker.ui("/derivations/pay/state"));
  await expect(page.getByRole("table", { name: "Entries" }).locator("tbody tr[aria-rowindex]")).toHaveText([
    /^0a1orders\d{4}-.*waiting.*"item":\s?"tea"/,
    /^0a1orders.*waiting.*"item":\s?"cake"/,
    /^0b2orders.*"note":\s?"xxx/,
    /^0b2payments.*"amount":\s?5/,
  ]);

  await page.getByRole("link", { name: "Edit stages" }).click();
  await addPlugin(page, "pass");
  await button(page, "Save changes").click();
  await press(page, "Save derivation");
  await expect(dialog(page)).toContainText("DEPLOYMENT_BLOCKED");
  await page.getByLabel("Allow mixed flows").check();
  expect(await confirm(page)).toContain("--allow-mixed");
  expect(await broker.api("GET", "/v1/derivations/pay")).toMatchObject({ stages: [{}, { module: "pass" }] });
});

test("the lookups that find no row are shown", async ({ page, broker }) => {
  await createTopic(broker, "customers", 1, { "cleanup.policy": "compact" });
  await produce(broker, "customers", [{ key: "7", value: { name: "Ann" } }]);
  await seed(broker, []);
  await page.goto(broker.ui("/workbench?topic=orders"));
  await addPlugin(page, "lookup");
  await button(page, "Activate").click();
  await confirm(page);
  await produce(
    broker,
    "orders",
    [7, 8, 9].map((customer_id) => ({ value: { customer_id } })),
  );
  await page.goto(broker.ui("/topics/orders"));
  await expect(page.getByRole("table", { name: "Transforms" })).toContainText("1 found, 2 missed");
});
