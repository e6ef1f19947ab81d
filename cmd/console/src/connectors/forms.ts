// The fields of the dialog that creates a connector, and their conversion to a spec.
import type { NameSecret } from "./secrets";
import type { Setting } from "./types";

/** The text of each setting by its path. A checked box has any text. */
export type Values = Record<string, string | undefined>;

/** The entry of Values that has the path of the chosen variant. */
export const variantKey = "variant";

export const variantsOf = (settings: Setting[]) => settings.filter(({ type }) => type === "variant");

export function chosenVariant(settings: Setting[], values: Values): Setting | undefined {
  const variants = variantsOf(settings);
  return variants.find(({ path }) => path === values[variantKey]) ?? variants[0];
}

/** The settings that apply, with the members of groups and of the chosen variant. An optional group stays one item. */
export function visibleSettings(settings: Setting[], values: Values): Setting[] {
  const variant = chosenVariant(settings, values);
  return settings.flatMap((setting) => {
    const members = visibleSettings(setting.fields ?? [], values);
    if (setting.type === "variant") return setting === variant ? [setting, ...members] : [];
    if (variant?.omits?.includes(setting.path)) return [];
    return setting.type === "group" ? members : [setting];
  });
}

/** Its errors quote nothing, because a line may contain a credential. */
function parsePairs(label: string, text: string): Record<string, string> {
  const pairs = new Map<string, string>();
  for (const line of text.split("\n").filter((line) => line.trim())) {
    const at = line.indexOf("=");
    const name = line.slice(0, Math.max(at, 0)).trim();
    if (!name) throw new Error(`${label}: each line needs the form NAME=VALUE.`);
    if (pairs.has(name)) throw new Error(`${label}: two lines have the same name.`);
    pairs.set(name, line.slice(at + 1).trim());
  }
  return Object.fromEntries(pairs);
}

/** The value of a secret may contain spaces, so only commas separate several. */
export const secretsIn = (list: string) =>
  list
    .split(",")
    .map((text) => text.trim())
    .filter(Boolean);

function convertSecrets({ type, label, path }: Setting, text: string, nameSecret: NameSecret): unknown {
  if (type === "list") return secretsIn(text).map((one) => nameSecret(path, one));
  if (type !== "map") return nameSecret(path, text);
  return Object.fromEntries(Object.entries(parsePairs(label, text)).map(([key, one]) => [key, nameSecret(path, one)]));
}

function convert({ type, label }: Setting, text: string): unknown {
  switch (type) {
    case "list":
      return text.split(/[\s,]+/).filter(Boolean);
    case "map":
      return parsePairs(label, text);
    case "number":
      return Number(text);
    case "boolean":
      return true;
    case "optional":
    case "variant":
      return {};
    default:
      return text;
  }
}

type Spec = Record<string, unknown>;

/** Adds the visible settings that are not empty to a spec. */
export function specOf(settings: Setting[], values: Values, nameSecret: NameSecret, spec: Spec = {}): Spec {
  for (const setting of visibleSettings(settings, values)) {
    const text = values[setting.path]?.trim() ?? "";
    if (!text && setting.type !== "variant") continue;
    const names = setting.path.split(".");
    const last = names.pop() ?? "";
    const value = setting.ref === "secret" ? convertSecrets(setting, text, nameSecret) : convert(setting, text);
    names.reduce((parent, name) => (parent[name] ??= {}) as Spec, spec)[last] = value;
    if (setting.type === "optional") specOf(setting.fields ?? [], values, nameSecret, spec);
  }
  return spec;
}
