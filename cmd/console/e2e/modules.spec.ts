import { checkAccessibility, expect, logIn, screenshot, test, type Broker } from "./fixtures";
import { button, confirm, dialog, fill, press, rows, submit, tokenWith } from "./ops";
import { createTopic, pushScript } from "./records";

const markup = "<img src=x onerror=alert(1)>";

/** Creates four versions of the module mask. Version 1 is retired, and the others are in use. */
async function deploy(broker: Broker): Promise<void> {
  for (const topic of ["orders", "copies"]) await createTopic(broker, topic);
  for (const n of [1, 2, 3, 4]) await pushScript(broker, "mask", `out.keep(); /* ${n} ${markup} */`);
  await broker.api(
    "PUT",
    "/v1/topics/orders/pipeline",
    `{"stages":[{"module":"mask@1","config":{"n":9007199254740993,"s":"${markup}"}}]}`,
  );
  await broker.api("PUT", "/v1/topics/orders/pipeline", {
    stages: [{ module: "mask@2" }],
    candidate: { stages: [{ module: "mask@4" }] },
  });
  await broker.api("PUT", "/v1/views/masked", { topic: "orders", stages: [{ module: "mask@3" }] });
  await broker.api("PUT", "/v1/derivations/copy", {
    topic: "orders",
    output: "copies",
    stages: [{ module: "mask@3" }],
  });
}

test("a module lists its versions, their users and their source", async ({ page, broker }) => {
  await page.goto(broker.ui("/modules"));
  await expect(page.getByText("No modules")).toBeVisible();
  await deploy(broker);
  await page.reload();
  await expect(rows(page, "Modules")).toHaveText([/^mask.*pipeline orders.*view masked.*derivation copy/]);
  await checkAccessibility(page);
  await screenshot(page, "modules");
  await page.getByRole("link", { name: "mask", exact: true }).click();
  await expect(rows(page, "Versions")).toHaveText([
    /^4pipeline orders \(candidate\)20/,
    /^3view maskedderivation copy20/,
    /^2pipeline orders20/,
    /^1Unused/,
  ]);
  await checkAccessibility(page);
  await screenshot(page, "module");

  await button(page, "Show the source of mask@2").click();
  await expect(dialog(page)).toContainText(`/* 2 ${markup} */`);
  await page.keyboard.press("Escape");
  await button(page, "Delete mask@3").click();
  await fill(page, { "Type mask@3 to confirm": "mask@3" });
  await press(page, "Delete");
  await expect(dialog(page).getByRole("alert")).toContainText("MODULE_IN_USE");
  await press(page, "Cancel");
  await button(page, "Delete mask@1").click();
  await confirm(page, "mask@1");
  await expect(rows(page, "Versions")).toHaveText([/^4/, /^3/, /^2/]);
  await page.getByRole("link", { name: "view masked" }).click();
  await expect(page.getByRole("heading", { name: /View masked/ })).toBeVisible();
});

test("a rollback shows its target before it is confirmed", async ({ page, broker }) => {
  await deploy(broker);
  const target = dialog(page).getByRole("listitem");
  const confirmation = dialog(page).getByRole("button", { name: "Roll back" });
  await page.goto(broker.ui("/workbench?topic=orders"));
  await button(page, "Roll back").click();
  await expect(dialog(page)).toContainText("The candidate is removed. These stages stay active");
  await expect(target).toHaveText([/^mask@2/]);
  await submit(page, "Roll back");

  await expect(page.getByRole("region", { name: "Deployed pipeline" })).toContainText("version 3");
  await button(page, "Roll back").click();
  await expect(dialog(page)).toContainText("The stages of version 1 replace those of version 3");
  await expect(target).toHaveText([/^mask@1/]);
  await expect(target).toContainText(`{"n":9007199254740993,"s":"${markup}"}`);
  await checkAccessibility(page);
  await screenshot(page, "rollback");
  await submit(page, "Roll back");
  expect(await broker.api("GET", "/v1/topics/orders/pipeline")).toMatchObject({ version: 4, stages: [{ version: 1 }] });

  await broker.api("DELETE", "/v1/modules/mask?version=2");
  await button(page, "Roll back").click();
  await expect(dialog(page).getByRole("alert")).toContainText("modules were deleted: mask@2");
  await expect(confirmation).toBeDisabled();

  await broker.api("PUT", "/v1/topics/copies/pipeline", { stages: [{ module: "mask@1" }] });
  await page.goto(broker.ui("/workbench?topic=copies"));
  await button(page, "Roll back").click();
  await expect(dialog(page).getByRole("alert")).toContainText("no earlier version is kept");
  await expect(confirmation).toBeDisabled();
});

test("a user who cannot see stages is not told that a module is unused", async ({ page, secureBroker: broker }) => {
  await deploy(broker);
  await logIn(page, broker, "/modules/mask", await tokenWith(broker, "User:watcher", [{ role: "monitor" }]));
  await expect(page.getByText("You lack permission to see the stages of some transforms.")).toBeVisible();
  await expect(rows(page, "Versions")).toContainText(Array<string>(4).fill("None visible"));
  await expect(button(page, "Delete mask@1")).toBeDisabled();
  await expect(button(page, "Show the source of mask@1")).toBeDisabled();
  await page.goto(broker.ui("/workbench?topic=orders"));
  await button(page, "Roll back").click();
  await expect(dialog(page)).toContainText(/Cannot show the target of the rollback: .*describe_configs/);
});
