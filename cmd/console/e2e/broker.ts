import { execFile, spawn, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "@playwright/test";

const binary = process.env["WASMILL"] ?? "wasmill";

export interface BrokerOptions {
  auth?: boolean;
  /** More arguments of wasmill serve. */
  args?: string[];
}

/** A broker process on a loopback port, with a temporary data directory. */
export class Broker {
  /** The address of the HTTP API, without a trailing slash. It is the same after a restart. */
  url = "";
  /** The admin token, if authentication is on. */
  readonly token: string | undefined;
  /** The end of what the running process has logged. */
  log = "";
  private readonly directory = mkdtempSync(join(tmpdir(), "wasmill-console-"));
  private process: ChildProcess | undefined;

  constructor(private readonly options: BrokerOptions = {}) {
    this.token = options.auth ? randomBytes(24).toString("hex") : undefined;
  }

  private environment(extra: Record<string, string | undefined>): NodeJS.ProcessEnv {
    return { PATH: process.env["PATH"], HOME: this.directory, ...extra };
  }

  /** Starts the broker, or restarts it after kill, and waits until it is ready. */
  async start(): Promise<void> {
    const address = this.url ? new URL(this.url).host : "127.0.0.1:0";
    const args = ["serve", "--data", join(this.directory, "data"), "--http", address, "--peer", "127.0.0.1:0"];
    args.push("--kafka=off", ...(this.options.auth ? ["--auth"] : []), ...(this.options.args ?? []));
    const child = spawn(binary, args, { env: this.environment({ WASMILL_ADMIN_TOKEN: this.token }) });
    this.process = child;
    this.log = "";
    child.stderr.on("data", (chunk) => (this.log = (this.log + chunk).slice(-4000)));
    this.url = await new Promise<string>((resolve, reject) => {
      child.stdout.on("data", (chunk) => {
        const url = /ready on (\S+)/.exec(String(chunk))?.[1];
        if (url) resolve(url);
      });
      child.on("error", reject);
      child.on("close", (code) => reject(new Error(`the broker exited with status ${code}:\n${this.log}`)));
    });
    await expect.poll(async () => (await fetch(`${this.url}/readyz`)).status).toBe(200);
  }

  async kill(): Promise<void> {
    if (this.process?.kill("SIGKILL")) await once(this.process, "exit");
    this.process = undefined;
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** The address of a console page. */
  ui(path = "/"): string {
    return `${this.url}/ui${path}`;
  }

  /** Runs the CLI as the admin and returns its standard output. Throws if the command fails. */
  async cli(args: string[], input: string | Uint8Array = ""): Promise<string> {
    const env = this.environment({ WASMILL_SERVER: this.url, WASMILL_TOKEN: this.token });
    const run = promisify(execFile)(binary, args, { env, maxBuffer: 1 << 28 });
    run.child.stdin?.on("error", () => {}).end(input); // the exit status reports why the input was not read
    return (await run).stdout;
  }

  /** Calls the HTTP API as the admin. A body that is not a string is sent as JSON. Throws if the request fails. */
  async api<T = unknown>(method: string, path: string, body?: unknown, type = "application/json"): Promise<T> {
    const response = await fetch(this.url + path, {
      method,
      body: body === undefined || typeof body === "string" ? body : JSON.stringify(body),
      headers: {
        Accept: "application/json",
        ...(body !== undefined && { "Content-Type": type }),
        ...(this.token && { Authorization: `Bearer ${this.token}` }),
      },
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return (text ? JSON.parse(text) : undefined) as T;
  }
}
