// Writes locales.txt, the formats that intl.js supports: node locales.mjs >locales.txt
// It asks Node.js for each combination of options, and omits those that intl.js could not reproduce.
// Each line has the tags of a locale, in angle brackets, and its formats as JSON.

const locales = ["en-US en", "en-GB", "en-CA", "sv-SE sv", "de-DE de", "fr-FR fr", "es-ES es", "it-IT it", "nl-NL nl", "pt-BR pt", "ja-JP", "ja"];
const currencies = "USD EUR GBP JPY CNY INR CAD AUD CHF SEK NOK DKK PLN BRL MXN".split(" ");

// A table has an entry for each combination of the values of its axes. The last axis varies fastest.
const numeric = [null, "numeric", "2-digit"];
const styles = [null, "short", "medium", "long", "full"];
const cycle = [null, true, false, "h11", "h12", "h23", "h24"];
const dateAxes = {
  weekday: [null, "short", "long"],
  year: numeric,
  month: [...numeric, "short", "long"],
  day: numeric,
};
const timeAxes = { hour: numeric, minute: numeric, second: numeric, fraction: [null, true], cycle };

const combinations = (axes) =>
  Object.entries(axes).reduce(
    (all, [name, values]) => all.flatMap((o) => values.map((value) => (value === null ? o : { ...o, [name]: value }))),
    [{}],
  );

// The probes cover all hours, months and weekdays. The first is in January, on a Sunday, at midnight.
const probes = Array.from({ length: 24 }, (_, i) => new Date(Date.UTC(2001, i, 7, i, 5, 6, 7)));
probes.push(new Date(Date.UTC(-44, 2, 15)));
const positions = {
  month: (d) => d.getUTCMonth(),
  weekday: (d) => d.getUTCDay(),
  hour: (d) => d.getUTCHours(),
  dayPeriod: (d) => d.getUTCHours(),
  era: (d) => Number(d.getUTCFullYear() > 0),
};

// pattern returns a list of [type, form]. A form is a literal, a list of names, or a number of digits.
function pattern(locale, { cycle, fraction, zone, ...options }) {
  const format = new Intl.DateTimeFormat(locale, {
    ...options,
    timeZone: "UTC",
    [typeof cycle === "boolean" ? "hour12" : "hourCycle"]: cycle,
    fractionalSecondDigits: fraction && 3,
    timeZoneName: zone && "short",
  });
  const results = probes.map((date) => format.formatToParts(date));
  const shapes = results.map((parts) => parts.map((p) => (p.type === "literal" ? p.value : p.type)).join());
  if (new Set(shapes).size > 1) return null;
  return results[0].map(({ type, value }, i) => {
    if (!positions[type]) return [type, type === "literal" ? value : value.length];
    const names = [];
    probes.forEach((date, probe) => (names[positions[type](date)] = results[probe][i].value));
    return [type, names];
  });
}

// prefix returns what precedes the time in a format with a date, if that is the same for all these times.
function prefix(locale, date, times) {
  const found = times.map((time) => {
    const [both, alone] = [pattern(locale, { ...date, ...time }), pattern(locale, time)];
    return both && alone && `${both.slice(-alone.length)}` === `${alone}` ? both.slice(0, -alone.length) : null;
  });
  return new Set(found.map(String)).size === 1 ? found[0] : null;
}

// Only a complete locale has eras and names of time zones. A stored pattern has a character for each of its parts.
function dates(locale, complete) {
  const [parts, patterns] = [new Map(), new Map()];
  const intern = (map, value) => map.get(JSON.stringify(value)) ?? map.set(JSON.stringify(value), map.size).size - 1;
  const table = (axes, find) => ({
    axes,
    entries: combinations(axes).map((options) => {
      const found = find(options);
      return found ? intern(patterns, found.map((part) => String.fromCharCode(35 + intern(parts, part))).join("")) : -1;
    }),
  });
  const hours = { hour: "2-digit", minute: "2-digit", second: "2-digit" };
  const times = [{ hour: "numeric" }, { hour: "numeric", minute: "numeric", cycle: true }, { ...hours, cycle: false }];
  if (complete) times.push({ ...hours, zone: true });
  const zone = complete ? [null, true] : [null];
  const era = complete ? [null, "short"] : [null];
  // Times with gaps, and times with an incomplete date, follow other rules than intl.js does.
  const tables = {
    date: table({ ...dateAxes, era, zone }, (o) => pattern(locale, o)),
    prefix: table({ ...dateAxes, era }, (o) => o.month && o.day && prefix(locale, o, times)),
    time: table({ ...timeAxes, zone }, (o) => o.hour && (o.minute || !o.second) && (o.second || !o.fraction) && pattern(locale, o)),
    style: table({ dateStyle: styles, timeStyle: styles.slice(0, complete ? 4 : 3), cycle }, (o) => pattern(locale, o)),
  };
  const values = (map) => [...map.keys()].map((json) => JSON.parse(json));
  return { ...tables, parts: values(parts), patterns: values(patterns) };
}

// A style of numbers has its digits after the point, and a positive and a negative pattern with # for the number.
function numbers(locale) {
  const style = (options) => {
    const format = new Intl.NumberFormat(locale, options);
    const { minimumFractionDigits, maximumFractionDigits } = format.resolvedOptions();
    return [minimumFractionDigits, maximumFractionDigits, ...[1, -1].map((n) => format.format(n).replace(/\d([\d.,]*\d)?/, "#"))];
  };
  const symbol = (type, n) => new Intl.NumberFormat(locale).formatToParts(n).find((p) => p.type === type)?.value;
  return {
    group: symbol("group", 1e6),
    point: symbol("decimal", 0.5),
    groupsFrom: symbol("group", 1000) ? 4 : 5,
    styles: {
      decimal: style({}),
      percent: style({ style: "percent" }),
      ...Object.fromEntries(currencies.map((currency) => [currency, style({ style: "currency", currency })])),
    },
  };
}

// order has the characters before the digits, and the accents. It is omitted for a locale with an alphabet of its own.
function order(locale) {
  if (!/^(en|de|fr|it|nl|pt)-/.test(locale)) return undefined;
  const { compare } = new Intl.Collator(locale);
  const range = (from, to) => Array.from({ length: to - from }, (_, i) => String.fromCharCode(from + i));
  const symbols = range(0, 128).filter((c) => compare(c, "") > 0 && compare(c, "0") < 0);
  const accents = [..."\u0300\u0301\u0302\u0303\u0304\u0306\u0307\u0308\u0309\u030a\u030b\u030c\u031b\u0323\u0326\u0327\u0328\u0335\u0338"];
  return { symbols: symbols.sort(compare).join(""), accents: accents.sort((a, b) => compare(`a${a}`, `a${b}`)).join("") };
}

console.log(`#Generated by locales.mjs with Node.js ${process.versions.node}, from Unicode CLDR ${process.versions.cldr}.`);
for (const tags of locales) {
  const [locale] = tags.split(" ");
  const formats = { dates: dates(locale, locale === "en-US"), numbers: numbers(locale), order: order(locale) };
  console.log(`<${tags.replace(" ", "><")}>${JSON.stringify(formats)}`);
}
