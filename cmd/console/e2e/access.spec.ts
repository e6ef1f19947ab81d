import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import { expect, logIn, test as base } from "./fixtures";
import { button, dialog, fill, rows } from "./ops";
import { createTopic, produce, rows as recordRows } from "./records";

const run = promisify(execFile);

const test = base.extend<{ provider: { issuer: string; certificate: string } }>({
  // Runs tests/oidcprovider, which needs Go to build.
  provider: [
    // eslint-disable-next-line no-empty-pattern -- Playwright requires a destructuring pattern
    async ({}, use, info) => {
      const [binary, certificate, key] = [
        info.outputPath("provider"),
        info.outputPath("tls.pem"),
        info.outputPath("tls.key"),
      ];
      await run("go", ["-C", "../../tests/oidcprovider", "build", "-o", binary, "."]);
      await run("openssl", [
        ...["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=provider"],
        ...["-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key],
      ]);
      const child = spawn(binary, ["-cert", certificate, "-key", key], { stdio: ["pipe", "pipe", "inherit"] });
      const issuer = String(await once(child.stdout, "data")).trim();
      await use({ issuer, certificate });
      child.stdin.end();
      await once(child, "exit");
    },
    { timeout: 600_000 },
  ],
});

test("a user's ACLs are those that apply, and none applies to admin", async ({ page, secureBroker: broker }) => {
  await broker.api("PUT", "/v1/users/ann", { password: "first password" });
  const acls = ["User:ann", "User:anna", "User:*", "Group:ann"].map((principal) => ({
    principal,
    operation: "read",
    resource_type: "topic",
    name: "orders",
  }));
  await broker.api("POST", "/v1/acls", { acls });
  await logIn(page, broker, "/users");
  await page.getByRole("link", { name: "Show ACLs" }).click();
  await expect(rows(page, "ACLs")).toHaveText([/^User:\*allow/, /^User:annallow/]);
  await button(page, "Show all ACLs").click();
  await expect(rows(page, "ACLs")).toHaveCount(4);

  await page.goto(broker.ui("/users"));
  await button(page, "Create user").click();
  await fill(page, { Name: "admin" });
  await expect(dialog(page)).toContainText("User:admin is the superuser");
  await page.goto(broker.ui("/acls?for=User:admin"));
  await expect(page.getByText("User:admin is the superuser")).toBeVisible();
  await expect(page.getByText("No ACLs")).toBeVisible();
});

test.describe(() => {
  test.use({ ignoreHTTPSErrors: true }); // the provider's certificate is self-signed

  test("an OIDC token logs in, with the permissions of its groups", async ({
    page,
    request,
    provider,
    startBroker,
  }) => {
    const args = ["--oidc-issuer", provider.issuer, "--oidc-audience", "wasmill", "--oidc-ca", provider.certificate];
    const broker = await startBroker({ auth: true, args });
    for (const topic of ["masked", "raw"]) {
      await createTopic(broker, topic);
      await produce(broker, topic, [{ value: `in ${topic}` }]);
    }
    const acl = { principal: "Group:analysts", operation: "read", resource_type: "topic", name: "masked" };
    await broker.api("POST", "/v1/acls", { acls: [acl] });
    async function tokenFor(scope: string): Promise<string> {
      const form = { grant_type: "client_credentials", client_id: "alice", client_secret: "any", scope };
      const response = await request.post(`${provider.issuer}/oauth/token`, { form });
      return ((await response.json()) as { access_token: string }).access_token;
    }

    await page.goto(broker.ui("/topics"));
    await page.getByRole("tab", { name: "Token" }).click();
    await page.getByLabel("Access token").fill(await tokenFor("aud:other group:analysts"));
    await button(page, "Log in").click();
    await expect(page.getByRole("alert")).toBeVisible();

    await logIn(page, broker, "/topics", await tokenFor("aud:wasmill group:analysts"));
    await expect(page.getByText("oidc:alice")).toBeVisible();
    await expect(rows(page, "Topics")).toHaveText([/^masked/]);
    await page.goto(broker.ui("/topics/masked/records"));
    await expect(recordRows(page)).toContainText(["in masked"]);
    await page.goto(broker.ui("/topics/raw/records"));
    await expect(page.getByText(/User:oidc:alice lacks the permission/).first()).toBeVisible();
  });
});
