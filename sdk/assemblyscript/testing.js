// Runs a built transform in Node.js, without a broker, to test it:
//
//   import assert from "node:assert/strict";
//   import test from "node:test";
//   import { load } from "./testing.js";
//
//   test("keeps what is from Europe", async () => {
//     const filter = await load("filter.wasm", { prefix: "eu-" });   // throws when the configuration is refused
//     const [first, second] = filter.run([{ key: "eu-1" }, { key: "us-1" }]);
//     assert.equal(first.verdict, "kept");
//     assert.equal(second.verdict, "dropped");
//   });
//
// Records go through the same encoding as in a broker. A transform that breaks the rules of the ABI throws.

import { readFile } from "node:fs/promises";

const NULL = 0xffffffff;
const PLACES = ["write", "view", "derivation"];
const LEVELS = ["debug", "info", "warn", "error"];
const utf8 = new TextEncoder();
const text = (bytes) => new TextDecoder().decode(bytes);
const bytesOf = (part) => (typeof part === "string" ? utf8.encode(part) : part);

/**
 * Starts a module with a configuration. What the broker offers besides is in options: topic ("test"), partition (0), place
 * ("write", "view" or "derivation"), now (0, in milliseconds since 1970), seed (1, of the random numbers), principal
 * ("", the producer; only write pipelines can read it) and tables (lookup tables, such as { users: { ann: "Paris" } }; a row
 * that is neither a string nor bytes is passed as JSON).
 */
export async function load(file, config = {}, options = {}) {
  const transform = new Transform(config, options);
  const { instance } = await WebAssembly.instantiate(await readFile(file), { wasmill_v1: transform.imports() });
  transform.start(instance.exports);
  transform.started = true;
  return transform;
}

class Transform {
  /** What it has logged, as { level, message }. */
  logs = [];
  /** What it has added to its counters, by their names. */
  metrics = {};
  /** Its state. Keys are strings with one character per byte. */
  store = { time: -(2n ** 63n), values: new Map(), timers: new Map() };

  constructor(config, options) {
    Object.assign(this, { topic: "test", partition: 0, place: "write", now: 0, seed: 1, principal: "", tables: {}, config }, options);
  }

  /** Takes records { key, value, headers, timestamp, offset } through the transform: what became of each, in their order. */
  run(records) {
    const input = this.encode(records);
    const result = this.call("wasmill_process_v1", this.write(input), input.length);
    const [address, length] = [Number(result >> 32n) & 0x7fffffff, Number(result & 0xffffffffn)];
    if (result < 0n) throw new Error(`the transform failed the call: ${text(this.read(address, length))}`);
    return this.decode(address, records);
  }

  /**
   * Runs a transform that uses state as a derivation does: record by record, each followed by the timers that are due,
   * whose outputs are added to that record's. A call that is rejected or throws is undone.
   */
  runStateful(records) {
    return records.map((record) => {
      const result = this.statefulCall(record);
      for (let due; (due = this.popTimer()); ) {
        const timer = { key: Buffer.from(due.key, "latin1"), timestamp: Number(due.at), offset: -1, isTimer: true };
        result.outputs.push(...this.statefulCall(timer).outputs);
      }
      return result;
    });
  }

  statefulCall(record) {
    const { store, fields, place, now } = this;
    const at = BigInt(record.timestamp ?? 0);
    this.store = { time: at > store.time ? at : store.time, values: new Map(store.values), timers: new Map(store.timers) };
    Object.assign(this, { stateful: true, place: "derivation", now: at, fields: record.isTimer ? fields | 9 : fields });
    let result;
    try {
      [result] = this.run([record]);
      return result;
    } finally {
      Object.assign(this, { stateful: false, place, now, fields });
      if (!result || result.verdict === "rejected") this.store = store;
    }
  }

  /** Removes the first timer, by time and then by key, if it is due. */
  popTimer() {
    const { time, timers } = this.store;
    const [first] = [...timers.values()].sort((a, b) => Number(a.at - b.at) || (a.key < b.key ? -1 : 1));
    return first && first.at <= time && timers.delete(`${first.at} ${first.key}`) && first;
  }

