import { checkAccessibility, expect, logIn, screenshot, test, type Broker } from "./fixtures";
import { createTopic, produce, pushScript, rows, tokenWith } from "./records";

async function setPipeline(broker: Broker, body: string): Promise<void> {
  await pushScript(broker, "check", body);
  const stages = [{ module: "check", on_error: "dead_letter", dead_letter_topic: "orders-dead" }];
  await broker.api("PUT", "/v1/topics/orders/pipeline", { stages });
}

async function keysOf(broker: Broker, topic: string): Promise<string[]> {
  const { records } = await broker.api<{ records: { key: string }[] }>("GET", `/v1/topics/${topic}/records`);
  return records.map(({ key }) => key).sort();
}

test("lists dead letters with their causes and replays them", async ({ page, broker }) => {
  await createTopic(broker, "orders");
  await createTopic(broker, "orders-dead", 2);
  await setPipeline(broker, "out.reject(3, `unknown currency ${r.json().currency}`)");
  // Only the last key hashes to partition 1.
  const currencies = { order10: "NOK", order11: "JPY", order12: "<i>XXX</i>", order15: "KES" };
  for (const [key, currency] of Object.entries(currencies)) {
    await produce(broker, "orders", [{ key, value: { currency, total: 42.5 }, headers: { source: "web" } }]);
  }
  await page.goto(broker.ui("/topics/orders/dead-letters"));
  const letters = rows(page, "Dead letters");
  await expect(letters).toHaveText([/KES/, /pipeline check@1unknown currency <i>XXX<\/i>/, /JPY/, /NOK/]);
  await checkAccessibility(page);
  await screenshot(page, "dead-letters");

  await setPipeline(broker, "if (r.key === 'order12') out.reject(3, 'still unknown'); else out.keep()");
  await page.getByRole("button", { name: "Replay all" }).click();
  const dialog = page.getByRole("dialog", { name: /^Replay/ });
  await expect(dialog.getByLabel("Destination")).toHaveValue("orders");
  await expect(dialog.getByText("up to 4 dead letters")).toBeVisible();
  // The broker executes the first request for the second partition, but its response is lost.
  const lose = { times: 1 };
  await page.route("**/partitions/1/dead-letters/replay", (route) => route.fetch().then(() => route.abort()), lose);
  await dialog.getByRole("button", { name: "Replay" }).click();
  await expect(dialog.getByText("The replay is incomplete.")).toBeVisible();
  await expect(dialog.getByRole("group", { name: "Command" })).toHaveText(
    /^wasmill dead-letter replay orders-dead --source orders --to orders --id \S+ --range 1:0-0 --server http:\S+$/,
  );
  await dialog.getByRole("button", { name: "Resume" }).click();
  await expect(dialog.getByText("The replay is complete.")).toBeVisible();
  await expect(dialog.locator(".stat")).toHaveText(["Stored2", "Dead-lettered again1", "Already replayed1"]);
  expect(await keysOf(broker, "orders")).toEqual(["order10", "order11", "order15"]);
  await expect(letters).toHaveCount(5);
  await dialog.getByRole("button", { name: "Done" }).click();
  await expect(letters.filter({ hasText: "Replayed" })).toHaveCount(4);

  await letters.getByRole("button", { name: "still unknown" }).click();
  await expect(page.getByText("pipeline check@2, stage 0, code 3")).toBeVisible();
  await expect(rows(page, "Headers")).toHaveText(["sourceweb"]);
  await screenshot(page, "dead-letters-detail");
  await page.getByRole("button", { name: "Replay this record" }).click();
  await dialog.getByRole("button", { name: "Replay" }).click();
  await expect(rows(page, "Failures")).toHaveText([/Dead-lettered againNow in orders-dead/]);
  await checkAccessibility(page);
  await screenshot(page, "dead-letters-replay");

  await broker.api("DELETE", "/v1/topics/orders/pipeline");
  await page.goto(broker.ui("/topics/orders/dead-letters"));
  await expect(letters).toHaveCount(6);
  await expect(letters.filter({ hasText: "Replayed" })).toHaveCount(5);
  await screenshot(page, "dead-letters-replayed");
});

test("replays only with the user's own permissions", async ({ page, secureBroker: broker }) => {
  for (const topic of ["jobs", "jobs-dead", "retries"]) await createTopic(broker, topic);
  const headers = { "wasmill.queue": "mailer", "wasmill.topic": "jobs", "wasmill.offset": "9007199254740993" };
  await produce(broker, "jobs-dead", [{ key: "mail", headers }]);
  const token = await tokenWith(broker, "support", [
    ["read", "jobs-dead"],
    ["write", "retries"],
  ]);
  await logIn(page, broker, "/topics/jobs-dead/dead-letters", token);
  await page.getByRole("button", { name: "Open 0:0" }).click();
  await expect(page.getByText("offset 9007199254740993")).toBeVisible();
  await page.getByRole("button", { name: "Replay this record" }).click();
  const dialog = page.getByRole("dialog", { name: /^Replay/ });
  await expect(dialog.getByText("Every consumer will read a second copy.")).toBeVisible();
  await dialog.getByRole("button", { name: "Replay" }).click();
  await expect(dialog.getByText("TOPIC_AUTHORIZATION_FAILED")).toBeVisible();
  await dialog.getByLabel("Destination").fill("retries");
  await dialog.getByRole("button", { name: "Replay" }).click();
  await expect(dialog.getByRole("group", { name: "Stored" })).toHaveText("Stored1");
  expect([await keysOf(broker, "jobs"), await keysOf(broker, "retries")]).toEqual([[], ["mail"]]);
});
