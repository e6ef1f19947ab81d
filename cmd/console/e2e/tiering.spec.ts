import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkAccessibility, expect, screenshot, test } from "./fixtures";
import { stat } from "./ops";
import { createTopic } from "./records";

test("a tiered topic shows its remote size and the errors of the store, also on the overview", async ({
  page,
  startBroker,
}) => {
  const directory = mkdtempSync(join(tmpdir(), "wasmill-tier-"));
  const store = join(directory, "store");
  const broker = await startBroker({ args: ["--tier-store", store, "--maintain-every", "100ms"] });
  await createTopic(broker, "history", 1, { "remote.storage.enable": "true", "segment.bytes": "65536" });
  const fill = async () => {
    for (let n = 0; n < 4; n++)
      await broker.api("POST", "/v1/topics/history/records", "x".repeat(50_000), "text/plain");
  };
  await fill();
  await expect.poll(() => broker.api("GET", "/v1/topics/history")).toHaveProperty("remote_bytes");
  await page.goto(broker.ui("/topics/history"));
  const partitions = page.getByRole("table", { name: "Tiered storage" });
  await expect(partitions).toContainText("Healthy");
  await expect(page.getByText("Remote size").first().locator("..")).toContainText(/\d KiB/);

  renameSync(store, `${store}.moved`);
  writeFileSync(store, "");
  await fill();
  await expect(partitions).toContainText("not a directory");
  await checkAccessibility(page);
  await screenshot(page, "topic-tiered");

  await page.goto(broker.ui("/"));
  await expect(stat(page, "Health")).toHaveText("Degraded");
  await expect(page.getByRole("alert").filter({ hasText: /Tier store history.*not a directory/ })).toBeVisible();
  rmSync(store);
  renameSync(`${store}.moved`, store);
  await expect(stat(page, "Health")).toHaveText("Healthy", { timeout: 120_000 });
  await broker.kill();
  rmSync(directory, { recursive: true });
});
