import { checkAccessibility, expect, logIn, screenshot, test, type Broker } from "./fixtures";
import { button, dialog, rows, tokenWith } from "./ops";
import { createTopic, produce } from "./records";

/** Counts the keys of the records, and waits for the checkpoint that includes them all. */
async function count(broker: Broker, keys: object[]): Promise<void> {
  for (const topic of ["visits", "counts"]) await createTopic(broker, topic);
  await broker.cli(["module", "push", "--builtin", "aggregate"]);
  await produce(
    broker,
    "visits",
    keys.map((key) => ({ ...key, value: "x" })),
  );
  await broker.api("PUT", "/v1/derivations/count", {
    topic: "visits",
    output: "counts",
    stages: [{ module: "aggregate" }],
  });
  await expect(async () => {
    expect(await broker.api("GET", "/v1/derivations/count/state?limit=1")).toMatchObject({
      partitions: [{ next_offset: keys.length }],
    });
  }).toPass();
}

test("state is searched by key and prefix, and paged past binary keys", async ({ page, broker }) => {
  const markup = "<img src=x onerror=alert(1)>";
  const text = [markup, "a+ b&", "a+ b&", "a+ b&c"].map((key) => ({ key }));
  const binary = Array.from({ length: 100 }, (_, n) => ({ key_b64: Buffer.of(0xff, n).toString("base64") }));
  await count(broker, [...text, ...binary]);
  await page.goto(broker.ui("/topics/visits"));
  await page.getByRole("link", { name: "State of count" }).click();
  const entries = rows(page, "Entries");
  await expect(entries).toHaveCount(100);
  await expect(entries.first()).toContainText(markup);
  await expect(rows(page, "Checkpoints")).toContainText(["104"]);
  await checkAccessibility(page);
  await screenshot(page, "state");
  await page.getByRole("link", { name: "Next entries of partition 0" }).click();
  await expect(entries).toHaveText([/ff 61/, /ff 62/, /ff 63/]);

  await page.getByLabel("Key", { exact: true }).fill("a+ b&");
  await button(page, "Show").click();
  await expect(entries).toHaveText([/a\+ b&\{"count":2\}/, /a\+ b&c\{"count":1\}/]);
  await page.getByLabel("Exact key").check();
  await button(page, "Show").click();
  await page.reload();
  await expect(entries).toHaveCount(1);
  await button(page, "Open").click();
  await expect(dialog(page).getByRole("group", { name: "Value" })).toContainText('"count": 2');
  await page.keyboard.press("Escape");

  await produce(broker, "visits", [{ key: "a+ b&", value: "x" }]);
  await expect(async () => {
    await button(page, "Show").click();
    await expect(entries).toHaveText([/"count":3/], { timeout: 1000 });
  }).toPass();
  await page.getByLabel("Stage id").fill("other");
  await button(page, "Show").click();
  await expect(page.getByRole("alert")).toContainText("stage must be one of");
});

test("state needs read on both topics", async ({ page, secureBroker: broker }) => {
  await count(broker, [{ key: "alice" }]);
  await logIn(page, broker, "/derivations/count/state", await tokenWith(broker, "User:watcher", [{ role: "monitor" }]));
  await expect(page.getByRole("alert")).toContainText("Permission denied");
  await tokenWith(broker, "User:watcher", [{ role: "consumer", name: "*" }]);
  await button(page, "Retry").click();
  await expect(rows(page, "Entries")).toContainText(["alice"]);
});
