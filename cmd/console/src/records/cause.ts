import type { DeadLetterCause } from "../api";

export function causeText({ kind, queue, message = "", deliveries = 0 }: DeadLetterCause): string {
  if (kind !== "queue" || message) return message;
  const outcome = queue?.startsWith("share:") ? "Rejected or never accepted" : "Not acknowledged";
  return `${outcome} after ${deliveries} ${deliveries === 1 ? "delivery" : "deliveries"}`;
}

export function originText({ kind, queue = "", sink = "", module = "" }: DeadLetterCause): string {
  return `${kind} ${kind === "queue" ? queue : kind === "sink" ? sink : module}`;
}
