import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";

export const binary = process.env["WASMILL"] ?? "wasmill";

/** A broker process that can be killed and started again on its data. WASMILL names the binary. */
export class Broker {
  private process!: ChildProcess;

  private constructor(
    readonly data: string,
    readonly address: string,
    private readonly flags: string[],
  ) {}

  /** Starts a broker that ends with the test. */
  static async start(t: TestContext, ...flags: string[]): Promise<Broker> {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    server.close();
    const broker = new Broker(await mkdtemp(join(tmpdir(), "wasmill-")), `127.0.0.1:${port}`, flags);
    await broker.start();
    t.after(async () => {
      await broker.kill();
      await rm(broker.data, { recursive: true });
    });
    return broker;
  }

  async start(): Promise<void> {
    const args = ["serve", "--data", this.data, "--http", this.address, "--peer", "127.0.0.1:0"];
    args.push("--kafka=off", ...this.flags);
    this.process = spawn(binary, args, { stdio: ["ignore", "pipe", "ignore"] });
    await once(this.process.stdout!, "data"); // the line that says it is ready
  }

  async kill(): Promise<void> {
    this.process.kill("SIGKILL");
    await once(this.process, "exit");
  }
}
