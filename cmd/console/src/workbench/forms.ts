// The settings of the built-in plugins that have a labeled form field. docs/ready-made.md describes all of them.

export type FormField = { name: string; label: string; hint?: string } & (
  | { type: "text" | "table" | "list" | "number" | "flag" | "json" }
  | { type: "choice" | "set"; choices: string[] }
  /** Rows of two strings: the members of an object or, with `keys`, an array of objects. */
  | { type: "pairs"; columns: [string, string]; keys?: [string, string] }
);

const text = (name: string, label: string, hint = ""): FormField => ({ type: "text", name, label, hint });
const list = (name: string, label: string, hint = "user.email, card"): FormField => ({
  type: "list",
  name,
  label,
  hint,
});
const flag = (name: string, label: string): FormField => ({ type: "flag", name, label });
const choice = (name: string, label: string, ...choices: string[]): FormField => ({
  type: "choice",
  name,
  label,
  choices,
});
const pairs = (label: string, ...columns: [string, string]): FormField => ({
  type: "pairs",
  name: "fields",
  label,
  columns,
});

const by = (label: string) => text("by", label, "key, or value.user.id");
const onMissing = choice("on_missing", "If the field is missing", "reject", "drop", "keep");
const onInvalid = choice("on_invalid", "If the value is not JSON", "reject", "drop", "keep");
const routes: FormField = {
  type: "pairs",
  name: "routes",
  label: "Routes",
  columns: ["Condition", "Topic"],
  keys: ["when", "to"],
};
const otherwise = text("otherwise", "Topic for other records", "This topic");

const forms = new Map<string, FormField[]>(
  Object.entries({
    redact: [
      list("mask", "Fields to mask"),
      list("remove", "Fields to remove"),
      text("replacement", "Replacement", "[redacted]"),
      { type: "number", name: "keep_last", label: "Characters to keep at the end", hint: "0" },
    ],
    pii: [
      { type: "set", name: "detect", label: "Detect (default: all)", choices: ["email", "card", "phone", "ip"] },
      list("fields", "Fields to search", "All fields"),
      choice("on_found", "On a match", "mask", "reject", "drop"),
    ],
    filter: [text("keep", "Keep records where", "value.total >= 100 and key startsWith 'eu-'")],
    route: [routes, otherwise, flag("copy", "Also keep routed records in this topic")],
    cel: [text("keep", "Keep records where", "value.items.exists(i, i.qty > 10)"), routes, otherwise],
    validate: [{ type: "json", name: "schema", label: "JSON Schema" }, flag("formats", "Enforce formats")],
    compute: [
      { type: "pairs", name: "set", label: "Fields to set", columns: ["Name", "Expression"] },
      list("remove", "Fields to remove", "extra, card"),
      { type: "pairs", name: "value", label: "Or fields of a new value", columns: ["Name", "Expression"] },
      text("key", "Key", "value.user.id"),
      text("timestamp", "Timestamp", "value.time"),
      { type: "pairs", name: "headers", label: "Headers", columns: ["Name", "Expression"] },
    ],
    project: [pairs("Fields", "Output name", "Path"), text("flatten", "Or flatten with separator")],
    rename: [pairs("Fields", "Path", "New name"), onInvalid],
    cast: [pairs("Fields (string, number, integer or boolean)", "Path", "Type"), onInvalid],
    split: [
      text("field", "Array field", "The whole value"),
      onMissing,
      flag("keep_parent", "Keep the parent object"),
      flag("lines", "Split text at line ends"),
    ],
    rekey: [list("fields", "Key fields", "tenant, user.id"), text("separator", "Separator", ":"), onMissing],
    lookup: [
      { type: "table", name: "table", label: "Table", hint: "A compacted topic" },
      text("key", "Look up by", "key, or value.customer_id"),
      text("into", "Output field", "The top level"),
      list("fields", "Fields of the row", "The whole row"),
      choice("missing", "If there is no row", "keep", "drop", "reject"),
      choice("found", "If there is a row", "keep", "drop", "reject"),
    ],
    unwrap: [
      choice("envelope", "Envelope", "debezium", "connect"),
      choice("deletes", "On a delete", "tombstone", "drop"),
      flag("keys", "Also unwrap keys"),
    ],
    enrich: [
      by("Look up by"),
      { type: "json", name: "table", label: "Lookup table" },
      text("field", "Output field"),
      text("header", "Or output header"),
    ],
    sample: [{ type: "number", name: "percent", label: "Percent to keep" }, by("Sample by")],
    dedupe: [by("Compare by"), choice("keep", "Record to keep", "last", "first")],
    unique: [by("Compare by"), text("within", "Remember for", "24h")],
    aggregate: [
      by("Group by"),
      list("fields", "Numeric fields", "amount"),
      list("distinct", "Count distinct values of", "user"),
      list("first", "First value of", "price"),
      list("last", "Last value of", "price"),
      { type: "json", name: "subtotals", label: "Subtotals" },
      text("size", "Window size", "1m"),
      text("advance", "Window advance", "The window size"),
      text("calendar", "Or calendar window", "day, week, month, quarter or year"),
      text("time_zone", "Time zone", "UTC"),
      text("gap", "Or session gap", "30m"),
      text("sliding", "Or sliding window", "5m"),
      text("grace", "Grace period", "10s"),
      text("keep", "Or correct windows for", "7d"),
      { type: "number", name: "threshold", label: "Threshold of a sliding window" },
      text("threshold_of", "Total to compare with it", "count"),
      { type: "number", name: "top_groups", label: "Top groups" },
      { type: "number", name: "top_records", label: "Or top records" },
      list("rank_by", "Rank by", "count, or value.price"),
      flag("ties", "Keep ties"),
      choice("emit", "Emit", "final", "updates"),
    ],
    join: [
      choice("type", "Join type", "inner", "left", "right", "full"),
      text("within", "Within", "30m"),
      text("before", "Or second input earlier by", "0s"),
      text("after", "And later by", "0s"),
      text("grace", "Grace period", "10s"),
      text("max_lag", "Most lag of a record", "Its interval"),
      text("unique", "Input with one record per key", "None"),
      { type: "number", name: "max_matches", label: "Most partners of a record", hint: "10000" },
      choice("late", "If a record is late", "reject", "drop", "route"),
      text("late_topic", "Topic for late records"),
      choice("on_missing", "If the key is missing", "reject", "drop", "keep"),
      choice("on_invalid", "If the record is invalid", "reject", "drop"),
    ],
    convert: [
      choice("to", "Convert to", "csv", "json"),
      list("columns", "Columns", "id, user.email"),
      text("separator", "Separator", ","),
      flag("numbers", "Parse numeric cells"),
    ],
  } satisfies Record<string, FormField[]>),
);

