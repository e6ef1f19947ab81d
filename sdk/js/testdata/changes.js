// Parses a value, changes it and serializes it, in the engine and in Node.js. The key is the index of the change.

const objects = (v) => (typeof v === "object" && v !== null ? [v, ...Object.values(v).flatMap(objects)] : []);
const each = (change) => (v) => (objects(v).forEach(change), v);
const exact = (v) => {
  if (typeof v === "string") return Array.from({ length: v.length }, (_, i) => v.charCodeAt(i)).join();
  if (typeof v === "number") return new BigUint64Array(Float64Array.of(v).buffer)[0].toString(16);
  if (typeof v !== "object" || v === null) return v;
  const describe = ([key, d]) => [exact(key), d.writable, d.enumerable, d.configurable, exact(d.value)];
  const prototype = Array.isArray(v) ? Array.prototype : Object.prototype;
  return [Object.getPrototypeOf(v) === prototype, Object.entries(Object.getOwnPropertyDescriptors(v)).map(describe)];
};

export const changes = [
  (v) => v,
  exact,
  (v) => objects(v).map((o) => [Object.keys(o), { ...o, added: 1 }, "a" in o, Object.isExtensible(o)]),
  each((o, i) => delete o[Object.keys(o)[i % 3]]),
  each((o) => Object.keys(o).slice(1).forEach((key) => delete o[key])),
  each((o, i) => Array.from({ length: i % 7 }, (_, n) => (o[`added${n}`] = n / 10))),
  each((o, i) => (Array.isArray(o) ? o.reverse().push(i) : (o.a = [o.a, i]))),
  each((o, i) => (Array.isArray(o) ? (o.length = i % 5) : (o[[7, 2 ** 31, 2 ** 32 - 2, 2 ** 32, -1][i % 5]] = i))),
  each((o, i) => (i % 2 ? Object.freeze(o) : Reflect.defineProperty(o, "a", { enumerable: false }))),
  each((o, i) => Object.setPrototypeOf(o, [null, { inherited: 1 }, Array.prototype][i % 3])),
  each((o, i) => Object.assign(o, { 0: undefined, [Symbol("key")]: 1, ...(i % 2 ? { b: Symbol("value") } : {}) })),
  each((o) => Object.assign(o, { a: undefined, b: Symbol("value"), [Symbol("key")]: 1, c: [undefined, NaN, -0] })),
  (v) => objects(v).flatMap(Object.values).map((x) => (typeof x === "number" ? [x * 1.1, x / 1000, x + 0.1] : 0)),
  (v) => objects(v).flatMap(Object.keys).map((key) => [key.slice(1), key.repeat(300) + key.repeat(300)]),
  (v) => [v, v, { toJSON: (key) => [key, v] }],
  (v) => [v, Object.create({ toJSON: () => "inherited" })],
  (v) => [v, Object.defineProperty([], "toJSON", { value: () => "hidden" })],
  (v) => [v, Object.create(new Proxy({}, { get: () => () => "proxy" }))],
  (v) => [v, { get a() { return v; } }],
  (v) => [v, [new Proxy([v], {}), new Map(), Object(1), Object("a"), () => 1, Uint8Array.of(1)][objects(v).length % 6]],
  (v) => [v, new Date(1767225600123), { at: new Date(-1e15) }, new Date(NaN)],
  (v) => {
    const name = ["toJSON", "valueOf", Symbol.toPrimitive, "toISOString"][objects(v).length % 4];
    const list = [v];
    list.push(Object.assign(new Date(0), { own: 1 }), 1);
    return Object.defineProperty(list[1], name, { value: () => list.pop() }), list;
  },
  (v) => ((cycle) => (cycle.push(cycle), cycle))([v]),
];

// A reviver and an indentation make the engine use QuickJS's own parser and serializer.
const generalParse = (text) => JSON.parse(text, (_, value) => value);
const generalStringify = (value) => JSON.stringify(value, null, 0);

export function outcome(change, parse, stringify) {
  try {
    return stringify(change(parse()));
  } catch (error) {
    return `${error.name}: ${error.message}`;
  }
}

export function transform(record, out) {
  const change = changes[record.key];
  const emit = (value) => out.emit({ value });
  emit(outcome(change, () => generalParse(record.value), generalStringify));
  emit(outcome(change, () => JSON.parse(record.value), JSON.stringify));
  const failure = outcome(change, () => record.json(), (value) => emit([value]));
  if (failure) emit(`[${failure}]`);
}
