import type { Page } from "@playwright/test";
import { checkAccessibility, expect, logIn, screenshot, test } from "./fixtures";
import { button, confirm, createShop, dialog, fill, press, rows, stat, submit, tokenWith } from "./ops";

async function inspect(page: Page, name: string): Promise<void> {
  await checkAccessibility(page);
  await screenshot(page, name);
}

const open = (page: Page, name: string) => page.getByRole("link", { name, exact: true }).first().click();

test("topics are listed, created, changed and deleted", async ({ page, broker }) => {
  await createShop(broker);
  await page.goto(broker.ui("/topics"));
  await expect(rows(page, "Topics")).toHaveCount(6);
  await inspect(page, "topics");
  await page.getByLabel("Filter topics").fill("__");
  await expect(page.getByText("No matches")).toBeVisible();
  await page.getByLabel("Show internal topics").check();
  await expect(rows(page, "Topics")).toContainText(["__consumer_groups", "__work_queues"]);

  await button(page, "Create topic").click();
  await fill(page, { Name: "<b>no</b>", Partitions: "2" });
  await press(page, "Create");
  await expect(dialog(page).getByRole("alert")).toContainText('"<b>no</b>" is invalid');
  await fill(page, { Name: "payments" });
  await submit(page, "Create");
  await expect(rows(page, "Partitions")).toHaveCount(2);

  const config = async () => (await broker.api<{ config: object }>("GET", "/v1/topics/payments")).config;
  await button(page, "Edit settings").click();
  await fill(page, { flush: "never" });
  await press(page, "Save");
  await expect(dialog(page).getByRole("alert")).toContainText("flush");
  await fill(page, { flush: "relaxed", "retention.bytes": "9007199254740993", Partitions: "3" });
  await expect(dialog(page)).toContainText("can permanently delete records");
  await expect(button(page, "Save")).toBeInViewport({ ratio: 0.9 });
  await inspect(page, "topic-settings");
  await confirm(page, "payments", "Save");
  await expect(rows(page, "Partitions")).toHaveCount(3);
  expect(await config()).toEqual({ flush: "relaxed", "retention.bytes": "9007199254740993" });
  await button(page, "Edit settings").click();
  await fill(page, { flush: "" });
  await submit(page, "Save");
  expect(await config()).toEqual({ "retention.bytes": "9007199254740993" });
  await button(page, "Delete topic").click();
  await confirm(page, "payments");
  await expect(rows(page, "Topics")).toHaveCount(6);

  await open(page, "orders");
  await expect(stat(page, "Records")).toHaveText("80");
  await expect(rows(page, "Transforms")).toContainText([
    /Pipeline.*redact → route.*orders-invalid.*90 stored, 10 dead-lettered.*refunds/,
    "orders-masked",
    "orders-clean",
  ]);
  await inspect(page, "topic");
  await button(page, "Delete topic").click();
  await fill(page, { "Type orders to confirm": "orders" });
  await press(page, "Delete");
  await expect(dialog(page).getByRole("alert")).toContainText("TOPIC_IN_USE");
  await press(page, "Cancel");
  await button(page, "Pause clean").click();
  await expect(rows(page, "Transforms").last()).toContainText("Paused");
  for (const [kind, name] of [
    ["derivation", "clean"],
    ["view", "orders-masked"],
    ["pipeline", "orders"],
  ] as const) {
    await button(page, `Delete ${kind} ${name}`).click();
    await confirm(page, name);
  }
  await expect(page.getByText("No transforms")).toBeVisible();
});

test("a topic shows the replica of a killed broker as out of sync", async ({ page, cluster: [first, , third] }) => {
  await expect(() => first.api("POST", "/v1/topics", { name: "orders", partitions: 3, replication: 3 })).toPass();
  await first.api("POST", "/v1/topics", { name: "unreplicated", partitions: 3, replication: 1 });
  await page.goto(first.ui("/topics/orders"));
  await expect(rows(page, "Partitions").filter({ hasText: "Healthy" })).toHaveCount(3);
  await third.kill();
  await expect(rows(page, "Partitions").filter({ hasText: /Under-replicated.*3 \(out of sync\)/ })).toHaveCount(3);
  await screenshot(page, "topic-replicas");
  await page.goto(first.ui("/topics/unreplicated"));
  await expect(page.getByRole("group", { name: "Records" })).toContainText("Incomplete: 1 partition unavailable");
  await expect(rows(page, "Partitions").filter({ hasText: "out of sync" })).toContainText(["–––"]);
  for (const list of ["/topics", "/groups"]) {
    await page.goto(first.ui(list));
    await expect(page.getByText("Counts and lag may be too low: 1 unreachable broker")).toBeVisible();
  }
});

