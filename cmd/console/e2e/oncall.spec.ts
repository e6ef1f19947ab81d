import { checkAccessibility, expect, logIn, screenshot, test, type Broker } from "./fixtures";
import { button, createShop, dialog, fill, press, produceOrders, rows, submit, tokenWith } from "./ops";
import { createTopic, produce, pushScript } from "./records";
import { addPlugin, record, replaceText, runInShell, seed, stage } from "./workbench";

test("the overview has the traffic from before it was opened, and the groups that lag most", async ({
  page,
  broker,
}) => {
  await createShop(broker);
  for (const [n, topic] of ["orders", "orders-large", "orders-large", "orders-large", "orders-large"].entries()) {
    await broker.api("POST", `/v1/groups/billing-${n}/reset`, { topic, to: "earliest" });
  }
  await broker.api("POST", "/v1/groups/current/reset", { topic: "orders", to: "latest" });
  const activity = () => broker.api<{ samples: { produced_records: number }[] }>("GET", "/v1/activity");
  const idleAfterTraffic = async () => {
    const { samples } = await activity();
    return samples.some((sample) => sample.produced_records > 0) && samples.at(-1)?.produced_records === 0;
  };
  await expect.poll(idleAfterTraffic, { timeout: 90_000 }).toBe(true);

  await page.goto(broker.ui("/"));
  await expect(rows(page, "Lagging groups")).toContainText([/analytics/, /billing-0/, /10$/, /10$/, /10$/]);
  await expect(page.getByRole("link", { name: "1 more lagging group" })).toBeVisible();
  const plot = page.getByRole("region", { name: "Records" });
  const area = plot.locator(".u-over");
  await area.scrollIntoViewIfNeeded();
  let x = 0;
  await expect(async () => {
    await area.hover({ position: { x: 1 + ((x += 13) % ((await area.boundingBox())!.width - 2)), y: 20 } });
    expect(await plot.getByRole("group", { name: "Produced" }).innerText()).toMatch(/[1-9].*\/s/);
  }).toPass({ intervals: [0], timeout: 90_000 });
  await checkAccessibility(page);
  await screenshot(page, "overview-lag");
});

test("the overview lists only the groups that the user may describe", async ({ page, secureBroker: broker }) => {
  await createTopic(broker, "orders");
  await produceOrders(broker, 10);
  for (const group of ["mine", "theirs"]) {
    await broker.api("POST", `/v1/groups/${group}/reset`, { topic: "orders", to: "earliest" });
  }
  const token = await tokenWith(broker, "User:oncall", [
    { operation: "describe", resource_type: "cluster" },
    { operation: "describe", resource_type: "group", name: "mine" },
    { operation: "describe", resource_type: "topic", name: "orders" },
  ]);
  await logIn(page, broker, "/", token);
  await expect(rows(page, "Lagging groups")).toContainText([/mine.*10$/]);
  await expect(rows(page, "Lagging groups")).toHaveCount(1);
  await expect(page.getByRole("img", { name: "Records over time" })).toBeVisible();
});

test("derivations have their own page, where a long cause can be read", async ({ page, broker }) => {
  await createShop(broker);
  const cause = `the order has <b>no currency</b>; ${"expected one of EUR, USD, JPY; ".repeat(5)}see the billing guide`;
  await pushScript(broker, "currency", `out.reject(1, ${JSON.stringify(cause)})`);
  await broker.api("PUT", "/v1/derivations/priced", {
    topic: "orders-large",
    output: "clickstream",
    stages: [{ module: "currency", on_error: "dead_letter", dead_letter_topic: "reviews-failed" }],
  });
  await page.goto(broker.ui("/topics"));
  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Derivations" }).click();
  const all = rows(page, "Derivations");
  await expect(all).toContainText([/clean.*orders → orders-clean.*Active/s, /priced.*10 dead-lettered/s]);
  await expect(all.last()).not.toContainText("see the billing guide");
  await checkAccessibility(page);
  await screenshot(page, "derivations");
  await button(page, "Show all").click();
  await expect(all.last()).toContainText(cause);
  await button(page, "Pause clean").click();
  await page.getByLabel("Filter derivations").fill("orders-clean");
  await expect(all).toContainText([/clean.*Paused/s]);
  await expect(all).toHaveCount(1);

  await page.goto(broker.ui("/topics/reviews-failed/dead-letters"));
  const shown = button(page, cause).first();
  await expect(shown).toBeVisible();
  expect(await shown.evaluate(({ parentElement: cell }) => cell!.scrollWidth <= cell!.clientWidth)).toBe(true);
  await screenshot(page, "dead-letters-long");
});

