/* The sample configurations and chart values, which each release inherits and extends, are still accepted. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { fillConfiguration } from './support/configuration.ts';
import { Installation } from './support/installation.ts';
import { breakingChanges, isObject, type JsonSchema, violations } from './support/json-schema.ts';
import { loadConfiguration } from './support/product.ts';
import { newestRelease, readProjectFile, repositoryRoot } from './support/releases.ts';

const configurationSchema = JSON.parse(
  readProjectFile('docs/reference/chatelaine.schema.json'),
) as JsonSchema;
const chartSchema = JSON.parse(readProjectFile('manifests/chart/values.schema.json')) as JsonSchema;

const release = newestRelease();

const yamlFiles = (directory: string): string[] =>
  readdirSync(join(release.directory, directory)).filter((file) => file.endsWith('.yaml'));

let installation: Installation;
beforeAll(async () => {
  installation = await Installation.open(release);
});
afterAll(() => installation.close());

test.each(yamlFiles('configuration'))('the configuration %s loads', (file) => {
  const { world, ports } = installation;
  const text = fillConfiguration(release.text(`configuration/${file}`), world, ports);
  expect(() => loadConfiguration(text, world.env)).not.toThrow();
});

test('the configuration keeps its keys, choices, defaults and ranges', () => {
  const changes = breakingChanges(release.read('configuration/schema'), configurationSchema);
  expect(changes).toEqual([]);
});

test('the chart keeps its values, choices and ranges', () => {
  const changes = breakingChanges(release.read('chart/values.schema'), chartSchema);
  expect(changes).toEqual([]);
});

test.each(yamlFiles('chart'))('the chart accepts %s', (file) => {
  const defaults: unknown = parse(readProjectFile('manifests/chart/values.yaml'));
  expect(violations(chartSchema, mergeValues(defaults, parse(release.text(`chart/${file}`))))).toEqual([]);
});

test('the chart templates still use every top-level value', () => {
  const directory = 'manifests/chart/templates';
  const files = readdirSync(join(repositoryRoot, directory), { recursive: true, encoding: 'utf8' });
  const templates = files.filter((file) => /\.(?:yaml|tpl)$/.test(file));
  const text = templates.map((file) => readProjectFile(join(directory, file))).join('\n');
  const names = Object.keys(parse(release.text('chart/values.yaml')) as object);
  expect(names.filter((name) => !new RegExp(`\\.Values\\.${name}\\b|"${name}"`).test(text))).toEqual([]);
});

/** Merges as Helm does: maps recursively, and everything else by replacement. */
function mergeValues(defaults: unknown, values: unknown): unknown {
  if (!isObject(defaults) || !isObject(values)) return values;
  const merged = Object.entries(values).map(([key, value]) => [key, mergeValues(defaults[key], value)]);
  return { ...defaults, ...Object.fromEntries(merged) };
}
