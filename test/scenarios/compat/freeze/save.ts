/* Writes a sample of a release as a JSON file. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isObject } from '../support/json-schema.ts';
import type { Samples } from '../support/releases.ts';
import { packSample } from '../support/shared-parts.ts';

/** These would take 10 MB for each release. */
const packedSamples = new Set(['stored/clusters', 'stored/record-schemas', 'stored/state-schemas']);

/** Writes one line for each top-level entry, which keeps the files short and searchable. */
export function saveSample<Name extends keyof Samples>(
  directory: string,
  sample: Name,
  content: Samples[Name],
): void {
  const path = join(directory, `${sample}.json`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${formatJson(packedSamples.has(sample) ? packSample(content as object) : content)}\n`);
}

function formatJson(value: unknown): string {
  if (Array.isArray(value)) return `[\n${value.map((item) => `  ${JSON.stringify(item)}`).join(',\n')}\n]`;
  if (!isObject(value)) return JSON.stringify(value);
  const entries = Object.entries(value).map(
    ([key, item]) => `  ${JSON.stringify(key)}: ${JSON.stringify(item)}`,
  );
  return `{\n${entries.join(',\n')}\n}`;
}
