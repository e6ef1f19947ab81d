// Runs a script's transform in Node.js: node node.mjs SCRIPT. The first line of the input is a JSON array of values.
// Each further line is a number of passes over the values. The reply is a line with the CPU time of those passes in
// nanoseconds, and the last output. Records are strings, so the time excludes UTF-8 decoding and encoding.
import { readFileSync } from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";

const { each } = await import(`data:text/javascript,${encodeURIComponent(readFileSync(process.argv[2], "utf8"))}`);

let values, value, output;
const out = { keep: () => (output = JSON.stringify(value)) };

function run(passes) {
  const before = process.cpuUsage();
  for (let pass = 0; pass < passes; pass++) for (const input of values) each((value = JSON.parse(input)), out);
  const { user, system } = process.cpuUsage(before);
  return { nanoseconds: (user + system) * 1000, output };
}

for await (const line of createInterface({ input: process.stdin })) {
  if (values) process.stdout.write(`${JSON.stringify(run(Number(line)))}\n`);
  else values = JSON.parse(line);
}
