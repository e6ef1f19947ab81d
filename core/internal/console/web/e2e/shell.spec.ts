import { checkAccessibility, expect, logIn, screenshot, test } from "./fixtures";

test("logs in", async ({ page, secureBroker, cluster }) => {
  await secureBroker.cli(["topic", "create", "orders"]);
  await logIn(page, secureBroker);
  await expect(page.getByRole("heading", { name: "Overview" })).toBeVisible();
  await checkAccessibility(page);
  await screenshot(page, "overview");
  await cluster[1].kill();
  await cluster[1].start();
});
