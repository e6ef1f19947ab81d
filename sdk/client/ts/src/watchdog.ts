import type { Send } from "./tls.js";

const probeAfter = 750; // milliseconds until the first probe during a call
const probeEvery = 2000;
const probeTimeout = 4000; // milliseconds that a broker may ignore a probe

/** A call that is being watched. */
export interface Watch {
  /** Aborted when the broker is frozen. */
  signal: AbortSignal;
  stop(responded: boolean): void;
}

/** Tells a slow call from a broker that is frozen or cut off from its cluster, long before the call times out. */
export class Watchdog {
  private probe: Promise<boolean> | undefined;
  private probed = -Infinity; // Infinity during a probe
  private responded = -Infinity;

  /** `leave` is called if the broker is not ready. */
  constructor(
    private readonly server: string,
    private readonly leave: () => void,
  ) {}

  watch(send: Send): Watch {
    const frozen = new AbortController();
    let stopped = false;
    const check = async () => {
      const isFrozen = await this.sharedProbe(send);
      if (stopped) return;
      if (isFrozen) frozen.abort();
      else timer = setTimeout(check, probeEvery);
    };
    let timer = setTimeout(check, probeAfter);
    const stop = (responded: boolean) => {
      stopped = true;
      clearTimeout(timer);
      if (responded) this.responded = performance.now();
    };
    return { signal: frozen.signal, stop };
  }

  private sharedProbe(send: Send): Promise<boolean> {
    if (!this.probe || performance.now() - this.probed > probeAfter) this.probe = this.isFrozen(send);
    return this.probe;
  }

  private async isFrozen(send: Send): Promise<boolean> {
    const [start, signal] = [performance.now(), AbortSignal.timeout(probeTimeout)];
    this.probed = Infinity;
    try {
      const response = await send(this.server + "/readyz", { method: "GET", body: null, headers: {}, signal });
      await response.text();
      if (response.status === 503) this.leave();
      return false;
    } catch {
      // A probe that overran its timeout shows that this event loop was blocked, not the broker.
      return signal.aborted && this.responded < start && performance.now() - start < probeTimeout + 500;
    } finally {
      this.probed = performance.now();
    }
  }
}
