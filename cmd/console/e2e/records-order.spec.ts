import type { Page } from "@playwright/test";
import { expect, test } from "./fixtures";
import { button } from "./ops";
import { createTopic, produce, rows } from "./records";

/** Scrolls through the table, which renders only its visible rows, and returns the number in each row. */
async function listedNumbers(page: Page, count: number): Promise<number[]> {
  const numbers: number[] = [];
  await expect(async () => {
    const visible = await rows(page).evaluateAll((all) => all.map((row) => [row.dataset["index"], row.textContent]));
    for (const [index, text] of visible) numbers[Number(index)] = Number(/record (\d+)!/.exec(text ?? "")?.[1]);
    await rows(page)
      .last()
      .evaluate((row) => row.scrollIntoView());
    expect(numbers).toHaveLength(count);
  }).toPass({ intervals: [50] });
  return numbers;
}

test("the records of four partitions are read in time order, page by page", async ({ page, broker }) => {
  await createTopic(broker, "orders", 4);
  const numbers = Array.from({ length: 260 }, (_, n) => n);
  const start = Date.now() - 3_600_000;
  // Each partition has a long stretch of time to itself, and they share the rest.
  const partitionOf = (n: number) => (n < 180 ? 3 - Math.floor(n / 45) : n % 4);
  await produce(
    broker,
    "orders",
    numbers.map((n) => ({ partition: partitionOf(n), timestamp: start + n * 1000, value: `record ${n}!` })),
  );
  await page.goto(broker.ui("/topics/orders/records?from=earliest"));
  await expect(page.getByText("Showing 100 of 100 records read")).toBeVisible();
  await button(page, "Load more").click();
  await expect(page.getByText("Showing 200 of 200 records read")).toBeVisible();
  await button(page, "Load more").click();
  await expect(page.getByText("Showing 260 of 260 records read")).toBeVisible();
  expect(await listedNumbers(page, numbers.length)).toEqual(numbers);
});
