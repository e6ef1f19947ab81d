import { WasmillError } from "@wasmill/client";
import { stringifyJSON } from "./json";

/**
 * Refuses to save a dialog if what it would replace has changed since it was opened. It is for resources without a
 * version, whose changes the broker cannot make conditional.
 */
export function expectUnchanged(what: string, opened: unknown, current: unknown): void {
  if (stringifyJSON([opened]) === stringifyJSON([current])) return;
  const detail = `${what} has been changed or deleted since this dialog was opened. Close it, and check the current state.`;
  throw new WasmillError("VERSION_CONFLICT", detail, 412, false);
}
