// The fields of the dialog that creates a connector, and their conversion to a spec.
import type { ConnectorKind } from "./types";

/** The text of each field by its path. */
export type Values = Record<string, string | undefined>;

export interface FormField {
  /** The dotted path of the setting in the spec. A field whose path begins with "ui." only selects other fields. */
  path: string;
  label: string;
  hint?: string;
  placeholder?: string;
  required?: boolean;
  /** list: comma-separated text. flag: a checkbox that sets an empty object. */
  type?: "topic" | "secret" | "number" | "flag";
  list?: boolean;
  /** The values and labels of a selection. The first is the default. */
  options?: [value: string, label: string][];
  when?: (values: Values) => boolean;
}

const secretHint = "The name of a secret from wasmill secret set";

function kafkaFields(at: string, when: (values: Values) => boolean = () => true): FormField[] {
  const sasl = (values: Values) => when(values) && Boolean(values[`${at}.sasl.mechanism`]);
  const mechanisms = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"].map((name): [string, string] => [name, name]);
  return [
    {
      path: `${at}.brokers`,
      label: "Bootstrap addresses",
      hint: "The broker's --allow-outbound must permit them",
      placeholder: "HOST:PORT, HOST:PORT",
      list: true,
      required: true,
      when,
    },
    { path: `${at}.tls`, label: "Use TLS with the system's authorities", type: "flag", when },
    { path: `${at}.sasl.mechanism`, label: "SASL mechanism", options: [["", "None"], ...mechanisms], when },
    { path: `${at}.sasl.user`, label: "User", required: true, when: sasl },
    {
      path: `${at}.sasl.password_secret`,
      label: "Password secret",
      hint: secretHint,
      type: "secret",
      required: true,
      when: sasl,
    },
  ];
}

const toKafka = (values: Values) => values["ui.destination"] === "kafka";
const toIceberg = (values: Values) => values["ui.destination"] === "iceberg";
const toHTTP = (values: Values) => !values["ui.destination"];
const sendsRequests = (values: Values) => !toIceberg(values);
const logsInWith = (method: string) => (values: Values) => toIceberg(values) && values["ui.login"] === method;
const hasAccessKey = (values: Values) => toIceberg(values) && Boolean(values["iceberg.storage.access_key_id"]?.trim());
const requiredSecret = { hint: secretHint, type: "secret", required: true } as const;

const icebergFields: FormField[] = [
  {
    path: "iceberg.catalog",
    label: "Catalog URL",
    hint: "The broker's --allow-outbound must permit the catalog and its storage",
    required: true,
    when: toIceberg,
  },
  { path: "iceberg.warehouse", label: "Warehouse", placeholder: "The catalog's default", when: toIceberg },
  { path: "iceberg.table", label: "Table", placeholder: "NAMESPACE.NAME", required: true, when: toIceberg },
  {
    path: "ui.login",
    label: "Catalog login",
    options: [
      ["", "None"],
      ["token", "Bearer token"],
      ["oauth", "OAuth client"],
    ],
    when: toIceberg,
  },
  { path: "iceberg.token_secret", label: "Token secret", ...requiredSecret, when: logsInWith("token") },
  { path: "iceberg.oauth.client_id", label: "Client id", required: true, when: logsInWith("oauth") },
  { path: "iceberg.oauth.client_secret", label: "Client secret name", ...requiredSecret, when: logsInWith("oauth") },
  { path: "iceberg.oauth.token_url", label: "Token URL", placeholder: "The catalog's", when: logsInWith("oauth") },
  { path: "iceberg.oauth.scope", label: "Scope", placeholder: "catalog", when: logsInWith("oauth") },
  { path: "iceberg.storage.endpoint", label: "S3 endpoint", placeholder: "From the catalog", when: toIceberg },
  {
    path: "iceberg.storage.access_key_id",
    label: "S3 access key id",
    placeholder: "From the catalog",
    when: toIceberg,
  },
  { path: "iceberg.storage.secret_key_secret", label: "S3 key secret", ...requiredSecret, when: hasAccessKey },
  {
    path: "iceberg.columns",
    label: "Columns",
    options: [
      ["", "From the schema, if there is a subject"],
      ["schema", "From the schema"],
      ["raw", "Raw key and value"],
    ],
    when: toIceberg,
  },
  {
    path: "iceberg.subject",
    label: "Subject",
    placeholder: "The topic's",
    when: (values) => toIceberg(values) && values["iceberg.columns"] !== "raw",
  },
  {
    path: "iceberg.partition_by",
    label: "Partition by",
    options: [
      ["", "Day"],
      ["hour", "Hour"],
      ["none", "None"],
    ],
    when: toIceberg,
  },
];

