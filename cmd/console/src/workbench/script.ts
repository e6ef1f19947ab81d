import { path, send } from "../api";

export const languages = {
  javascript: {
    title: "JavaScript",
    extension: ".js",
    mediaType: "text/javascript",
    starter: `export function transform(record, out) {
  const value = record.json();
  if (value === null) return out.keep(); // a tombstone
  value.processed = true;
  out.keepValue(value);
}
`,
  },
  python: {
    title: "Python",
    extension: ".py",
    mediaType: "text/x-python",
    starter: `def transform(record, out):
    value = record.json()
    if value is None:  # a tombstone
        return out.keep()
    value["processed"] = True
    out.keep_value(value)
`,
  },
};

export interface Script {
  script: string;
  /** Absent for JavaScript, as in the API and in manifests. */
  language?: "python";
}

export const languageOf = ({ language }: Pick<Script, "language">) => languages[language ?? "javascript"];

/** The line that an error message names in a module's script. */
export function errorLine(module: string, script: Script, message: string): number | undefined {
  const after = message.split(`${module}${languageOf(script).extension}:`)[1];
  return Number.parseInt(after ?? "") || undefined;
}

const dataSection = 11;

/**
 * Downloads a module and returns the script that it was uploaded from. wasm/interpreter stores the file name, a zero
 * byte and the script at the end of the data section.
 */
export async function fetchScript(module: string, version: number): Promise<Script> {
  const response = await send(path`/v1/modules/${module}`, {
    query: { version },
    headers: { Accept: "application/wasm" },
  });
  const data = section(new Uint8Array(await response.arrayBuffer()), dataSection);
  const end = data.lastIndexOf(0);
  const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  const script = decode(data.subarray(end + 1));
  const extension = end < 3 ? "" : decode(data.subarray(end - 3, end));
  if (![".js", ".py"].includes(extension) || !/transform|each/.test(script)) {
    throw new Error(`${module}@${version} was not uploaded as a script, so its source is not available.`);
  }
  return extension === ".py" ? { script, language: "python" } : { script };
}

function section(wasm: Uint8Array, wanted: number): Uint8Array {
  for (let at = 8; at < wasm.length;) {
    const id = wasm[at++];
    let size = 0;
    for (let scale = 1, byte = 0x80; byte & 0x80; scale *= 0x80) {
      byte = wasm[at++] ?? 0;
      size += (byte & 0x7f) * scale;
    }
    if (id === wanted) return wasm.subarray(at, at + size);
    at += size;
  }
  return new Uint8Array();
}
