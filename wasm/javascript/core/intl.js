// Intl and the methods that depend on a locale. They give the result of Node.js, or throw. web.c evaluates this file and
// passes the native functions. The formats are in locales.txt; locales.mjs describes them.
// eslint-disable-next-line @typescript-eslint/no-unused-expressions
({ decode, readLocale, readTimeZone }) => {
  function unsupported(what, remedy = "see the manual for what Intl supports") {
    throw new RangeError(`${what} is not supported; ${remedy}`);
  }

  // refuse throws if one of the options differs from its default.
  function refuse(options, defaults) {
    for (const name in defaults) {
      if (options[name] !== undefined && options[name] !== defaults[name]) unsupported(`this value of the option ${name}`);
    }
  }

  // remembered limits its entries, because arguments may come from records.
  function remembered(compute) {
    const results = new Map();
    return (key) => {
      if (results.has(key)) return results.get(key);
      if (results.size >= 1000) results.clear();
      const result = compute(key);
      results.set(key, result);
      return result;
    };
  }

  const pad = (n, length) => `${n}`.padStart(length, "0");
  const firstTag = (tags) => `${(Array.isArray(tags) ? tags[0] : tags) ?? "en-US"}`.toLowerCase();

  const loadLocale = remembered((lowercase) => {
    const tag = lowercase.replace(/-.*/, (region) => region.toUpperCase());
    return { tag, ...JSON.parse(readLocale(`<${tag}>`) ?? unsupported("this locale")) };
  });
  const localeOf = (tags) => loadLocale(firstTag(tags));

  // ---- Time zones ----

  // A zone returns its offset in seconds, and its abbreviation, at a time in Unix seconds.
  const utc = () => [0, "UTC"];

  // recurringZone reads a rule such as "CET-1CEST,M3.5.0,M10.5.0/3" (RFC 8536, section 3.3).
  function recurringZone(rule) {
    const seconds = (text) =>
      (text[0] === "-" ? -1 : 1) * text.split(":").reduce((sum, n, i) => sum + Math.abs(n) * 60 ** (2 - i), 0);
    const [names, ...changes] = rule.split(",");
    const [, name, offset, summerName, summerOffset] = /^(<.*?>|[A-Za-z]+)([-+:\d]+)(<.*?>|[A-Za-z]+)?([-+:\d]+)?$/.exec(names);
    const standard = [-seconds(offset), name];
    if (!summerName) return () => standard;
    const summer = [summerOffset ? -seconds(summerOffset) : standard[0] + 3600, summerName];
    const changesIn = remembered((year) =>
      changes.map((change, i) => {
        const [, month, week, weekday, time = "2"] = /^M(\d+)\.(\d)\.(\d)(?:\/(.+))?$/.exec(change);
        const earliest = new Date(week === "5" ? Date.UTC(year, month, -6) : Date.UTC(year, month - 1, week * 7 - 6));
        return earliest / 1000 + ((weekday - earliest.getUTCDay() + 7) % 7) * 86400 + seconds(time) - [standard, summer][i][0];
      }),
    );
    return (at) => {
      const [start, end] = changesIn(new Date(at * 1000).getUTCFullYear());
      return (start < end ? at >= start && at < end : at >= start || at < end) ? summer : standard;
    };
  }

  // A zone may be an offset, such as +0530 or -03. normalizeZone writes it as +05:30 or -03:00.
  const normalizeZone = (name) =>
    name
      .replace(/^\u2212/, "-")
      .replace(/^([-+]\d\d)(\d\d)?$/, (_, hours, minutes = "00") => `${hours}:${minutes}`)
      .replace(/^-00:00$/, "+00:00");

  // The data is a TZif file: a header and a block with 32-bit times, the same with 64-bit times, and a rule for later times.
  const zoneOf = remembered((name) => {
    if (/^(etc\/)?(utc|uct|universal|zulu|greenwich|gmt([-+]?0)?)$/i.test(name)) return utc;
    if (/^[-+]([01]\d|2[0-3]):[0-5]\d$/.test(name)) return recurringZone(`GMT${name[0] === "-" ? "+" : "-"}${name.slice(1)}`);
    const data = readTimeZone(name);
    if (!data) throw new RangeError("Invalid time zone specified; use a name such as Europe/Berlin");
    const view = new DataView(data.buffer);
    const block = (header, timeSize) => {
      const [utFlags, standardFlags, leaps, count, types, letters] = [20, 24, 28, 32, 36, 40].map((at) => view.getUint32(header + at));
      const [times, typesAt] = [header + 44, header + 44 + count * (timeSize + 1)];
      const lettersAt = typesAt + types * 6;
      return { count, times, typesAt, lettersAt, end: lettersAt + letters + leaps * (timeSize + 4) + standardFlags + utFlags };
    };
    const { count, times, typesAt, lettersAt, end } = block(block(0, 4).end, 8);
    const later = recurringZone(decode(data.subarray(end)).trim());
    const typeOf = remembered((type) => {
      const letters = lettersAt + data[typesAt + type * 6 + 5];
      return [view.getInt32(typesAt + type * 6), decode(data.subarray(letters, data.indexOf(0, letters)))];
    });
    const isPast = (i, at) => view.getBigInt64(times + i * 8) <= at;
    return (at) => {
      if (count === 0 || isPast(count - 1, at)) return later(at);
      let past = 0;
      for (let future = count; past < future; ) {
        const middle = (past + future) >> 1;
        if (isPast(middle, at)) past = middle + 1;
        else future = middle;
      }
      return typeOf(past === 0 ? 0 : data[times + count * 8 + past - 1]);
    };
  });

  // The abbreviations that American English uses, with their offsets in hours.
  const american = { GMT: 0, ADT: -3, AST: -4, EDT: -4, EST: -5, CDT: -5, CST: -6, MDT: -6, MST: -7, PDT: -7, PST: -8, AKDT: -8, AKST: -9, HDT: -9, HST: -10 };

  // Western Mexico and Yukon have the offset of Mountain Time, but not its name.
  function isAbbreviated(name, abbreviation, ms) {
    if (abbreviation[0] === "M" && /chihuahua|hermosillo|mazatlan|bajasur|dawson$|whitehorse|yukon/i.test(name)) return false;
    if (abbreviation[0] === "M" && /juarez/i.test(name)) return ms >= Date.UTC(2022, 10);
    return ms >= (/santo_domingo/i.test(name) ? Date.UTC(1974, 9, 27, 5) : 0);
  }

  // These zones of Canada stay on daylight time from 2026. The database calls that the next zone's standard time.
  const permanentDaylight = /vancouver|edmonton|yellowknife|inuvik|winnipeg|rainy_river|canada\/(pacific|mountain|central)/i;

  function zoneName(style, name, [offset, abbreviation], ms) {
    if (ms >= Date.UTC(2026, 10) && permanentDaylight.test(name)) abbreviation = { MST: "PDT", CST: "MDT", EST: "CDT" }[abbreviation] ?? abbreviation;
    if (style === "short" && zoneOf(name) === utc) return /greenwich|\/gmt./i.test(name) ? "GMT" : "UTC";
    if (style === "short" && american[abbreviation] * 3600 === offset && isAbbreviated(name, abbreviation, ms)) {
      return /adak|atka|aleutian/i.test(name) ? abbreviation.replace("H", "HA") : abbreviation;
    }
    const n = Math.abs(offset);
    const [hours, minutes, seconds] = [Math.floor(n / 3600), Math.floor(n / 60) % 60, n % 60];
    const long = style === "longOffset";
    const rest = (long || n % 3600 ? `:${pad(minutes, 2)}` : "") + (seconds ? `:${pad(seconds, 2)}` : "");
    return `GMT${offset < 0 ? "-" : "+"}${pad(hours, long ? 2 : 1)}${rest}`;
  }

  // ---- Dates ----

  function findPattern(dates, table, options) {
    let index = 0;
    for (const [name, values] of Object.entries(dates[table].axes)) {
      const at = values.indexOf(options[name] ?? null);
      if (at < 0) unsupported(`this value of the option ${{ zone: "timeZoneName", cycle: "hourCycle" }[name] ?? name}`);
      index = index * values.length + at;
    }
    const pattern = dates.patterns[dates[table].entries[index]] ?? unsupported("this combination of options");
    return Array.from(pattern, (part) => dates.parts[part.charCodeAt(0) - 35]);
  }

  const hasDate = (o) => o.weekday ?? o.year ?? o.month ?? o.day;
  const hasTime = (o) => o.hour ?? o.minute ?? o.second ?? o.fraction;
  const defaultDate = { year: "numeric", month: "numeric", day: "numeric" };
  const defaultTime = { hour: "numeric", minute: "numeric", second: "numeric" };

  // datePattern adds the default fields of a method: "date", "time", "both", or "any" for Intl.DateTimeFormat.
  function datePattern({ tag, dates }, method, options) {
    refuse(options, { calendar: "gregory", numberingSystem: "latn", dayPeriod: undefined, formatMatcher: "best fit" });
    const { hour12, hourCycle, fractionalSecondDigits: digits, timeZoneName } = options;
    if (![undefined, 1, 2, 3].includes(digits)) unsupported("this value of the option fractionalSecondDigits");
    if (![undefined, "short", "shortOffset", "longOffset"].includes(timeZoneName)) unsupported("this value of the option timeZoneName");
    const o = { ...options, cycle: hour12 === undefined ? hourCycle : Boolean(hour12), fraction: digits && true, zone: timeZoneName && true };
    if (o.dateStyle !== undefined || o.timeStyle !== undefined) {
      if ((hasDate(o) ?? hasTime(o) ?? o.era ?? o.zone) || (method === "date" && o.timeStyle) || (method === "time" && o.dateStyle)) {
        throw new TypeError("dateStyle and timeStyle cannot be combined with these options, or with this method");
      }
      return findPattern(dates, "style", o);
    }
    if (method === "date" ? !hasDate(o) : method === "time" ? !hasTime(o) : !hasDate(o) && !hasTime(o)) {
      if (method !== "time") Object.assign(o, defaultDate);
      if (method === "time" || method === "both") {
        // For the default fields, Node.js uses the locale's own 12-hour or 24-hour clock, whichever cycle was named.
        const twelve = tag.startsWith("ja") ? "h11" : "h12";
        Object.assign(o, defaultTime, { cycle: { true: twelve, h11: twelve, h12: twelve, h24: "h23" }[o.cycle] ?? o.cycle });
      }
    }
    if (!hasTime(o)) return findPattern(dates, "date", o);
    return [...((hasDate(o) ?? o.era) ? findPattern(dates, "prefix", o) : []), ...findPattern(dates, "time", o)];
  }

  // Each field returns its text from its form, the local time as a Date in UTC, and the options.
  const fields = {
    literal: (text) => text,
    era: (names, d) => names[Number(d.getUTCFullYear() > 0)],
    year(digits, d) {
      const year = d.getUTCFullYear() > 0 ? d.getUTCFullYear() : 1 - d.getUTCFullYear();
      return digits === 2 ? pad(year % 100, 2) : `${year}`;
    },
    month: (names, d) => names[d.getUTCMonth()],
    weekday: (names, d) => names[d.getUTCDay()],
    day: (digits, d) => pad(d.getUTCDate(), digits),
    dayPeriod: (names, d) => names[d.getUTCHours()],
    hour: (names, d) => names[d.getUTCHours()],
    minute: (digits, d) => pad(d.getUTCMinutes(), digits),
    second: (digits, d) => pad(d.getUTCSeconds(), digits),
    fractionalSecond: (_, d, options) => pad(d.getUTCMilliseconds(), 3).slice(0, options.fractionalSecondDigits),
  };

  const dateOptions = `timeZone hour12 hourCycle weekday era year month day dayPeriod hour minute second
    fractionalSecondDigits timeZoneName dateStyle timeStyle calendar numberingSystem formatMatcher`.split(/\s+/);

  // dateFormat takes its arguments as JSON, so that toLocaleString need not search the tables at each call.
  const dateFormat = remembered((json) => {
    const [tag, method, options] = JSON.parse(json);
    const locale = loadLocale(tag);
    const pattern = datePattern(locale, method, options);
    const name = options.timeZone === undefined ? "UTC" : normalizeZone(`${options.timeZone}`);
    const zone = zoneOf(name);
    const values = (date = Date.now()) => {
      const ms = new Date(+date).getTime();
      const type = Number.isNaN(ms) ? [] : zone(Math.floor(ms / 1000));
      const local = new Date(ms + type[0] * 1000);
      if (Number.isNaN(local.getTime())) throw new RangeError("Invalid time value");
      return pattern.map(([field, form]) =>
        field === "timeZoneName" ? zoneName(options.timeZoneName ?? "short", name, type, ms) : fields[field](form, local, options),
      );
    };
    return {
      format: (date) => values(date).join(""),
      formatToParts: (date) => values(date).map((value, i) => ({ type: pattern[i][0], value })),
      resolvedOptions() {
        const resolved = { locale: locale.tag, calendar: "gregory", numberingSystem: "latn", timeZone: zone === utc ? "UTC" : name };
        const hours = Object.fromEntries(pattern).hour;
        const hour12 = Number(hours?.[13]) === 1;
        if (hours) Object.assign(resolved, { hourCycle: `h${(hour12 ? 11 : 23) + Number(hours[0] > 0)}`, hour12 });
        for (const option of dateOptions.filter((o) => !/^(timeZone|hour12|hourCycle|calendar|numberingSystem)$/.test(o))) {
          Object.defineProperty(resolved, option, { get: () => unsupported(`resolvedOptions().${option}`) });
        }
        return resolved;
      },
    };
  });
  const dateFormatOf = (tags, method, options = {}) => {
    const known = {};
    for (const name in options) if (dateOptions.includes(name)) known[name] = options[name];
    return dateFormat(JSON.stringify([firstTag(tags), method, known]));
  };

  // ---- Numbers ----

  function numberFormat(tags, options = {}) {
    const { group, point, groupsFrom, styles } = localeOf(tags).numbers;
    refuse(options, {
      numberingSystem: "latn", notation: "standard", signDisplay: "auto", currencyDisplay: "symbol", currencySign: "standard",
      minimumSignificantDigits: undefined, maximumSignificantDigits: undefined, roundingMode: "halfExpand",
      roundingIncrement: 1, roundingPriority: "auto", trailingZeroDisplay: "auto",
    });
    const { style = "decimal", currency, useGrouping = "auto", minimumIntegerDigits = 1 } = options;
    const key = style === "currency" ? `${currency}`.toUpperCase() : `${style}`.toLowerCase();
    if (!Object.hasOwn(styles, key)) unsupported("this style or currency");
    const [usualLeast, usualMost, ...patterns] = styles[key];
    const least = options.minimumFractionDigits ?? Math.min(usualLeast, options.maximumFractionDigits ?? usualLeast);
    const most = options.maximumFractionDigits ?? Math.max(usualMost, least);
    const inRange = (n, limit) => Number.isInteger(n) && n >= 0 && n <= limit;
    if (!inRange(least, most) || !inRange(most, 100) || !inRange(minimumIntegerDigits - 1, 20)) {
      throw new RangeError("a number of digits is out of range");
    }
    const groupsAt = { auto: groupsFrom, true: 4, always: 4, min2: 5, false: Infinity }[useGrouping];
    if (!groupsAt || useGrouping === "true" || useGrouping === "false") unsupported("this value of the option useGrouping");

    // Rounding applies to the decimal digits, so 1.005 becomes 1.01.
    function digits(text) {
      const [, whole, fraction = "", exponent = 0] = /^-?(\d+)(?:\.(\d+))?(?:e(.+))?$/.exec(text);
      const shift = Number(exponent) - fraction.length + most + (style === "percent" ? 2 : 0);
      const [n, unit] = [BigInt(whole + fraction), 10n ** BigInt(Math.abs(shift))];
      const all = pad(shift >= 0 ? n * unit : (n + unit / 2n) / unit, most + minimumIntegerDigits);
      const before = all.slice(0, all.length - most);
      const after = all.slice(before.length).replace(/0+$/, "").padEnd(least, "0");
      return (before.length < groupsAt ? before : before.replace(/\B(?=(\d{3})+$)/g, group)) + (after && point + after);
    }

    return {
      format(value) {
        const exact = typeof value === "bigint" || (typeof value === "string" && /^-?\d+(\.\d+)?$/.test(value));
        const n = Number(value);
        if (!Number.isFinite(n) && (exact || style === "currency")) unsupported("an amount that is not finite");
        const text = Number.isNaN(n) ? "NaN" : Number.isFinite(n) ? digits(`${exact ? value : n}`) : "∞";
        return patterns[Number(n < 0 || Object.is(n, -0))].replace("#", text);
      },
    };
  }

  // ---- Strings ----

  const sign = (a, b) => (a < b ? -1 : a > b ? 1 : 0);

  // A collator compares letters first, then accents, then case.
  function collator(tags, options = {}) {
    const { symbols, accents } = localeOf(tags).order ?? unsupported("sorting in this locale", "compare with < instead");
    refuse(options, { usage: "sort", collation: "default", caseFirst: "false", ignorePunctuation: false });
    const { numeric, sensitivity = "variant" } = options;
    const levels = { base: [0], accent: [0, 1], case: [0, 2], variant: [0, 1, 2] }[sensitivity] ?? unsupported("this sensitivity");
    const strokes = { ø: "o\u0338", Ø: "O\u0338", ł: "l\u0335", Ł: "L\u0335", đ: "d\u0335", Đ: "D\u0335", ß: "ßß" };
    const weight = (c) => {
      if (accents.includes(c)) return "";
      if (symbols.includes(c)) return String.fromCharCode(1 + symbols.indexOf(c));
      return c === "ß" ? "s" : unsupported("sorting text with letters other than Latin ones", "compare with < instead");
    };
    const trimmed = (s) => (numeric ? s.replace(/(?<!\d)0+(?=\d)/g, "") : s);
    const plain = (s) => trimmed(s).replace(/[^\0-~]+/g, (part) => part.normalize("NFD").replace(/./g, (c) => strokes[c] ?? c));
    const keys = [
      remembered((s) => {
        const letters = plain(s).replace(/[^a-zA-Z0-9]/g, weight).toLowerCase();
        return numeric ? letters.replace(/\d+/g, (n) => `0${String.fromCharCode(n.length)}${n}`) : letters;
      }),
      (s) => Array.from(plain(s), (c) => String.fromCharCode(1 + accents.indexOf(c))).join(""),
      (s) => Array.from(plain(s), (c) => (accents.includes(c) ? "" : /[A-Z]/.test(c) ? 2 : Number(c === "ß" && sensitivity !== "case"))).join(""),
    ];
    return {
      compare(a, b) {
        [a, b] = [`${a}`, `${b}`];
        let order = 0;
        for (let i = 0; a !== b && order === 0 && i < levels.length; i++) order = sign(keys[levels[i]](a), keys[levels[i]](b));
        return order;
      },
    };
  }
  const collatorOf = remembered((json) => collator(...JSON.parse(json)));

  // ---- The globals and methods ----

  // A constructor of Intl also works without new.
  function service(create) {
    function Service(tags, options) {
      return Object.assign(new.target ? this : Object.create(Service.prototype), create(tags, options));
    }
    return Service;
  }

  const Intl = {
    DateTimeFormat: service((tags, options) => dateFormatOf(tags, "any", options)),
    NumberFormat: service(numberFormat),
    Collator: service(collator),
    // Without the next two, Luxon would fall back to English text and to weeks that begin on Monday.
    RelativeTimeFormat: service(() => ({
      format: () => unsupported("Intl.RelativeTimeFormat"),
      formatToParts: () => unsupported("Intl.RelativeTimeFormat"),
    })),
    Locale: class {
      constructor() {
        unsupported("Intl.Locale");
      }

      getWeekInfo() {}
    },
  };

  const dateMethod = (method) => (date, tags, options) => {
    const ms = Date.prototype.getTime.call(date);
    return Number.isNaN(ms) ? "Invalid Date" : dateFormatOf(tags, method, options).format(ms);
  };
  const caseMethod = (method) => (text, tags) =>
    /^(tr|az|lt|el|hy)\b/.test(firstTag(tags)) ? unsupported("this locale") : String.prototype[method].call(text);

  // The methods get their receiver as the first argument.
  return {
    Intl,
    dateTime: dateMethod("both"),
    date: dateMethod("date"),
    time: dateMethod("time"),
    number: (n, tags, options) => numberFormat(tags, options).format(n.valueOf()),
    list: (list, tags, options) => Array.from(list, (item) => item?.toLocaleString(tags, options) ?? "").join(),
    compare: (a, b, tags, options) => collatorOf(JSON.stringify([firstTag(tags), options ?? {}])).compare(a, b),
    lowerCase: caseMethod("toLowerCase"),
    upperCase: caseMethod("toUpperCase"),
  };
};
