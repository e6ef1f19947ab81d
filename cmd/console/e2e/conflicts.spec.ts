// A dialog does not overwrite what has changed elsewhere since it was opened.
import type { Page } from "@playwright/test";
import { expect, logIn, test } from "./fixtures";
import { button, dialog, fill, press, submit } from "./ops";
import { createTopic } from "./records";

async function expectConflict(page: Page, text: string): Promise<void> {
  await press(page, "Save");
  await expect(dialog(page).getByRole("alert")).toContainText(new RegExp(`${text}.*VERSION_CONFLICT`));
  await press(page, "Cancel");
}

test("the settings of a queue conflict with a change and with a deletion", async ({ page, broker }) => {
  for (const topic of ["jobs", "failed"]) await createTopic(broker, topic);
  await broker.api("PUT", "/v1/queues/work", { topic: "jobs" });
  await page.goto(broker.ui("/queues/work"));
  async function edit() {
    await button(page, "Edit settings").click();
    await fill(page, { "Lease (ms)": "5000" });
  }
  await edit();
  await broker.api("PUT", "/v1/queues/work", { topic: "jobs", dead_letter_topic: "failed" });
  await expectConflict(page, "have changed");
  await edit();
  await submit(page, "Save");
  expect(await broker.api("GET", "/v1/queues/work")).toMatchObject({ lease_ms: 5000, dead_letter_topic: "failed" });

  await edit();
  await broker.api("DELETE", "/v1/queues/work");
  await expectConflict(page, "has been deleted");
  expect(await broker.api("GET", "/v1/queues")).toEqual({ queues: [] });
});

test("so do a topic's settings, a compatibility level and a password", async ({ page, secureBroker: broker }) => {
  await createTopic(broker, "orders", 1, { "retention.ms": "1000000" });
  await logIn(page, broker, "/topics/orders");
  await button(page, "Edit settings").click();
  await fill(page, { "retention.ms": "2000000" });
  await broker.api("PATCH", "/v1/topics/orders", { config: { "retention.ms": "-1" } });
  await expectConflict(page, "Topic orders");

  await page.goto(broker.ui("/schemas"));
  await button(page, /^Compatibility/).click();
  await dialog(page).getByLabel("Level").selectOption("NONE");
  await broker.api("PUT", "/config", { compatibility: "FULL" });
  await expectConflict(page, "compatibility level");

  await broker.api("PUT", "/v1/users/ann", { password: "first password" });
  await page.goto(broker.ui("/users"));
  await button(page, "Change password of ann").click();
  await fill(page, { "New password": "second password", "Repeat password": "second password" });
  await broker.api("DELETE", "/v1/users/ann");
  await expectConflict(page, "User ann");
});
