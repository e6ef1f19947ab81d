import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import type { Page } from "@playwright/test";
import { checkAccessibility, expect, logIn, screenshot, test, type Broker } from "./fixtures";
import { button, confirm, dialog, fill, rows, stat, submit, tokenWith } from "./ops";
import { createTopic, produce, pushScript } from "./records";

const alert = (page: Page, hasText: string | RegExp) => page.getByRole("alert").filter({ hasText });

/** The problems that "wasmill status" prints. */
async function status(broker: Broker): Promise<{ what: string; name: string; error: string }[]> {
  const output = await broker.cli(["status", "--json"]).catch(({ stdout }: { stdout: string }) => stdout);
  return (JSON.parse(output) as { problems: [] }).problems;
}

async function withEndpoint(handle: RequestListener, use: (address: string) => Promise<void>): Promise<void> {
  const server = createServer(handle).listen(0, "127.0.0.1");
  await once(server, "listening");
  try {
    await use(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.close();
  }
}

/** Fails if a table scrolls sideways, or cuts off the text of a cell. */
async function expectReadable(page: Page, table: string): Promise<void> {
  const clipped = await page
    .getByRole("table", { name: table })
    .evaluate((element) =>
      [element.parentElement!, ...element.querySelectorAll("th, td, td :not(.visually-hidden)")]
        .filter(({ scrollWidth, clientWidth }) => clientWidth > 0 && scrollWidth > clientWidth)
        .map(({ textContent }) => textContent),
    );
  expect(clipped).toEqual([]);
}

test("the overview has the problem of a queue whose topic was re-created", async ({ page, secureBroker: broker }) => {
  await createTopic(broker, "mails");
  await broker.api("PUT", "/v1/queues/mailer", { topic: "mails" });
  await logIn(page, broker);
  await expect(stat(page, "Health")).toHaveText("Healthy");
  await broker.api("DELETE", "/v1/topics/mails");
  await createTopic(broker, "mails");
  const problems = await status(broker);
  expect(problems).toMatchObject([{ what: "queue", name: "mailer" }]);
  await expect(stat(page, "Health")).toHaveText("Degraded");
  await expect(page.getByRole("alert")).toHaveText(`Queue mailer: ${problems[0]?.error}`);
  await page.getByRole("link", { name: "Queue mailer" }).click();
  await expect(stat(page, "Leased")).toBeVisible();
  await expect(alert(page, "Queue mailer")).toBeVisible();

  // A user sees only the problems of the resources that it may describe.
  const token = await tokenWith(broker, "User:oncall", [
    { operation: "describe", resource_type: "topic", name: "mails" },
  ]);
  const listed = async () =>
    (await fetch(`${broker.url}/v1/problems`, { headers: { Authorization: `Bearer ${token}` } })).json();
  expect(await listed()).toEqual({ problems: [] });
  await tokenWith(broker, "User:oncall", [{ operation: "describe", resource_type: "queue", name: "mailer" }]);
  expect(await listed()).toMatchObject({ problems: [{ kind: "queue", name: "mailer" }] });
});

test("a stopped view and late records are problems", async ({ page, broker }) => {
  for (const name of ["orders", "counts"]) await createTopic(broker, name);
  await pushScript(broker, "check", "r.json() === 2 ? out.reject(1, 'two') : out.keep()");
  await broker.api("PUT", "/v1/views/valid", { topic: "orders", stages: [{ module: "check" }] });
  await broker.cli(["module", "push", "--builtin", "aggregate"]);
  await broker.api("PUT", "/v1/derivations/counter", {
    topic: "orders",
    output: "counts",
    stages: [{ module: "aggregate", config: { size: "1m" }, on_error: "dead_letter", dead_letter_topic: "late" }],
  });
  const now = Date.now();
  await produce(broker, "orders", [
    { key: "a", value: 1, timestamp: now },
    { key: "a", value: 2, timestamp: now - 3_600_000 },
  ]);
  const read = () => broker.api("GET", "/v1/topics/valid/partitions/0/records?offset=1");
  await expect(read()).rejects.toThrow("offset 1");

  await page.goto(broker.ui("/"));
  await expect(alert(page, /View valid: readers stop at offset 1.*two/)).toBeVisible();
  await expect(page.getByText("its results lack 1 late record; see the dead-letter topic late")).toBeVisible();
  await button(page, "Skip the record of view valid").click();
  await submit(page, "Skip and continue");
  await read();
  await broker.cli(["topic", "purge", "late", "--before", "latest"]);
  await expect(stat(page, "Health")).toHaveText("Healthy");
});

test("a stopped broker has a cause, a remedy and maintenance mode", async ({ page, cluster: [first, , third] }) => {
  await page.setViewportSize({ width: 1280, height: 800 });
  await expect(() => first.api("POST", "/v1/topics", { name: "orders", partitions: 12, replication: 3 })).toPass();
  await page.goto(first.ui("/brokers"));
  await expect(rows(page, "Brokers").filter({ hasText: "voter" })).toHaveCount(2);
  await expect(stat(page, "Health")).toHaveText("Healthy");
  await expectReadable(page, "Brokers");

  await third.kill();
  const problem = alert(page, "Broker 3: it cannot be reached");
  await expect(problem).toContainText("Start it");
  await problem.getByRole("button", { name: "Start maintenance of broker 3" }).click();
  await checkAccessibility(page);
  await submit(page, "Start maintenance");
  await expect(problem.getByRole("button")).toHaveCount(0);
  await screenshot(page, "brokers-stopped");
  await third.start();
  await expect(rows(page, "Brokers").last()).toContainText("Maintenance");
  await expectReadable(page, "Brokers");
  await button(page, "End maintenance of broker 3").click();
  await submit(page, "End maintenance");
  await expect(rows(page, "Brokers").last()).toContainText("Serving");
  await expect(stat(page, "Health")).toHaveText("Healthy");
});

test("a blocked drain says why", async ({ page, cluster: [first, , third] }) => {
  await page.goto(first.ui("/brokers"));
  await expect(rows(page, "Brokers").filter({ hasText: "voter" })).toHaveCount(2);
  await first.api("POST", "/v1/topics", { name: "pairs", partitions: 3, replication: 2 });
  await third.kill();
  await button(page, "Drain broker 3").click();
  await confirm(page, "3", "Drain");
  const problem = alert(page, /moves are blocked: partitions of pairs have no majority without broker 3.*Start it/s);
  await expect(problem).toBeVisible();
  await screenshot(page, "brokers-blocked");
  await third.start();
  await expect(problem).toBeHidden();
});

test("a record for which the endpoint responds 500 can be skipped", async ({ page, startBroker }) => {
  const endpoint: RequestListener = (request, response) =>
    request.resume().on("end", () => response.writeHead(request.headers["wasmill-offset"] === "1" ? 500 : 200).end());
  await withEndpoint(endpoint, async (address) => {
    const broker = await startBroker({ args: ["--allow-outbound", address] });
    await createTopic(broker, "orders");
    await produce(broker, "orders", [{ value: 0 }, { value: 1 }, { value: 2 }]);
    await broker.api("PUT", "/v1/sinks/billing", { topic: "orders", http: { url: `http://${address}` } });
    await page.goto(broker.ui("/connectors/sink/billing"));
    await button(page, "Skip the record of sink billing").click();
    await expect(dialog(page)).toContainText(/offset 1 of orders.*discards the record/s);
    await submit(page, "Skip and continue");
    await expect(stat(page, "Skipped")).toHaveText("1");
    await expect(stat(page, "Lag")).toHaveText("0");
    await expect(page.getByRole("alert")).toHaveCount(0);
  });
});

test("the sinks of a deleted user are named, and can be taken over", async ({ page, startBroker }) => {
  const endpoint: RequestListener = (request, response) => request.resume().on("end", () => response.end());
  await withEndpoint(endpoint, async (address) => {
    const broker = await startBroker({ auth: true, args: ["--allow-outbound", address] });
    await createTopic(broker, "orders");
    await broker.api("PUT", "/v1/users/ann", { password: "a long password" });
    const token = await tokenWith(broker, "User:ann", [
      { operation: "read", resource_type: "topic", name: "orders" },
      { operation: "alter", resource_type: "sink", name: "billing" },
    ]);
    const created = await fetch(`${broker.url}/v1/sinks/billing`, {
      method: "PUT",
      headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" },
      body: JSON.stringify({ topic: "orders", http: { url: `http://${address}` } }),
    });
    expect(created.status).toBe(201);
    await logIn(page, broker, "/users");
    await button(page, "Delete user ann").click();
    await expect(dialog(page)).toContainText("will halt: sink billing.");
    await confirm(page, "ann");

    await produce(broker, "orders", [{ value: 1 }]);
    for (const path of ["/", "/connectors/sink/billing"]) {
      await page.goto(broker.ui(path));
      await expect(alert(page, "Sink billing")).toContainText("--take-over");
      await button(page, "Resume sink billing").click();
      await expect(dialog(page)).toContainText(`It connects orders with http://${address}`);
    }
    await submit(page, "Take over and resume");
    await expect(stat(page, "Delivered")).toHaveText("1");
    await expect(page.getByText("User:admin").last()).toBeVisible();
    expect(await status(broker)).toEqual([]);
  });
});

test("dead letters open in the topic that has the letter", async ({ page, broker }) => {
  for (const name of ["orders", "priced", "kept", "jobs-dead"]) await createTopic(broker, name);
  await broker.api("PUT", "/v1/queues/jobs", { topic: "orders", dead_letter_topic: "jobs-dead" });
  await pushScript(broker, "currency", "out.reject(1, 'no currency')");
  await produce(broker, "orders", [{ value: 1 }]);
  await broker.api("PUT", "/v1/derivations/price", {
    topic: "orders",
    output: "priced",
    stages: [{ module: "currency" }],
  });
  await page.goto(broker.ui("/topics/orders"));
  await button(page, "Dead-letter the record of derivation price").click();
  await fill(page, { "Dead-letter topic": "kept" });
  await submit(page, "Dead-letter and resume");
  await expect.poll(() => broker.api("GET", "/v1/topics/kept")).toMatchObject({ records: 1 });
  await page.getByRole("link", { name: "Dead letters" }).click();
  await expect(rows(page, "Dead letters")).toContainText(["no currency"]);
  await expect(page.getByLabel("Dead-letter topic")).toHaveValue("kept");
});

test("derivations are readable at 1280 pixels", async ({ page, broker }) => {
  await page.setViewportSize({ width: 1280, height: 800 });
  const [name, topic, output] = [
    "pay-derivation-by-merchant",
    "payments.authorized.v2",
    "payments_by_merchant_and_hour",
  ];
  for (const each of [topic, output]) await createTopic(broker, each);
  await pushScript(broker, "convert-currencies", "out.reject(1, 'the payment has no currency; '.repeat(6))");
  await produce(
    broker,
    topic,
    Array.from({ length: 12_000 }, (_, value) => ({ value })),
  );
  const stages = [{ module: "convert-currencies" }, { module: "convert-currencies" }];
  await broker.api("PUT", `/v1/derivations/${name}`, { topic, output, stages });
  for (const [path, table] of [
    ["/derivations", "Derivations"],
    [`/topics/${topic}`, "Transforms"],
  ] as const) {
    await page.goto(broker.ui(path));
    await expect(rows(page, table)).toContainText([new RegExp(`${name}.*${output}.*Paused.*12,000`, "s")]);
    await expectReadable(page, table);
    await screenshot(page, `narrow-${table}`);
  }
});