test("a preview calls the records in a stage's state held", async ({ page, broker }) => {
  await seed(broker, ['{"user":"ada"}', '{"user":"bob"}']);
  await page.goto(broker.ui("/workbench?topic=orders&as=derivation"));
  await addPlugin(page, "aggregate");
  await stage(page, 0).getByRole("tab", { name: "JSON" }).click();
  await replaceText(page, "Configuration JSON", '{"by":"value.user","size":"1h"}');
  await expect(button(page, "2 held")).toBeVisible();
  await expect(record(page, "0:0")).toContainText("The record is in a stage's state.");
  await checkAccessibility(page);
  await screenshot(page, "workbench-held");
});

test("the record filter resolves the escapes of JSON", async ({ page, broker }) => {
  await createTopic(broker, "users");
  await produce(broker, "users", [{ value: String.raw`{"name":"J\u00fcrgen"}` }, { value: '{"name":"Jorgen"}' }]);
  await page.goto(broker.ui(`/topics/users/records?from=earliest&q=${encodeURIComponent("jürgen")}`));
  await expect(rows(page, "Records")).toHaveText([/u00fcrgen/]);
});

/** The derivation priced pauses at offsets 1, 2 and 4 of partition 1. */
async function pauseAtOrders(broker: Broker): Promise<void> {
  for (const name of ["orders", "orders-priced", "orders-dead"]) await createTopic(broker, name, 2);
  await pushScript(broker, "currency", "r.json().currency ? out.keep() : out.reject(1, '<b>no currency</b>')");
  const orders = ["EUR", null, null, "USD", null].map((currency, id) => ({ partition: 1, value: { id, currency } }));
  await produce(broker, "orders", orders);
  await broker.api("PUT", "/v1/derivations/priced", {
    topic: "orders",
    output: "orders-priced",
    stages: [{ module: "currency", on_error: "pause" }],
  });
}

test("a paused derivation links to its record, which can be skipped or dead-lettered", async ({ page, broker }) => {
  await pauseAtOrders(broker);
  await page.goto(broker.ui("/"));
  const problem = page.getByRole("alert");
  await expect(problem).toContainText(/stage 0 .*offset 1: <b>no currency<\/b>.*Since 2.* ago/s);
  await screenshot(page, "overview-skip");
  await page.getByRole("link", { name: "Open the record" }).click();
  await expect(dialog(page).getByRole("group", { name: "Value" })).toContainText('"id": 1');
  await page.goBack();

  await button(page, "Dead-letter the record of derivation priced").click();
  await fill(page, { "Dead-letter topic": "orders" });
  await press(page, "Dead-letter and resume");
  await expect(dialog(page).getByRole("alert")).toContainText("choose another dead-letter topic");
  await fill(page, { "Dead-letter topic": "orders-dead" });
  await checkAccessibility(page);
  await screenshot(page, "dead-letter-dialog");
  await submit(page, "Dead-letter and resume");

  await expect(problem).toContainText("offset 2:");
  await button(page, "Skip the record of derivation priced").click();
  const command = await dialog(page).getByRole("group", { name: "Equivalent command" }).textContent();
  await button(page, "Cancel").click();
  await runInShell(command ?? "");

  await page.goto(broker.ui("/flow"));
  await expect(rows(page, "Failures")).toContainText([/offset 4:.*Since 2.*Open the record/s]);
  await screenshot(page, "flow-skip");
  await button(page, "Skip the record of derivation priced").click();
  await screenshot(page, "skip-dialog");
  await submit(page, "Skip and resume");
  await page.goto(broker.ui("/derivations"));
  await expect(rows(page, "Derivations")).toContainText([/Active.*2 stored, 2 rejected, 1 dead-lettered/s]);
  await expect(problem).toHaveCount(0);
  expect(await broker.cli(["consume", "orders-dead"])).toBe('{"id":1,"currency":null}\n');
});

test("a skip needs alter, and a dead letter also needs its topics", async ({ page, secureBroker: broker }) => {
  await pauseAtOrders(broker);
  const principal = "User:oncall";
  const grant = (operation: string, resource_type: string, name: string) =>
    tokenWith(broker, principal, [{ operation, resource_type, name }]);
  await logIn(page, broker, "/derivations", await grant("describe", "derivation", "priced"));
  await expect(button(page, "Skip the record of derivation priced")).toBeDisabled();
  await expect(page.getByRole("alert")).not.toContainText("no currency");

  await grant("alter", "derivation", "priced");
  await page.reload();
  await button(page, "Dead-letter the record of derivation priced").click();
  await fill(page, { "Dead-letter topic": "orders-dead" });
  for (const [operation, topic] of [
    ["read", "orders"],
    ["write", "orders-dead"],
  ] as const) {
    await press(page, "Dead-letter and resume");
    await expect(dialog(page).getByRole("alert")).toContainText(new RegExp(`${operation}.*${topic}`));
    await grant(operation, "topic", topic);
  }
  await submit(page, "Dead-letter and resume");
  await expect.poll(() => broker.cli(["consume", "orders-dead"])).toContain('"id":1');
});
