/* Times each parser at a large input and at ten times that size. Linear parsing takes about ten times as long. */
import { parseYaml } from '../../../src/core/formats/yaml.ts';
import { parseTypedDuration, parseTypedTime } from '../../../src/core/typed-time.ts';
import { readDocuments } from '../../../src/repository/yaml.ts';
import { checkFile } from '../../../src/setup/config/checked-file.ts';
import { Configuration } from '../../../src/setup/config/schema/schema.ts';
import { milliseconds, type Row } from './report.ts';
import { median } from './statistics.ts';

const lines = (size: number, line: (index: number) => string): string =>
  Array.from({ length: size }, (_, index) => `${line(index)}\n`).join('');

const wideMap = (size: number): string => `data:\n${lines(size, (index) => `  key-${index}: value`)}`;

const aliases = (size: number): string =>
  lines(size, (index) => `a${index}: &a${index} x\nb${index}: *a${index}`);

const groups = (size: number): string =>
  `vault: { address: http://vault:8200, auth: { kubernetes: {} } }\ngroups:\n${lines(size, (index) => `  team-${index}: [U01]`)}`;

const typedTimes = ['90 days', '1h30m', '1 hour and 30 minutes', '2026-12-01T14:00Z', '3 weeks'];

/** A single duration is limited to 64 characters, so this input grows in the number of values instead. */
const durations = (size: number): string =>
  lines(size, (index) => typedTimes[index % typedTimes.length] ?? '');

const parseDurations = (text: string): boolean =>
  text
    .trimEnd()
    .split('\n')
    .every((line) => [parseTypedDuration(line), parseTypedTime(line)].some((each) => !('problem' in each)));

/** Returns whether the parser accepted the text. An error can end it early. */
type Parse = (text: string) => boolean;

const parsers: readonly (readonly [string, (size: number) => string, Parse])[] = [
  ['a manifest, keys', wideMap, (text) => readDocuments(text) !== undefined],
  [
    'YAML, aliases',
    aliases,
    (text) => parseYaml(text).documents.every(({ problem }) => problem === undefined),
  ],
  ['the configuration, groups', groups, (text) => 'value' in checkFile(text, Configuration)],
  ['durations and dates', durations, parseDurations],
];

export function measureParsers(): readonly Row[] {
  return parsers.map(([name, input, parse]) => {
    const large = time(input(10_000), parse);
    const small = time(input(1_000), parse);
    return {
      what: `parsing ${name}: 1,000 and 10,000`,
      measured: `${milliseconds(small)} and ${milliseconds(large)}`,
      target: '< 20×',
      met: large < 20 * small,
    };
  });
}

function time(text: string, parse: Parse): number {
  const samples = Array.from({ length: 5 }, () => {
    const start = performance.now();
    if (!parse(text)) throw new Error(`the parser refused the text that starts with ${text.slice(0, 20)}`);
    return performance.now() - start;
  });
  return median(samples);
}
