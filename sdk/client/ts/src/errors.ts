/** What the broker answered in place of a result, by its table of codes (docs/errors.md), or that it did not answer. */
export class WasmillError extends Error {
  override readonly name: string;

  /**
   * @param code the name in the table, such as "OFFSET_OUT_OF_RANGE"; "UNREACHABLE" for a broker that does not answer
   * @param detail what happened, for people
   * @param retriable whether the same request may succeed later
   * @param fields what else the answer has, such as the bounds of OFFSET_OUT_OF_RANGE
   */
  constructor(
    readonly code: string,
    readonly detail: string,
    readonly status = 0,
    readonly retriable = false,
    readonly fields: Readonly<Record<string, unknown>> = {},
  ) {
    super(`${code}: ${detail}`);
    this.name = "WasmillError";
  }
}

/** A transform in the topic's write pipeline refuses this record. */
export class RecordRejected extends Error {
  override readonly name: string;

  /** @param code the module's own number */
  constructor(message: string, readonly code: number, readonly module: string) {
    super(message);
    this.name = "RecordRejected";
  }
}

/** Some of the records that were sent since the last flush are not written; `cause` is why the first of them is not. */
export class PartlyFailed extends Error {
  override readonly name: string;

  constructor(readonly failed: number, first: Error) {
    super(`${failed} records are not written; the first one: ${first.message}`, { cause: first });
    this.name = "PartlyFailed";
  }
}

/** Nothing of a transaction takes effect; `cause` is why. */
export class TransactionAborted extends Error {
  override readonly name: string;
  /** Whether doing its work again may succeed. */
  readonly retriable: boolean;

  constructor(cause: Error) {
    super(`the transaction is aborted: ${cause.message}`, { cause });
    this.name = "TransactionAborted";
    this.retriable =
      cause instanceof WasmillError && (cause.retriable || ["TRANSACTION_ABORTABLE", "INVALID_PRODUCER_EPOCH"].includes(cause.code));
  }
}

/** An error of an answer. */
export interface Problem {
  name?: string;
  detail?: string;
  title?: string;
  status?: number;
  retriable?: boolean;
  [field: string]: unknown;
}

/** The error that an answer describes. */
export function errorOf({ name, detail, title, status, retriable, ...fields }: Problem): WasmillError {
  return new WasmillError(name ?? "UNKNOWN", detail ?? title ?? "the broker gives no reason", status, retriable, fields);
}

/** Whether the broker refused a request temporarily, before it executed any of it. */
export function refusedEarly({ code }: WasmillError): boolean {
  return code === "THROTTLING_QUOTA_EXCEEDED" || code === "AUTHENTICATION_UNAVAILABLE";
}