  stateImports() {
    const string = (at, length) => {
      if (!this.stateful) throw new Error("state exists only while a derivation processes a record; use runStateful");
      return Buffer.from(this.read(at, length)).toString("latin1");
    };
    const keyOf = (at, length) => {
      if (length > 4096) throw new Error("a state key has more than 4096 bytes");
      return string(at, length);
    };
    const live = (key) => {
      const value = this.store.values.get(key);
      return value?.expires !== undefined && value.expires <= this.store.time ? undefined : value?.bytes;
    };
    const give = (bytes, to, room) => {
      if (bytes && bytes.length <= room) this.read(to, bytes.length).set(bytes);
      return bytes?.length ?? -1;
    };
    return {
      state_get: (key, length, to, room) => give(live(keyOf(key, length)), to, room),
      state_put: (key, length, value, size, ttl) => {
        if (size > 1 << 20 || ttl < 0n) throw new Error("a state value has more than 1 MiB, or a negative time to live");
        const expires = ttl > 0n ? this.store.time + ttl : undefined;
        this.store.values.set(keyOf(key, length), { bytes: this.read(value, size).slice(), expires });
      },
      state_delete: (key, length) => void this.store.values.delete(keyOf(key, length)),
      state_range: (from, fromLength, end, endLength, to, room) => {
        const [low, high] = [string(from, fromLength), string(end, endLength)];
        const key = [...this.store.values.keys()].sort().find((k) => k >= low && (!high || k < high) && live(k));
        if (key === undefined) return -1;
        const entry = Buffer.concat([Buffer.alloc(4), Buffer.from(key, "latin1"), live(key)]);
        entry.writeUInt32LE(key.length);
        return give(entry, to, room);
      },
      state_time: () => this.store.time,
      timer_set: (key, length, at) => void this.store.timers.set(`${at} ${keyOf(key, length)}`, { at, key: keyOf(key, length) }),
      timer_delete: (key, length, at) => void this.store.timers.delete(`${at} ${keyOf(key, length)}`),
    };
  }

  start(exports) {
    this.exports = exports;
    exports._initialize?.();
    this.fields = exports.wasmill_fields_v1?.() ?? 15;
    if (!exports.wasmill_init_v1) return;
    const config = utf8.encode(JSON.stringify(this.config));
    const refused = this.call("wasmill_init_v1", this.write(config), config.length);
    if (refused) throw new Error(this.logs.at(-1)?.message ?? `the configuration is refused with ${refused}`);
    this.fields = exports.wasmill_fields_v1?.() ?? 15;
  }

  /** A call that traps throws the last error that was logged: it says why. */
  call(name, ...args) {
    const before = this.logs.length;
    try {
      return this.exports[name](...args);
    } catch (trap) {
      const why = this.logs.slice(before).findLast((l) => l.level === "error");
      throw why ? new Error(why.message, { cause: trap }) : trap;
    }
  }

  /** The functions that a broker gives to a module. */
  imports() {
    return {
      ...this.stateImports(),
      log: (level, at, length) => void this.logs.push({ level: LEVELS[level], message: text(this.read(at, length)) }),
      config_get: (key, keyLength, to, room) => {
        const value = this.config[text(this.read(key, keyLength))];
        if (value === undefined) return -1;
        const bytes = utf8.encode(typeof value === "string" ? value : JSON.stringify(value));
        if (bytes.length <= room) this.read(to, bytes.length).set(bytes);
        return bytes.length;
      },
      metric_add: (name, length, delta) => {
        const key = text(this.read(name, length));
        this.metrics[key] = (this.metrics[key] ?? 0) + Number(delta);
      },
      principal: (to, room) => {
        const bytes = utf8.encode(this.started && this.place === "write" ? this.principal : "");
        if (bytes.length <= room) this.read(to, bytes.length).set(bytes);
        return bytes.length;
      },
      table_get: (table, tableLength, keyAt, keyLength, to, room) => {
        if (!this.started) throw new Error("tables are available only while a record or a timer is processed");
        const [name, key] = [text(this.read(table, tableLength)), text(this.read(keyAt, keyLength))];
        if (!Object.hasOwn(this.tables, name)) throw new Error(`there is no table "${name}"; use the option tables`);
        const row = Object.hasOwn(this.tables[name], key) ? this.tables[name][key] : null;
        if (row == null) return -1;
        const bytes = bytesOf(typeof row === "string" || row instanceof Uint8Array ? row : JSON.stringify(row));
        if (bytes.length <= room) this.read(to, bytes.length).set(bytes);
        return bytes.length;
      },
      now: () => BigInt(this.now),
      random: (at, length) => {
        const to = this.read(at, length);
        for (let i = 0; i < length; i++) {
          this.seed = (Math.imul(this.seed, 1664525) + 1013904223) >>> 0;
          to[i] = this.seed >>> 24;
        }
      },
    };
  }

  read(address, length) {
    return new Uint8Array(this.exports.memory.buffer, address, length);
  }

  write(bytes) {
    const address = this.exports.wasmill_alloc(bytes.length);
    this.read(address, bytes.length).set(bytes);
    return address;
  }

