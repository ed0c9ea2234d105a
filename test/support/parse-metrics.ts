/** A strict parser for Prometheus metrics. */

export interface Sample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The name and labels, exactly as written. */
  readonly series: string;
  readonly value: number;
}

export interface ParsedMetrics {
  /** The type of each metric by name, including metrics without samples. */
  readonly types: ReadonlyMap<string, string>;
  readonly samples: readonly Sample[];
}

const labelPattern = '[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\\\\n]|\\\\["\\\\n])*"';

const samplePattern = new RegExp(
  `^([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\\{(${labelPattern}(?:,${labelPattern})*)\\})? ([+-]?(?:[0-9.]+(?:e[+-]?[0-9]+)?|Inf)|NaN)$`,
);

/**
 * Parses the Prometheus text format (version 0.0.4) as strictly as its documentation allows. Throws for text that
 * Prometheus would reject or misread.
 */
export function parseMetrics(text: string): ParsedMetrics {
  if (!text.endsWith('\n')) throw new Error('the last line does not end');
  const types = new Map<string, string>();
  const helped = new Set<string>();
  const samples = new Map<string, Sample>();
  let current = '';
  for (const line of text.split('\n').filter((each) => each !== '')) {
    const [, keyword, name = '', rest = ''] =
      /^# (HELP|TYPE) ([a-zA-Z_:][a-zA-Z0-9_:]*) (.+)$/.exec(line) ?? [];
    if (keyword === 'HELP') {
      if (helped.has(name)) throw new Error(`${name} is described twice`);
      helped.add(name);
    } else if (keyword === 'TYPE') {
      if (!/^(?:counter|gauge|histogram)$/.test(rest)) throw new Error(`${name} has no type: ${rest}`);
      if (types.has(name) || !helped.has(name)) throw new Error(`${name} is not described once`);
      types.set(name, rest);
      current = name;
    } else {
      const sample = parseSample(line);
      const family =
        types.get(current) === 'histogram' ? sample.name.replace(/_(?:bucket|sum|count)$/, '') : sample.name;
      if (family !== current) throw new Error(`${sample.name} stands below ${current}`);
      if (samples.has(sample.series)) throw new Error(`${sample.series} is there twice`);
      samples.set(sample.series, sample);
    }
  }
  const all = [...samples.values()];
  for (const [name, type] of types) if (type === 'histogram') checkBuckets(name, all);
  return { types, samples: all };
}

function parseSample(line: string): Sample {
  const [, name, labels = '', value = ''] = samplePattern.exec(line) ?? [];
  if (name === undefined) throw new Error(`no sample: ${line}`);
  const pairs = [...labels.matchAll(/([a-zA-Z0-9_]+)="((?:[^"\\]|\\.)*)"/g)].map(
    ([, key = '', text = '']) => [key, text] as const,
  );
  const read = value.endsWith('Inf') ? Number(value.replace('Inf', 'Infinity')) : Number(value);
  return {
    name,
    labels: Object.fromEntries(pairs),
    series: line.slice(0, line.lastIndexOf(' ')),
    value: read,
  };
}

/** Checks that buckets are cumulative, and that the last bucket equals the total count. */
function checkBuckets(histogram: string, samples: readonly Sample[]): void {
  const ofEach = Map.groupBy(
    samples.filter(({ name }) => name === `${histogram}_bucket`),
    ({ labels }) => JSON.stringify({ ...labels, le: undefined }),
  );
  for (const [labels, buckets] of ofEach) {
    const counts = buckets.map(({ value }) => value);
    const count = samples.find(
      (each) => each.name === `${histogram}_count` && JSON.stringify(each.labels) === labels,
    );
    const isSorted = counts.every((each, index) => each >= (counts[index - 1] ?? 0));
    if (!isSorted || buckets.at(-1)?.labels['le'] !== '+Inf' || counts.at(-1) !== count?.value)
      throw new Error(`the buckets of ${histogram}${labels} do not add up`);
  }
}
