// The key-value store and the event-time timers of a derivation's stage, one per source partition.
//
// A module that calls these functions runs only in derivations, and gets one record or timer per call. Its changes are
// undone if it fails on the record or rejects it.

import { Bytes } from "./wasmill";
import * as host from "./wasmill_v1";

/** The value of a key, or null if it is missing or has expired. */
export function stateGet(key: Bytes): Bytes | null {
  const n = host.state_get(key.ptr, key.length, 0, 0);
  if (n < 0) return null;
  const value = new Uint8Array(n);
  host.state_get(key.ptr, key.length, value.dataStart, n);
  return Bytes.from(value);
}

/** Stores a value that expires when stream time has advanced by ttlMs, or never if that is 0. */
export function statePut(key: Bytes, value: Bytes, ttlMs: i64 = 0): void {
  host.state_put(key.ptr, key.length, value.ptr, value.length, ttlMs);
}

export function stateDelete(key: Bytes): void {
  host.state_delete(key.ptr, key.length);
}

/** Iterates over the entries with start <= key < end, in byte order. An empty end means no upper bound. */
export class StateRange {
  key: Bytes = new Bytes();
  value: Bytes = new Bytes();

  constructor(private start: Bytes, private end: Bytes) {}

  /** Moves to the next entry. Returns false after the last one. */
  next(): bool {
    const start = this.start, end = this.end;
    const n = host.state_range(start.ptr, start.length, end.ptr, end.length, 0, 0);
    if (n < 0) return false;
    const entry = new Uint8Array(n);
    host.state_range(start.ptr, start.length, end.ptr, end.length, entry.dataStart, n);
    const keyLen = load<i32>(entry.dataStart);
    const successor = new Uint8Array(keyLen + 1);
    memory.copy(successor.dataStart, entry.dataStart + 4, keyLen);
    this.start = Bytes.from(successor);
    this.key = Bytes.from(entry.subarray(4, 4 + keyLen));
    this.value = Bytes.from(entry.subarray(4 + keyLen));
    return true;
  }
}

/** Stream time: the greatest timestamp that the stage has processed in this partition. */
export function stateTime(): i64 {
  return host.state_time();
}

/**
 * Sets a timer. Once stream time reaches at, the transform gets a record for which isTimer is true, with this key and at as
 * its timestamp. Setting the same key and time again has no effect.
 */
export function setTimer(key: Bytes, at: i64): void {
  host.timer_set(key.ptr, key.length, at);
}

export function deleteTimer(key: Bytes, at: i64): void {
  host.timer_delete(key.ptr, key.length, at);
}
