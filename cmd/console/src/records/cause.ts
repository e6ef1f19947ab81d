import type { Cause } from "./fetch";

export function causeText({ kind, message = "", deliveries = 0 }: Cause): string {
  if (kind !== "queue") return message;
  return `Not acknowledged after ${deliveries} ${deliveries === 1 ? "delivery" : "deliveries"}`;
}

export function originText({ kind, queue = "", sink = "", module = "" }: Cause): string {
  return `${kind} ${kind === "queue" ? queue : kind === "sink" ? sink : module}`;
}