test("a group's reset matches its preview", async ({ page, broker }) => {
  await broker.api("POST", "/v1/topics", { name: "orders", partitions: 2 });
  const start = Math.floor(Date.now() / 60_000 - 60) * 60_000;
  const records = Array.from({ length: 20 }, (_, n) => ({ value: n, partition: n % 2, timestamp: start + n * 60_000 }));
  await broker.api("POST", "/v1/topics/orders/records", { records });
  const position = await broker.api("POST", "/v1/groups/billing/join", {
    member: "worker-1",
    topics: ["orders"],
    session_timeout_ms: 300_000,
  });
  const offsets = async () =>
    (await broker.api<{ partitions: { offset: number }[] }>("GET", "/v1/groups/billing")).partitions.map(
      (p) => p.offset,
    );

  await page.goto(broker.ui("/groups"));
  await expect(rows(page, "Groups")).toContainText([/billing.*20$/]);
  await inspect(page, "groups");
  await open(page, "billing");
  await expect(rows(page, "Members")).toContainText(["worker-1"]);
  await expect(rows(page, "Partitions")).toContainText([/worker-1.*10$/, /worker-1.*10$/]);
  await inspect(page, "group");
  await broker.api("POST", "/v1/groups/billing/leave", position);

  const predicted = rows(page, "Preview").locator("td:nth-child(4)");
  await button(page, "Reset offsets").click();
  await dialog(page).getByLabel("Reset to").selectOption("latest");
  await expect(predicted).toHaveText(["10", "10"]);
  await dialog(page).getByLabel("Reset to").selectOption("time");
  await fill(page, { "Local time": "2100-01-01T00:00" });
  await expect(predicted).toHaveText(["10", "10"]);
  await fill(page, { "Local time": new Date(start + 7 * 60_000).toISOString().slice(0, 16) });
  await expect(predicted).toHaveText(["4", "3"]);
  await screenshot(page, "group-reset");
  await confirm(page, "billing", "Reset");
  expect(await offsets()).toEqual([4, 3]);
  await expect(stat(page, "Lag")).toHaveText("13");

  await button(page, "Reset offsets").click();
  await dialog(page).getByLabel("Partition", { exact: true }).selectOption("1");
  await dialog(page).getByLabel("Reset to").selectOption("offset");
  await fill(page, { Offset: "-4", "Type billing to confirm": "billing" });
  await expect(button(page, "Reset")).toBeDisabled();
  await fill(page, { Offset: "9223372036854775807" });
  await expect(rows(page, "Preview")).toContainText(["Skips 7"]);
  await submit(page, "Reset");
  expect(await offsets()).toEqual([4, 10]);

  await button(page, "Delete group").click();
  await confirm(page, "billing");
  await expect(page.getByText("No consumer groups")).toBeVisible();
});

test("queues are created, changed and deleted", async ({ page, broker }) => {
  for (const name of ["mails", "mails-failed"]) await broker.api("POST", "/v1/topics", { name });
  await broker.api("POST", "/v1/topics/mails/records", { records: [{ value: 1 }, { value: 2 }, { value: 3 }] });
  await page.goto(broker.ui("/queues"));
  await button(page, "Create queue").click();
  await fill(page, {
    Name: "mailer",
    "Source topic or view": "mails",
    "Dead-letter topic": "mails-failed",
    "Lease (ms)": "600000",
  });
  await submit(page, "Create");
  await broker.api("POST", "/v1/queues/mailer/receive", {});
  await button(page, "Edit settings").click();
  await fill(page, { "Maximum deliveries": "3" });
  await submit(page, "Save");
  await expect(stat(page, "Leased")).toHaveText("1");
  await expect(stat(page, "Available")).toHaveText("2");
  await inspect(page, "queue");

  await open(page, "Queues");
  await expect(rows(page, "Queues")).toContainText(["mails-failed"]);
  await inspect(page, "queues");
  await button(page, "Create queue").click();
  await fill(page, { Name: "mailer", "Source topic or view": "mails" });
  await press(page, "Create");
  await expect(dialog(page).getByRole("alert")).toContainText("already exists");
  await press(page, "Cancel");
  expect(await broker.api("GET", "/v1/queues/mailer")).toMatchObject({
    lease_ms: 600_000,
    max_deliveries: 3,
    dead_letter_topic: "mails-failed",
  });

  await open(page, "mailer");
  await button(page, "Delete queue").click();
  await confirm(page, "mailer");
  await expect(page.getByText("No queues")).toBeVisible();
});

