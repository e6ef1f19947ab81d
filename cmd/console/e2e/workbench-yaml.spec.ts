import { writeFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import { checkAccessibility, expect, screenshot, test, type Broker } from "./fixtures";
import { button, dialog } from "./ops";
import { addPlugin, confirm, replaceText, seed, stage, writeScript } from "./workbench";

test.use({ permissions: ["clipboard-read", "clipboard-write"] });

/** Copies the open dialog's YAML, and applies the text of the clipboard. */
async function apply(page: Page, broker: Broker): Promise<void> {
  await dialog(page).getByRole("button", { name: "Copy", exact: true }).click();
  const file = test.info().outputPath("draft.yaml");
  writeFileSync(file, await page.evaluate(() => navigator.clipboard.readText()));
  await page.keyboard.press("Escape");
  await broker.cli(["apply", "-f", file]);
}

/** The stages of a transform as text, which keeps long numbers, and the hashes of all modules. */
async function deployed(broker: Broker, path: string): Promise<unknown[]> {
  const text = await (await fetch(broker.url + path)).text();
  const { modules } = await broker.api<{ modules: { name: string; sha256: string }[] }>("GET", "/v1/modules");
  const numbers = text.match(/12345678901234567890|0\.1234567890123456789012/g)?.sort();
  return [(JSON.parse(text) as { stages: unknown }).stages, numbers, modules.map((m) => [m.name, m.sha256])];
}

const tricky = [
  "${HOME}",
  "$${HOME}",
  "no",
  "007",
  "1_000",
  "1e3",
  "0o7",
  "2026-01-02",
  "null",
  "~",
  "",
  " a: b # c",
  "a\n b\n\n",
  "\ta\nb",
  "\t<é>\u2028\u0085\u007f",
];
const config = `{"long":12345678901234567890,"fraction":0.1234567890123456789012,"none":null,"empty":{},"flags":[true,[]],
  "<<":{"2":1},"null":1,"\${KEY}":1,"texts":${JSON.stringify(tricky)}}`;

test("applying a copied draft has the same effect as deploying it", async ({ page, broker, startBroker }) => {
  const twin = await startBroker();
  await Promise.all([broker, twin].map((b) => seed(b, ['{"card":"1"}'])));
  const downloads: string[] = [];
  page.on("request", (request) => downloads.push(request.url()));
  async function writeDraft() {
    await page.goto(broker.ui("/workbench?topic=orders"));
    await addPlugin(page, "redact");
    await button(page, "JavaScript").click();
    await writeScript(page, "// a comment \n\n  export const transform = (r, out) => out.keepValue(`${r.value}`);");
    await stage(page, 1).getByRole("tab", { name: "Config" }).click();
    await replaceText(page, "Configuration JSON", config);
    await stage(page, 1).getByRole("tab", { name: "Options" }).click();
    await page.getByLabel("Allowed routes").fill("none");
    await page.getByLabel("Fuel per record").fill("50000000");
  }
  await writeDraft();
  expect(downloads.join()).not.toContain("ManifestDialog");

  for (const [place, action, path] of [
    ["Derivation", "Save as derivation", "/v1/derivations/orders-derived"],
    ["View", "Save as view", "/v1/views/orders-view"],
    ["Write pipeline", "Activate", "/v1/topics/orders/pipeline"],
  ] as const) {
    if (place !== "Derivation") await writeDraft(); // a saved derivation or view takes the draft with it
    await button(page, place).click();
    await button(page, "Copy as YAML").click();
    await expect(dialog(page)).toContainText("builtin: redact");
    if (place === "Derivation") {
      await checkAccessibility(page);
      await screenshot(page, "workbench-yaml");
    }
    await apply(page, twin);
    await button(page, action).click();
    await confirm(page);
    const expected = await deployed(broker, path);
    expect(expected[1]).toHaveLength(2);
    expect(await deployed(twin, path)).toEqual(expected);
  }
  expect(downloads.join()).toContain("ManifestDialog");
});

test("the YAML of a deployed transform keeps its settings and module versions", async ({ page, broker }) => {
  for (const topic of ["orders", "copies"]) await seed(broker, [], topic);
  await broker.api("POST", "/subjects/typed-value/versions", { schema: '"string"' });
  await broker.cli(["module", "push", "--builtin", "redact"]);
  const stages = [{ module: "redact", encode: "subject:typed-value", config: { mask: ["card"] } }];
  await broker.api("PUT", "/v1/topics/orders/pipeline", { stages, all_writes: true });
  const settings = { topic: "orders", output: "copies", start_from: "latest", idle_timeout_ms: 5000 };
  await broker.api("PUT", "/v1/derivations/copy", { ...settings, stages });
  await broker.cli(["derive", "pause", "copy"]);
  await broker.cli(["module", "push", "redact", "--builtin", "filter"]);
  const edited = [{ version: 1, encode: "subject:typed-value", config: { replacement: "edited" } }];
  for (const [query, path, kept] of [
    ["", "/v1/topics/orders/pipeline", { all_writes: true }],
    ["&as=derivation&name=copy", "/v1/derivations/copy", { ...settings, paused: true }],
  ] as const) {
    await page.goto(broker.ui(`/workbench?topic=orders${query}`));
    await page.getByLabel("Replacement").fill("edited");
    await button(page, "Copy as YAML").click();
    await expect(dialog(page)).toContainText("does not contain these stored modules: redact@1");
    await apply(page, broker);
    expect(await broker.api("GET", path)).toMatchObject({ ...kept, stages: edited });
  }
});
