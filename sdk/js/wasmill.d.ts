// Types of the API for Wasmill transforms in JavaScript and TypeScript.

declare namespace wasmill {
  /** The parts of a record that `export const fields` can request. */
  type Field = "key" | "value" | "headers" | "timestamp";

  /** Strings and bytes are written unchanged, null as null, and all other values, such as a Float32Array, as JSON. */
  type Data = string | Uint8Array | DataView | ArrayBufferLike | number | bigint | boolean | object | null;

  /** The type of `each`. `T` has the fields that `export const paths` lists. */
  type Each<T> = (value: T, out: Output, record: Omit<Record, "value" | "valueBytes" | "json">) => void | Promise<void>;

  /** The current record. It is valid only during the call. */
  interface Record {
    readonly key: string | null;
    readonly value: string | null;
    readonly keyBytes: Uint8Array | null;
    readonly valueBytes: Uint8Array | null;
    readonly headers: [name: string, value: string | null][];
    /** Unix milliseconds. */
    readonly timestamp: number;
    /** -1 in a write pipeline. */
    readonly offset: number;
    readonly index: number;
    /** Whether this is a timer that has fired: see `state.setTimer`. */
    readonly isTimer: boolean;
    readonly topic: string;
    readonly partition: number;
    readonly place: "write" | "view" | "derivation";
    /** Parses the value. Returns null for a tombstone. */
    json<T = unknown>(): T | null;
    /** Returns the last value of a header, or undefined if there is no such header. */
    header(name: string): string | null | undefined;
    headerBytes(name: string): Uint8Array | null | undefined;
  }

  /** A new record. Omitted fields come from the input. */
  interface Emission {
    topic?: string;
    partition?: number;
    key?: Data;
    value?: Data;
    /** Replaces all headers. */
    headers?: Iterable<readonly [name: string, value: Data]> | { [name: string]: Data | undefined };
    /** Unix milliseconds. */
    timestamp?: number | Date;
  }

  /**
   * To drop a record, call none of these methods and return nothing. In `each`, a record that is passed on has the
   * changes that the first argument has at that time.
   */
  interface Output {
    keep(): void;
    keepValue(value: Data): void;
    reject(code: number, message: string): void;
    route(topic: string, partition?: number): void;
    emit(record: Emission): void;
  }

  /** The store and the timers of a derivation's stage. */
  const state: {
    get(key: Data): string | null;
    getBytes(key: Data): Uint8Array | null;
    /** Objects are stored as JSON, and null deletes. The value expires after `ttlMs` of stream time, unless that is 0. */
    put(key: Data, value: Data, ttlMs?: number): void;
    delete(key: Data): void;
    /** The entries with `from <= key < to`, in byte order. An empty `to` means no upper bound. */
    range(from?: Data, to?: Data, limit?: number): [key: string, value: string][];
    rangeBytes(from?: Data, to?: Data, limit?: number): [key: Uint8Array, value: Uint8Array][];
    /** Stream time: the greatest timestamp that the stage has processed in this partition. */
    time(): number;
    /** Once stream time reaches `at`, `transform` gets a timer with this key and `at` as its timestamp. */
    setTimer(key: Data, at: number): void;
    deleteTimer(key: Data, at: number): void;
  };

  /**
   * The lookup tables of the stage. The result is null if the row is missing or deleted, or if the key is null or
   * undefined. A row with a registered schema is returned as JSON text.
   */
  const table: {
    get(table: string, key: Data | undefined): string | null;
    getBytes(table: string, key: Data | undefined): Uint8Array | null;
  };

  /**
   * Returns the SHA-256 digest in lowercase hexadecimal. Strings are hashed as UTF-8, buffers and all their views as
   * bytes, and other values as JSON.
   */
  function sha256(data: NonNullable<Data>): string;

  /** Returns the HMAC-SHA-256 in lowercase hexadecimal, as the `redact` plugin does. */
  function hmacSha256(key: string | ArrayBufferView | ArrayBufferLike, data: NonNullable<Data>): string;

  function metricAdd(name: string, delta: number): void;

  /** Returns the authenticated producer. Returns null without authentication and outside write pipelines. */
  function principal(): string | null;
}