  /** Writes a batch as a broker does: sdk/spec/abi-v1.md has the layout. */
  encode(records) {
    const parts = [utf8.encode(this.topic)];
    let end = 48 + 48 * records.length;
    const head = new DataView(new ArrayBuffer(end));
    [48, 48, records.length, this.fields, this.partition, PLACES.indexOf(this.place)].forEach((v, i) => head.setUint32(4 * i, v, true));
    head.setBigInt64(24, BigInt(this.now), true);
    head.setUint32(32, end, true);
    head.setUint32(36, parts[0].length, true);
    end += parts[0].length;
    const add = (at, part) => {
      head.setUint32(at, part?.length ? end : 0, true);
      head.setUint32(at + 4, part ? part.length : NULL, true);
      if (part) parts.push(part);
      end += part?.length ?? 0;
    };
    records.forEach((r, i) => {
      const at = 48 + 48 * i;
      add(at, this.fields & 1 ? bytesOf(r.key) : null);
      add(at + 8, this.fields & 2 ? bytesOf(r.value) : null);
      add(at + 16, this.fields & 4 ? encodeHeaders(r.headers ?? []) : null);
      head.setUint32(at + 24, this.fields & 4 ? (r.headers ?? []).length : 0, true);
      head.setUint32(at + 28, r.isTimer ? 1 : 0, true);
      head.setBigInt64(at + 32, BigInt(this.fields & 8 ? (r.timestamp ?? 0) : 0), true);
      head.setBigInt64(at + 40, BigInt(this.place === "write" ? -1 : (r.offset ?? 0)), true);
    });
    return Buffer.concat([new Uint8Array(head.buffer), ...parts]);
  }

  decode(address, records) {
    const list = new DataView(this.exports.memory.buffer, address);
    const results = records.map(() => ({ verdict: "dropped", outputs: [] }));
    const decisions = records.map(() => []);
    for (let i = 0; i < list.getUint32(8, true); i++) {
      const action = new DataView(this.exports.memory.buffer, address + 16 + 64 * i, 64);
      const index = action.getUint32(4, true);
      decisions[index].push(action.getUint8(0));
      this.take(action, records[index], results[index]);
    }
    decisions.forEach((kinds, i) => {
      if (kinds.filter((k) => k === 1).length > 1) throw new Error(`record ${i} is kept twice`);
      if (kinds.includes(4) && kinds.length > 1) throw new Error(`record ${i} is rejected, and something else too`);
    });
    return results;
  }

  /** Adds to a record's result what one action says. */
  take(action, record, result) {
    const u32 = (at) => action.getUint32(at, true);
    const bytes = (at) => (u32(at + 4) === NULL ? null : this.read(u32(at), u32(at + 4)).slice());
    const kind = action.getUint8(0);
    if (kind === 4) {
      Object.assign(result, { verdict: "rejected", code: action.getUint16(2, true), message: text(bytes(56)) });
      return;
    }
    const flags = kind === 3 ? action.getUint8(1) : action.getUint8(1) | 28;
    const inherited = (flag, at, part) => {
      const own = flags & flag ? (bytesOf(part) ?? null) : bytes(at);
      return own && text(own);
    };
    const output = {
      topic: text(bytes(8)) || this.topic,
      partition: flags & 1 ? action.getInt32(16, true) : -1, // -1: the key decides
      key: inherited(4, 20, record.key),
      value: inherited(8, 28, record.value),
      headers: flags & 16 ? (record.headers ?? []) : decodeHeaders(bytes(36)),
      timestamp: flags & 2 ? Number(action.getBigInt64(48, true)) : (record.timestamp ?? 0),
    };
    const here = output.topic === this.topic && (output.partition < 0 || output.partition === this.partition);
    if (kind === 2 && here) throw new Error("a record is routed to where it is");
    if (kind === 1) result.verdict = "kept";
    else if (here && result.verdict !== "kept") result.verdict = "changed";
    else if (result.verdict === "dropped") result.verdict = "routed";
    result.outputs.push(output);
  }
}

function encodeHeaders(headers) {
  return Buffer.concat(
    headers.flatMap(([name, value]) => {
      const lengths = new DataView(new ArrayBuffer(8));
      const [key, bytes] = [utf8.encode(name), bytesOf(value ?? "")];
      lengths.setUint32(0, key.length, true);
      lengths.setUint32(4, value == null ? NULL : bytes.length, true);
      return [new Uint8Array(lengths.buffer), key, bytes];
    }),
  );
}

function decodeHeaders(bytes) {
  const headers = [];
  const view = new DataView(bytes.buffer);
  for (let at = 0; at < bytes.length; ) {
    const [key, value] = [view.getUint32(at, true), view.getUint32(at + 4, true)];
    const end = at + 8 + key;
    headers.push([text(bytes.subarray(at + 8, end)), value === NULL ? null : text(bytes.subarray(end, end + value))]);
    at = end + (value === NULL ? 0 : value);
  }
  return headers;
}
