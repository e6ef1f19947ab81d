import type { Derivation } from "../api";

/** The topics that a derivation reads. */
export function sourcesOf({ topic, inputs }: Derivation): string[] {
  return inputs?.map((input) => input.topic) ?? [topic];
}
