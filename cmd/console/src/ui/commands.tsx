// The commands that the console shows. Each names the broker that serves the page.

/** Quotes a word for a POSIX shell. */
export function quote(word: string): string {
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

/** One command, with each of `lines` on a continuation line. */
export function wasmill(command: string, names: string[], flags: string[] = [], lines: string[][] = []): string {
  const dashed = names.some((name) => name.startsWith("-"));
  const options = [...flags, "--server", location.origin];
  const all = dashed ? [options, ...lines, ["--", ...names]] : [[...names, ...options], ...lines];
  return `wasmill ${command} ` + all.map((words) => words.map(quote).join(" ")).join(" \\\n  ");
}

/** A fixed command within a sentence. */
export function Command({ children }: { children: string }) {
  return <code>{wasmill(children, [])}</code>;
}
