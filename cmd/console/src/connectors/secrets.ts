// A setting for a secret takes the name of a stored secret, or a value. Only names go into the connector's definition.
import { path, request, type SecretList } from "../api";

/** Returns the name of the secret for the text of a setting. */
export type NameSecret = (setting: string, text: string) => string;

const secretURL = (name: string) => path`/v1/secrets/${name}`;

/**
 * Builds a definition, stores the values in it as new secrets, and submits it. The new secrets are deleted if that fails.
 * Their names begin with `prefix`. It returns those names.
 */
export async function submitWithSecrets<Spec>(
  prefix: string,
  build: (nameSecret: NameSecret) => Spec,
  submit: (spec: Spec) => Promise<unknown>,
): Promise<string[]> {
  const stored = new Set((await request<SecretList>("/v1/secrets")).secrets.map((secret) => secret.name));
  const values = new Map<string, string>();
  const spec = build((setting, text) => {
    if (stored.has(text)) return text;
    const base = `${prefix.slice(0, 200)}-${setting.split(".").at(-1)}`;
    let name = base;
    for (let n = 2; stored.has(name) || values.has(name); n++) name = `${base}-${n}`;
    values.set(name, text);
    return name;
  });
  const created: string[] = [];
  try {
    for (const [name, value] of values) {
      await request(secretURL(name), { method: "PUT", json: { value } });
      created.push(name);
    }
    await submit(spec);
  } catch (error) {
    // If the connector was stored after all, the broker refuses to delete its secrets.
    await Promise.allSettled(created.map((name) => request(secretURL(name), { method: "DELETE" })));
    throw error;
  }
  return created;
}
