import { RE2JS } from 're2js';

/** The form that agrees with an amount: `plural(2, 'is', 'are')` is `are`. */
export function plural(amount: number, one: string, several: string): string {
  return amount > 1 ? several : one;
}

/** `1 ExternalSecret`, `2 ExternalSecrets`. */
export function count(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

/** `a`, `a and b`, `5 workloads`. */
export function nameOrCount(names: readonly string[], noun: string): string {
  const different = [...new Set(names)];
  return different.length > 2 ? count(different.length, noun) : different.join(' and ');
}

const usualSkewMs = 5_000;

/** A duration for people: `94 ms`, `1.9 s`, `3 min 12 s`. */
export function describeDuration(milliseconds: number): string {
  // Timestamps of other programs may be invalid, or by a clock that is ahead of ours.
  if (!Number.isFinite(milliseconds) || milliseconds < -usualSkewMs) return 'an unknown time';
  // Each limit is where rounding would reach the next unit: never `1000 ms` or `100.0 s`.
  if (milliseconds < 999.5) return `${Math.max(0, Math.round(milliseconds))} ms`;
  if (milliseconds < 99_950) return `${(milliseconds / 1000).toFixed(1)} s`;
  const seconds = Math.round(milliseconds / 1000);
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 48 * 60) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return `${Math.round(minutes / (24 * 60))} days`;
}

/** Longer texts aren't typos, and are not compared. */
const maxTypedLength = 200;

/** The name most similar to what was typed, if it is at most a typo or two away. */
export function closestMatch(typed: string, names: readonly string[]): string | undefined {
  if (typed.length > maxTypedLength) return undefined;
  const maxDistance = typed.length < 6 ? 1 : 2;
  return names
    .filter((name) => Math.abs(name.length - typed.length) <= maxDistance)
    .map((name) => ({ name, distance: editDistance(name, typed) }))
    .filter(({ distance }) => distance <= maxDistance)
    .toSorted((a, b) => a.distance - b.distance)[0]?.name;
}

/** Levenshtein distance, one row at a time. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const swap = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(swap, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}

/** Phones and other people's keyboards write these, and a command line is read with them, too. */
export const doubleQuotes = '"“”„‟«»';

/** One argument as it is read back from a command line, whatever it holds. Threat: a reason that adds arguments. */
export function quoteWord(word: string): string {
  if (/^[\p{L}\p{N}][^\s\u200b\\]*$/u.test(word)) return word;
  if (/^--?[\p{L}\p{N}-]*$/u.test(word)) return word;
  return `"${word.replace(new RegExp(`[\\\\${doubleQuotes}]`, 'gu'), '\\$&')}"`;
}

/** Removes leading and trailing slashes, in linear time. `/\/+$/` restarts at each slash of a long run. */
export function trimSlashes(text: string): string {
  let start = 0;
  while (text[start] === '/') start += 1;
  return trimEndSlashes(text.slice(start));
}

export function trimEndSlashes(text: string): string {
  let end = text.length;
  while (text[end - 1] === '/') end -= 1;
  return text.slice(0, end);
}

/** The actions (`{{ … }}`) of a Go template. Takes linear time even if many are opened and none is closed. */
export function templateActions(template: string): readonly string[] {
  const actions: string[] = [];
  let start = template.indexOf('{{');
  while (start >= 0) {
    const end = template.indexOf('}}', start + 2);
    if (end < 0) break;
    actions.push(template.slice(start, end + 2));
    start = template.indexOf('{{', end + 2);
  }
  return actions;
}

/**
 * Makes another program's text safe for one line of a card: control characters, invisible characters and line
 * breaks become one space, and text beyond `maxLength` is cut with a visible mark.
 * Threat: a message that forges lines, or hides what follows it.
 */
export function oneLine(text: string, maxLength = 300): string {
  const line = text
    .replace(/[^\x20-\x7e\u00a1-\u00ac\u00ae-\u017f]+/gu, ' ')
    .replace(/ {2,}/g, ' ')
    .trim();
  return line.length > maxLength ? `${line.slice(0, maxLength - 1)}…` : line;
}

/** Makes text safe for a header. Threat: a name with a line break that adds a header. */
export function headerSafe(text: string): string {
  return text.replace(/[^\w.:@-]+/g, '_').slice(0, 64);
}

const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
};

/**
 * Parses a Go duration (`1h30m`, `-1.5s`, `0`) into milliseconds; NaN if it isn't one. Threat: whoever may
 * write an ExternalSecret chooses this text. Parsing takes linear time, because a number can only end where a
 * unit begins.
 */