/** Returns the form of a plugin. One that has none above gets a field for each setting of its example, if there is any. */
export function formOf(name: string, example: object = {}): FormField[] | undefined {
  const derived = Object.entries(example).map(([setting, value]): FormField => {
    if (isString(value)) return text(setting, setting, value);
    if (typeof value === "boolean") return flag(setting, setting);
    return { type: typeof value === "number" ? "number" : "json", name: setting, label: setting };
  });
  return forms.get(name) ?? (derived.length > 0 ? derived : undefined);
}

const isString = (v: unknown) => typeof v === "string";
const isObject = (v: unknown): v is Record<string, unknown> => typeof v === "object" && v !== null && !Array.isArray(v);

/** Reports whether a field can show a value without loss. Other values, such as secret references, are edited as JSON. */
export function fits(field: FormField, json: string): boolean {
  const value: unknown = JSON.parse(json);
  switch (field.type) {
    case "text":
    case "table":
      return isString(value) && !/[\r\n]/.test(value);
    case "number":
      return typeof value === "number";
    case "flag":
      return typeof value === "boolean";
    case "choice":
      return isString(value) && field.choices.includes(value);
    case "set":
      return Array.isArray(value) && value.every((v) => isString(v) && field.choices.includes(v));
    case "list":
      return Array.isArray(value) && value.every((v) => isString(v) && v === v.trim() && /^[^,\r\n]+$/.test(v));
    case "pairs": {
      const { keys } = field;
      if (!keys) return isObject(value) && Object.values(value).every(isString);
      const isRow = (v: unknown) => isObject(v) && Object.keys(v).length === 2 && keys.every((k) => isString(v[k]));
      return Array.isArray(value) && value.every(isRow);
    }
    case "json":
      return true;
  }
}
