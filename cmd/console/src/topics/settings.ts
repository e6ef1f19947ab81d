// Describes topic settings, and the consequences of changing them.
import type { Topic } from "../api";
import { formatBytes, formatDuration } from "../ui";

const descriptions: Record<string, string> = {
  "cleanup.policy": "delete, compact or compact,delete",
  "retention.ms": "Maximum record age; -1: no limit",
  "retention.bytes": "Maximum partition size; -1: no limit",
  "segment.bytes": "Maximum segment size",
  "max.message.bytes": "Maximum size of a record batch",
  flush: "fsync or relaxed",
  "delete.retention.ms": "Time that a tombstone is kept",
  "min.cleanable.dirty.ratio": "Fraction that starts compaction",
  "min.compaction.lag.ms": "Minimum age before compaction",
  "max.compaction.lag.ms": "Deadline for erasing deleted and replaced values",
  "message.timestamp.after.max.ms": "How far a timestamp may be ahead",
  "message.timestamp.before.max.ms": "How far a timestamp may be behind",
  "message.timestamp.type": "Source of record timestamps",
  "compression.type": "Batches keep the producer's codec",
  "key.schema.subject": "Subject that keys must conform to",
  "value.schema.subject": "Subject that values must conform to",
  "remote.storage.enable": "Upload sealed segments to the tier store",
  "local.retention.ms": "Local age of uploaded records; -2: as retention.ms",
  "local.retention.bytes": "Local size of a tiered partition; -2: as retention.bytes",
  "remote.log.copy.disable": "Stop uploads and keep remote records",
  "remote.log.delete.on.disable": "Allow disabling, which deletes remote records",
};

export interface Setting {
  key: string;
  value: string;
  overridden: boolean;
  description: string;
}

export function settingsOf(topic: Topic): Setting[] {
  return Object.keys({ ...descriptions, ...topic.effective_config }).map((key) => ({
    key,
    value: topic.effective_config[key] ?? "",
    overridden: key in (topic.config ?? {}),
    description: descriptions[key] ?? "",
  }));
}

/** A duration or size in readable units, or undefined for other values. */
export function readable(key: string, value = ""): string | undefined {
  if (!/\.(ms|bytes)$/.test(key)) return undefined;
  if (value === "-1" || value === "9223372036854775807") return "No limit";
  if (!/^\d{1,19}$/.test(value)) return undefined;
  return key.endsWith(".ms") ? formatDuration(BigInt(value)) : formatBytes(BigInt(value));
}

/** The settings that differ between two sets of overrides. null restores the default. */
export function changedSettings(before: Record<string, string>, after: Record<string, string>) {
  const changes: Record<string, string | null> = {};
  for (const [key, text] of Object.entries(after)) {
    if (text.trim() !== (before[key] ?? "")) changes[key] = text.trim() || null;
  }
  return changes;
}

/** Whether the changes can delete records. A restored default counts, because its value is not known in advance. */
export function mayDeleteRecords(topic: Topic, changes: Record<string, string | null>): boolean {
  const limit = (value: string | undefined) => (value === "-1" ? Infinity : Number(value));
  return Object.entries(changes).some(([key, value]) => {
    const current = topic.effective_config[key];
    if (key === "cleanup.policy") return value !== current;
    if (key === "remote.storage.enable") return current === "true" && value?.toLowerCase() !== "true";
    return key.startsWith("retention.") && (value === null || limit(value) < limit(current));
  });
}
