import { checkAccessibility, expect, screenshot, test } from "./fixtures";
import { button, dialog, press, rows, submit } from "./ops";

test("a rebuild is started, shown and canceled", async ({ page, broker }) => {
  const config = { "cleanup.policy": "compact" };
  for (const name of ["stock", "scarce"]) await broker.api("POST", "/v1/topics", { name, partitions: 1, config });
  await broker.api("POST", "/v1/topics/stock/records", { records: [{ key: "bolts", value: { units: 3 } }] });
  const stages = [{ module: "filter", config: { keep: "value.units < 5" } }];
  await broker.api("PUT", "/v1/derivations/scarce", { topic: "stock", output: "scarce", stages });
  const described = () => broker.api<{ id: number; rebuild?: object }>("GET", "/v1/derivations/scarce");
  const { id } = await described();

  const failing = [{ module: "compute", config: { set: { x: "value.units + 'a'" } } }];
  await broker.api("POST", "/v1/derivations/scarce/rebuild", { stages: failing });
  await page.goto(broker.ui("/derivations"));
  await expect(rows(page, "Derivations")).toContainText([/Rebuild: paused, 0 of 1/]);
  await checkAccessibility(page);
  await screenshot(page, "rebuild");
  await button(page, "Cancel the rebuild of scarce").click();
  await submit(page, "Keep the old version");
  await expect(page.getByRole("progressbar", { name: "Rebuild of scarce" })).toBeHidden();
  expect((await described()).id).toBe(id);

  await button(page, "Rebuild scarce").click();
  await submit(page, "Rebuild");
  await expect.poll(async () => (await described()).id).not.toBe(id);
  expect(await broker.cli(["consume", "scarce"])).toBe('{"units":3}\n');

  await broker.api("PUT", "/v1/derivations/other", { topic: "stock", output: "scarce", stages });
  await button(page, "Rebuild scarce").click();
  await press(page, "Rebuild");
  await expect(dialog(page)).toContainText("has another writer");
});