export function parseDuration(text: string): number {
  const [, sign, amount = ''] = /^([+-]?)(.*)$/.exec(text.trim()) ?? [];
  if (amount === '0') return 0;
  if (!/^(?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+$/.test(amount)) return Number.NaN;
  const sum = [...amount.matchAll(/([\d.]+)([^\d.]+)/g)].reduce(
    (total, [, many = '', unit = '']) => total + Number(many) * (unitMs[unit] ?? 0),
    0,
  );
  return sign === '-' ? -sum : sum;
}

/** `1h0m0s`, as Go writes it, as `1h`. */
export function shortDuration(text: string): string {
  return text.replace(/(?<=[hm])0s$/, '').replace(/(?<=h)0m$/, '');
}

/** The longer the age, the coarser the text, because a message is edited whenever its text changes. */
export function describeAge(milliseconds: number): string {
  const minutes = Math.max(0, Math.floor(milliseconds / 60_000));
  if (minutes < 1) return 'less than a minute';
  if (minutes < 60) return `${minutes} min`;
  if (minutes < 24 * 60) return `${Math.floor(minutes / 60)} h ${Math.floor((minutes % 60) / 10) * 10} min`;
  return count(Math.floor(minutes / (24 * 60)), 'day');
}

/**
 * Makes text that a person sent safe to show back: control and invisible characters become escapes, and it is
 * cut to 40 characters. Threat: hostile arguments that forge lines or hide what they are.
 */
export function quote(text: string): string {
  const visible = text.replace(/[^\x20-\x7e\u00a1-\u00ac\u00ae-\u017f]/gu, (character) => {
    const point = character.codePointAt(0) ?? 0;
    return `\\u{${point.toString(16)}}`;
  });
  return visible.length > 40 ? `“${visible.slice(0, 39)}…”` : `“${visible}”`;
}

/** Hours of each day, in local time; over midnight if they begin later than they end. */
export interface DailyHours {
  /** From 0 to 23. */
  readonly from: number;
  /** No longer one of them; up to 24. */
  readonly to: number;
  /** An IANA time zone: `Europe/Berlin`. */
  readonly zone: string;
}

export function isWithin(now: number, { from, to, zone }: DailyHours): boolean {
  const { hour } = localTime(now, zone);
  return from < to ? hour >= from && hour < to : hour >= from || hour < to;
}

/** `2026-11-23`, and the hour from 0 to 23. */
export function localTime(now: number, zone: string): { readonly date: string; readonly hour: number } {
  const parts = new Intl.DateTimeFormat('en-GB', {
    timeZone: zone,
    hourCycle: 'h23',
    year: 'numeric',
    month: '2-digit',
    day: '2-digit',
    hour: '2-digit',
  }).formatToParts(now);
  const of = (type: Intl.DateTimeFormatPartTypes): string =>
    parts.find((part) => part.type === type)?.value ?? '';
  return { date: `${of('year')}-${of('month')}-${of('day')}`, hour: Number(of('hour')) };
}

export function isTimeZone(zone: string): boolean {
  try {
    return new Intl.DateTimeFormat('en-GB', { timeZone: zone }).resolvedOptions().timeZone !== '';
  } catch {
    return false;
  }
}

/** Longer than any pattern that people write. */
const maxPatternLength = 1_000;

/**
 * Replaces matches in an ASCII text as Go's `regexp.ReplaceAllString` does; undefined if the pattern doesn't
 * compile. JavaScript differs: it also replaces an empty match right after another match, and knows neither
 * `${1}` nor that `$1x` is a group called `1x`. RE2 takes linear time, whatever the pattern.
 */
export function replaceAllAsGo(text: string, source: string, replacement: string): string | undefined {
  const pattern = compile(source);
  if (pattern === undefined) return undefined;
  const matcher = pattern.matcher(text);
  const namedGroups: Readonly<Record<string, number>> = pattern.namedGroups();
  const groupNamed = (name: string): string => {
    const index = /^(?:0|[1-9]\d{0,7})$/.test(name) ? Number(name) : namedGroups[name];
    return index === undefined || index > matcher.groupCount() ? '' : (matcher.group(index) ?? '');
  };
  let result = '';
  let lastEnd = 0;
  for (let from = 0; from <= text.length && matcher.find(from); ) {
    const [start, end] = [matcher.start(), matcher.end()];
    result += text.slice(lastEnd, start);
    if (end > lastEnd || start === 0) result += expand(replacement, groupNamed);
    lastEnd = end;
    from = Math.max(end, from + 1);
  }
  return result + text.slice(lastEnd);
}

function compile(source: string): RE2JS | undefined {
  try {
    return source.length > maxPatternLength ? undefined : RE2JS.compile(source);
  } catch {
    return undefined;
  }
}

/** `$1`, `${1}`, `$name`, `${name}` and `$$`; any other `$` stays. A group that isn't there is empty. */
function expand(replacement: string, groupNamed: (name: string) => string): string {
  return replacement.replace(
    /\$(?:(\$)|\{([\p{L}\p{Nd}_]+)\}|([\p{L}\p{Nd}_]+))/gu,
    (_, dollar: string | undefined, inBraces: string | undefined, bare: string | undefined) =>
      dollar ?? groupNamed(inBraces ?? bare ?? ''),
  );
}
