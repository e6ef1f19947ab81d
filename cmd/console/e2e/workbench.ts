// Setup and locators that the tests of the workbench share.
import { execFile } from "node:child_process";
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import type { Page } from "@playwright/test";
import { expect, test, type Broker } from "./fixtures";
import { button } from "./ops";

export const stage = (page: Page, n: number) => page.getByRole("region", { name: `Stage ${n}`, exact: true });
export const results = (page: Page) => page.getByRole("group", { name: "Results" });
export const record = (page: Page, label: string) =>
  page.getByRole("article", { name: `Record ${label}`, exact: true });
export const deployed = (page: Page) => page.getByRole("region", { name: "Deployed pipeline" });

export async function addPlugin(page: Page, name: string) {
  await button(page, "Built-in").click();
  await page
    .getByRole("dialog")
    .getByRole("button", { name: new RegExp(`^${name} `) })
    .click();
}

export async function replaceText(page: Page, editor: string, text: string) {
  await page.getByRole("textbox", { name: editor }).press("ControlOrMeta+a");
  await page.keyboard.insertText(text);
}

export const writeScript = (page: Page, script: string) => replaceText(page, "JavaScript source", script);

/** Submits the open dialog and returns the command that it showed. */
export async function confirm(page: Page): Promise<string> {
  const dialog = page.getByRole("dialog");
  const submit = dialog.locator("button[type=submit]");
  await expect(submit).toBeEnabled();
  const command = await dialog.getByRole("group", { name: "Equivalent command" }).textContent();
  await submit.click();
  await expect(dialog).toBeHidden();
  return command ?? "";
}

export async function runInShell(command: string) {
  const cwd = test.info().outputPath("shell");
  mkdirSync(cwd, { recursive: true });
  const PATH = `${dirname(process.env["WASMILL"] ?? "")}:${process.env["PATH"]}`;
  await promisify(execFile)("sh", ["-c", command], { cwd, env: { PATH, HOME: cwd } });
}

export async function seed(broker: Broker, values: string[], topic = "orders") {
  await broker.api("POST", "/v1/topics", { name: topic, partitions: 1 });
  if (values.length > 0)
    await broker.api("POST", `/v1/topics/${topic}/records`, { records: values.map((value) => ({ value })) });
}

/** The stored objects as text, which keeps long numbers, without times and counters. */
export async function configuration(broker: Broker): Promise<string[]> {
  const paths = ["modules", "views", "derivations", "topics/orders/pipeline"];
  const texts = await Promise.all(paths.map(async (path) => (await fetch(`${broker.url}/v1/${path}`)).text()));
  const volatile = /,"(\w+_at|request_id)":"[^"]*"|,"(stats|progress)":\[[^\]]*\]|,"comparison":\{[^}]*\}/g;
  const account = /,"account":\{(?:[^{}]|\{[^{}]*\})*\}/g;
  // The CLI's JSON encoder escapes angle brackets.
  return texts.map((text) =>
    text.replace(volatile, "").replace(account, "").replaceAll("\\u003c", "<").replaceAll("\\u003e", ">"),
  );
}