export const forms: Record<ConnectorKind, FormField[]> = {
  link: [
    ...kafkaFields("from"),
    {
      path: "topics",
      label: "Topics",
      hint: "Patterns: * matches any characters, and a leading ! excludes",
      list: true,
      required: true,
    },
    {
      path: "groups",
      label: "Consumer groups",
      hint: "Patterns of the groups whose offsets are copied",
      placeholder: "All",
      list: true,
    },
    { path: "schema_registry.url", label: "Schema registry URL", placeholder: "None" },
  ],
  sink: [
    { path: "topic", label: "Topic or view", type: "topic", required: true },
    {
      path: "ui.destination",
      label: "Destination",
      options: [
        ["", "HTTP endpoint"],
        ["kafka", "Kafka topic"],
        ["iceberg", "Iceberg table"],
      ],
    },
    {
      path: "http.url",
      label: "URL",
      hint: "The broker's --allow-outbound must permit its host",
      required: true,
      when: toHTTP,
    },
    {
      path: "http.signing_secrets",
      label: "Signing secret",
      hint: secretHint,
      placeholder: "None",
      type: "secret",
      list: true,
      when: toHTTP,
    },
    { path: "http.reply_topic", label: "Reply topic", placeholder: "None", type: "topic", when: toHTTP },
    ...kafkaFields("kafka.connection", toKafka),
    { path: "kafka.topic", label: "Remote topic", required: true, when: toKafka },
    ...icebergFields,
    {
      path: "start_from",
      label: "Start at",
      options: [
        ["", "Earliest record"],
        ["latest", "Next new record"],
      ],
    },
    {
      path: "order",
      label: "Order",
      options: [
        ["", "By key"],
        ["partition", "By partition"],
        ["none", "None"],
      ],
      when: sendsRequests,
    },
    { path: "concurrency", label: "Concurrent requests", placeholder: "16", type: "number", when: sendsRequests },
    {
      path: "dead_letter_topic",
      label: "Dead-letter topic",
      hint: "Without one, a refused record halts the sink",
      placeholder: "None",
      type: "topic",
    },
  ],
  source: [
    { path: "topic", label: "Topic", type: "topic", required: true },
    {
      path: "scheme",
      label: "Scheme",
      options: [
        ["", "Standard Webhooks"],
        ["github", "GitHub"],
        ["stripe", "Stripe"],
        ["token", "Token"],
      ],
    },
    { path: "secrets", label: "Secret", hint: secretHint, type: "secret", list: true, required: true },
    {
      path: "token_header",
      label: "Token header",
      placeholder: "Authorization, or ?token=",
      when: (values) => values["scheme"] === "token",
    },
    { path: "key_field", label: "Key field", hint: "A dotted path in a JSON body", placeholder: "None" },
    { path: "headers", label: "Further headers to store", placeholder: "None", list: true },
  ],
};

export const visibleFields = (kind: ConnectorKind, values: Values) =>
  forms[kind].filter((field) => field.when?.(values) ?? true);

function convert({ type, list }: FormField, text: string): unknown {
  if (list) return text.split(/[\s,]+/).filter(Boolean);
  return type === "number" ? Number(text) : type === "flag" ? {} : text;
}

type Spec = Record<string, unknown>;

/** The spec of the visible fields that are not empty. */
export function specOf(kind: ConnectorKind, values: Values): Spec {
  const spec: Spec = {};
  for (const field of visibleFields(kind, values)) {
    const text = values[field.path]?.trim();
    if (!text || field.path.startsWith("ui.")) continue;
    const names = field.path.split(".");
    const last = names.pop() ?? "";
    names.reduce((parent, name) => (parent[name] ??= {}) as Spec, spec)[last] = convert(field, text);
  }
  return spec;
}