test("schemas evolve under their compatibility level", async ({ page, broker }) => {
  const subject = "shop/<b>order</b> 100%25?#é";
  const url = `/subjects/${encodeURIComponent(subject)}/versions`;
  const avro = (...more: object[]) =>
    JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type: "long" }, ...more] });
  await broker.api("POST", "/subjects/users-value/versions", {
    schemaType: "PROTOBUF",
    schema: 'syntax = "proto3"; message User { string mail = 1; }',
  });
  await page.goto(broker.ui("/schemas"));
  await button(page, "Register schema").click();
  await fill(page, { Subject: subject, Definition: "{" });
  await press(page, "Register");
  await expect(dialog(page).getByRole("alert")).toContainText(/invalid/i);
  await fill(page, { Definition: avro() });
  await submit(page, "Register");
  await page.reload();
  await expect(page.getByRole("heading", { level: 1 })).toHaveText(subject);

  await button(page, "New version").click();
  await fill(page, { Definition: avro({ name: "total", type: "double" }) });
  await button(page, "Check compatibility").click();
  await expect(dialog(page)).toContainText("The schema is incompatible");
  await screenshot(page, "schema-register");
  await press(page, "Cancel");
  await button(page, "Compatibility: BACKWARD (global)").click();
  await dialog(page).getByLabel("Level").selectOption("FORWARD");
  await submit(page, "Save");
  await button(page, "New version").click();
  await fill(page, { Definition: avro({ name: "total", type: "double" }) });
  await submit(page, "Register");
  await expect(stat(page, "Version")).toHaveText("2");
  await page.getByLabel("Compare with version 1").check();
  await expect(page.locator("ins")).toContainText('"total"');
  await inspect(page, "schema");
  await button(page, "Compatibility: FORWARD").click();
  await dialog(page).getByLabel("Level").selectOption("");
  await submit(page, "Save");
  await expect(button(page, "Compatibility: BACKWARD (global)")).toBeVisible();

  await button(page, "Delete version").click();
  await dialog(page).getByLabel("Delete permanently").check();
  await confirm(page, subject);
  await expect(stat(page, "Version")).toHaveText("1");
  expect(await broker.api("GET", `${url}?deleted=true`)).toEqual([1]);
  await open(page, "Schemas");
  await expect(rows(page, "Subjects")).toContainText(["Avro", "Protobuf"]);
  await inspect(page, "schemas");
  await open(page, subject);
  await button(page, "Delete subject").click();
  await confirm(page, subject);
  await expect(rows(page, "Subjects")).toContainText(["users-value"]);
  expect(await broker.api("GET", "/subjects")).toEqual(["users-value"]);
});

