import { checkAccessibility, expect, screenshot, test } from "./fixtures";
import { badge, createTopic, produce, rows } from "./records";

test("searches in the broker and says how far it got", async ({ page, broker }) => {
  await createTopic(broker, "orders", 2);
  const orders = Array.from({ length: 600 }, (_, n) => ({ partition: n % 2, value: { n } }));
  await produce(broker, "orders", [...orders, { partition: 1, value: "no JSON" }]);
  await page.goto(broker.ui("/topics/orders/records?from=earliest"));
  const [condition, bar] = [page.getByLabel("Condition"), page.getByRole("progressbar", { name: "Search progress" })];

  await condition.fill("value.n >= 200");
  await expect(page.getByText("Showing 100 of 300 records searched")).toBeVisible();
  await expect(page.getByText("Next offsets: 0:150,1:150")).toBeVisible();
  await expect(bar).toHaveAttribute("value", "49");
  await page.getByRole("button", { name: "Load more" }).click();
  await expect(page.getByText("Showing 200 of 400 records searched")).toBeVisible();

  await condition.fill("value.n == 599");
  await expect(rows(page)).toHaveText([/"n":599/]);
  await expect(badge(page)).toHaveText("End reached");
  await expect(bar).toHaveAttribute("value", "100");
  await expect(page.getByText("could not be evaluated for 1 record, such as partition 1, offset 300")).toBeVisible();
  await checkAccessibility(page);
  await screenshot(page, "records-search");

  await condition.fill("value.n ==");
  await expect(page.getByText(/the condition is invalid/i)).toBeVisible();
});
