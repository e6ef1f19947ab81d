// Runs the script in the first argument in Node.js, on a JSON list of values from standard input, and prints the results.
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

const { transform } = await import(pathToFileURL(process.argv[2]));
const results = [];
for (const value of JSON.parse(readFileSync(0, "utf8"))) await transform({ value }, { keepValue: (v) => results.push(v) });
console.log(JSON.stringify(results));