test("an admin manages users, tokens and ACLs", async ({ page, secureBroker: broker }) => {
  const status = async (Authorization: string, path = "/v1/auth/whoami") =>
    (await fetch(broker.url + path, { headers: { Authorization } })).status;
  await broker.api("POST", "/v1/topics", { name: "team-orders" });
  await logIn(page, broker, "/users");
  await button(page, "Create user").click();
  await fill(page, { Name: "analyst", "New password": "first password", "Repeat password": "other" });
  await press(page, "Create");
  await expect(dialog(page).getByRole("alert")).toContainText("do not match");
  await fill(page, { "Repeat password": "first password" });
  await submit(page, "Create");
  await button(page, "Change password of analyst").click();
  await fill(page, { "New password": "second password", "Repeat password": "second password" });
  await submit(page, "Save");
  await button(page, "Create user").click();
  await fill(page, { Name: "analyst", "New password": "third password", "Repeat password": "third password" });
  await press(page, "Create");
  await expect(dialog(page).getByRole("alert")).toContainText("already exists");
  await press(page, "Cancel");
  expect(await status(`Basic ${btoa("analyst:second password")}`)).toBe(200);

  await button(page, "Create token").click();
  await fill(page, { Principal: "analyst", Description: "Nightly <i>export</i>" });
  await submit(page, "Create");
  const bearer = `Bearer ${await page.getByRole("group", { name: "New token" }).innerText()}`;
  await press(page, "Close");
  const token = rows(page, "Tokens").filter({ hasText: "Nightly <i>export</i>" });
  await expect(token).toBeVisible();
  await inspect(page, "users");
  expect(await status(bearer, "/v1/topics/team-orders")).toBe(403);

  await open(page, "Show ACLs");
  await button(page, "Create ACL").click();
  await fill(page, { Principal: "analyst", "Resource name": "team-*" });
  await dialog(page).getByLabel("Resource type").selectOption("All types of a role");
  await dialog(page).getByLabel("Operation or role").selectOption("role:consumer");
  await screenshot(page, "acl-create");
  await submit(page, "Create");
  await expect(rows(page, "ACLs")).toHaveCount(4);
  await inspect(page, "acls");
  expect(await status(bearer, "/v1/topics/team-orders")).toBe(200);
  await button(page, "Delete User:analyst allow read on topic team-*").click();
  await confirm(page, "User:analyst");
  expect(await status(bearer, "/v1/topics/team-orders")).toBe(403);

  await open(page, "Users");
  await token.getByRole("button").click();
  await confirm(page, "User:analyst", "Revoke");
  expect(await status(bearer)).toBe(401);
  await button(page, "Delete user analyst").click();
  await confirm(page, "analyst");
  await expect(page.getByText("No users")).toBeVisible();
});

test("a user with few permissions sees only what is allowed", async ({ page, secureBroker: broker }) => {
  await createShop(broker);
  const token = await tokenWith(broker, "User:reader", [
    { operation: "read", resource_type: "topic", name: "orders" },
    { operation: "read", resource_type: "view", name: "orders-masked" },
  ]);
  const denied = page.getByText("Permission denied");
  await logIn(page, broker, "/topics?internal=1", token);
  await expect(rows(page, "Topics")).toHaveText([/^ordersPipeline/]);
  await expect(rows(page, "Views")).toContainText([/orders-masked.*Stages hidden/]);
  await button(page, "Create topic").click();
  await fill(page, { Name: "mine" });
  await press(page, "Create");
  await expect(dialog(page).getByRole("alert")).toContainText("AUTHORIZATION_FAILED");
  await press(page, "Cancel");

  await open(page, "orders");
  await expect(stat(page, "Records")).toHaveText("80");
  await expect(page.getByText("You lack permission to describe it")).toBeVisible();
  await expect(button(page, "Delete topic")).toBeDisabled();
  await expect(button(page, "Edit settings")).toBeDisabled();
  await open(page, "Show flow");
  await expect(page.getByText("You lack permission to describe some pipelines")).toBeVisible();
  await expect(page.locator("[data-node]")).toHaveCount(3);

  for (const [link, text] of [
    ["Groups", "No consumer groups"],
    ["Queues", "No queues"],
    ["Schemas", "No schemas"],
    ["Users", "Permission denied"],
  ] as const) {
    await open(page, link);
    await expect(page.getByText(text)).toBeVisible();
  }
  await expect(rows(page, "Tokens")).toContainText(["This session"]);
  await expect(button(page, "Create user")).toBeDisabled();
  await screenshot(page, "users-forbidden");
  for (const path of [
    "/acls",
    "/topics/clickstream",
    "/groups/analytics",
    "/queues/reviews",
    "/schemas/clickstream-value",
  ]) {
    await page.goto(broker.ui(path));
    await expect(denied).toBeVisible();
  }
});

test("users and ACLs explain that authentication is off", async ({ page, broker }) => {
  await page.goto(broker.ui("/users"));
  await expect(page.getByRole("main")).toContainText(/^UsersAuthentication is off/);
  await screenshot(page, "users-off");
  await open(page, "ACLs");
  await expect(page.getByRole("main")).toContainText(/^ACLsAuthentication is off/);
});
