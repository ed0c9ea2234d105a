/**
 * Generates ExternalSecret specs for the differential test.
 *
 * A spec is "ordinary" if all its parts come from the `ordinary…` tables, which have the forms that the External
 * Secrets guides teach. The `unusual…` tables have forms that are valid but rare, or whose result depends on a value.
 * Every spec has an entry that is aimed at the written path.
 */

import type { Dice } from '../../load/storm/dice.ts';
import { type Contents, chance, plainKeys, times, type VaultSecret } from './random-vault.ts';

export interface RandomSpec {
  readonly spec: object;
  readonly isOrdinary: boolean;
  /** Whether the result depends on Go's random map order. */
  readonly isUnstable: boolean;
}

interface Entry {
  readonly data?: object;
  readonly dataFrom?: object;
  /** Some of the keys that the entry produces, for templates to use. */
  readonly names: readonly string[];
  /** Template expressions that read a field of a JSON value of this entry. */
  readonly fields?: readonly string[];
  readonly isUnstable?: boolean;
}

interface Source {
  readonly dice: Dice;
  readonly contents: Contents;
  readonly path: string;
  readonly tags: VaultSecret['tags'];
  /** The path in one of the spellings that External Secrets accepts. */
  readonly key: string;
  readonly names: readonly string[];
  readonly firstNames: readonly string[];
  readonly property: string;
  readonly secretKey: string;
}

const regexp = (source: string, target: string) => ({ regexp: { source, target } });
const transform = (pipeline: string) => ({ transform: { template: `{{ .value | ${pipeline} }}` } });
const folderOf = (path: string) => path.slice(0, path.lastIndexOf('/'));
const baseOf = (path: string) => path.slice(path.lastIndexOf('/') + 1);

function data({ key, secretKey }: Source, remoteRef: object): Entry {
  return { data: { secretKey, remoteRef: { key, ...remoteRef } }, names: [secretKey] };
}

function extract({ key }: Source, names: readonly string[], options = {}, ...rewrite: object[]): Entry {
  return { dataFrom: { extract: { key, ...options }, rewrite }, names };
}

function find({ names }: Source, options: object, name: string, ...rewrite: object[]): Entry {
  const fields = [`index (index . "${name}" | fromJson) "${names[0]}"`];
  return { dataFrom: { find: options, rewrite }, names: [name], fields };
}

function merge({ path, names }: Source, options: object, ...rewrite: object[]): Entry {
  const step = { merge: { conflictPolicy: 'Ignore', ...options } };
  return { dataFrom: { find: { path: folderOf(path) }, rewrite: [step, ...rewrite] }, names };
}

const converted = ({ path }: Source) => path.replaceAll('/', '_');

type EntryForm = (source: Source) => Entry;

const property: EntryForm = (s) => data(s, { property: s.property });
const wholeSecret: EntryForm = (s) => extract(s, s.names);

const ordinaryEntries: readonly EntryForm[] = [
  ...Array.from({ length: 5 }, () => property),
  ...Array.from({ length: 5 }, () => wholeSecret),
  (s) => data(s, {}),
  (s) => data(s, { property: s.property, decodingStrategy: s.dice.pick(['Base64', 'Auto']) }),
  (s) => data(s, { property: s.firstNames[0], version: s.dice.pick(['1', '2']) }),
  (s) => extract(s, s.firstNames, { version: s.dice.pick(['1', '2']) }),
  (s) => (s.names.includes('smtp') ? extract(s, ['user', 'password'], { property: 'smtp' }) : wholeSecret(s)),
  (s) => extract(s, [`db_${s.names[0]}`], {}, regexp('(.*)', 'db_$1')),
  (s) => extract(s, [`${s.names[0]}`], {}, regexp('[-.]', '_')),
  (s) => extract(s, [`${s.names[0]?.toUpperCase()}`], {}, transform('upper | replace "-" "_"')),
  (s) => find(s, { path: folderOf(s.path) }, converted(s)),
  (s) => find(s, { name: { regexp: `^${s.path}` } }, converted(s)),
  (s) => find(s, { path: 'diff', name: { regexp: `${baseOf(s.path)}$|shared` } }, converted(s)),
  (s) => find(s, { tags: { stage: s.tags['stage'] } }, converted(s)),
  (s) => find(s, { path: folderOf(s.path), tags: s.tags }, converted(s)),
  (s) => find(s, { path: 'diff', conversionStrategy: 'Unicode' }, s.path.replaceAll('/', '_U002f_')),
  (s) => find(s, { path: folderOf(s.path) }, baseOf(s.path), regexp('.*/', '')),
  (s) => merge(s, {}),
];

const unusualEntries: readonly EntryForm[] = [
  (s) => data(s, { property: s.property, version: '0' }),
  (s) => data(s, { property: 'stage', metadataPolicy: 'Fetch' }),
  (s) => data(s, { property: `${s.names[0]?.slice(0, 3)}*` }),
  (s) => extract(s, ['stage', 'user'], { metadataPolicy: 'Fetch' }),
  (s) => (s.names.includes('json') ? extract(s, ['token'], { property: 'json' }) : wholeSecret(s)),
  (s) => extract(s, [], {}, regexp('^(?P<first>.)(.*)$', '${2}_${first}')),
  (s) => extract(s, [], {}, regexp('^(token|user)$', '$1_old')),
  (s) => extract(s, [], {}, transform('b64enc | replace "=" ""')),
  (s) =>
    find(s, { name: { regexp: `(?i)^${s.path.toUpperCase()}$` }, tags: { stage: 'none' } }, converted(s)),
  (s) => find(s, { path: 'diff' }, baseOf(s.path), transform('base')),
  (s) => merge(s, { priority: [s.path] }),
  (s) => ({ ...merge(s, { strategy: 'JSON', into: 'merged' }, regexp('/', '.')), names: ['merged'] }),
  (s) => ({
    dataFrom: { extract: { key: s.contents.written.path }, rewrite: [regexp('.+', 'any')] },
    names: ['any'],
    isUnstable: true,
  }),
];

/** `a` and `b` are expressions that each read a value. */
type TextForm = (a: string, b: string) => string;

const ordinaryTexts: readonly TextForm[] = [
  (a) => `{{ ${a} }}`,
  (a) => `{{ ${a} }}`,
  (a, b) => `postgres://{{ ${a} }}:{{ ${b} | urlquery }}@db/app`,
  (a, b) => `first: {{ ${a} | quote }}\nsecond: {{ ${b} | toString }}\n`,
  (a) => `{{ ${a} | b64enc }}`,
  (a, b) => `{{ printf "%s:%s" ${a} ${b} | b64enc }}`,
  (a) => `{{ ${a} | default "none" | upper }}`,
  () => '{{ range $key, $value := . }}{{ $key }}={{ $value }}\n{{ end }}',
  () => '{{ . | toJson }}',
  () => 'constant',
];

const unusualTexts: readonly TextForm[] = [
  (a) => `{{ ${a} | trunc 4 }}`,
  (a) => `{{ len ${a} }}`,
  (a) => `{{ printf "%.4s" ${a} }}`,
  (a, b) => `{{ if eq ${a} "x" }}{{ ${b} }}{{ else }}other{{ end }}`,
  (a, b) => `{{ if ${a} }}{{ ${b} }}{{ end }}`,
  (a, b) => `{{ with ${a} }}{{ . }}{{ else }}{{ ${b} }}{{ end }}`,
  (a, b) => `{{ ${a} | default ${b} }}`,
  (a, b) => `{{- $unused := ${a} -}}\n{{- $used := ${b} -}}\n{{ $used | sha256sum }}`,
  (a, b) => `{{/* ${a} */}}{{ ${b} }}`,
  (a) => `{{- $all := dict "host" "db" }}{{- $_ := set $all "value" ${a} }}{{- $all | toJson }}`,
  (a, b) => `{{- $all := dict "one" ${a} }}{{- $_ := merge $all (dict "two" ${b}) }}{{- $all | toJson }}`,
  (a) => `{{- $all := dict "value" ${a} }}{{- $_ := unset $all "value" }}{{- $all | toJson }}`,
  () => '{{ range $key, $value := . }}{{ $key }} {{ end }}',
  () => '{{ range $key, $value := . }}{{ if eq $key "token" }}{{ $value }}{{ end }}{{ end }}',
];

const secretKeys = ['token', 'password', 'user', 'TOKEN', 'config', 'url'];

function randomSource(dice: Dice, contents: Contents, { path, versions, tags }: VaultSecret): Source {
  const available = plainKeys(versions[1]);
  return {
    dice,
    contents,
    path,
    tags,
    key: dice.pick([path, path, `kv/${path}`, `kv/data/${path}`]),
    names: Object.keys(versions[1]),
    firstNames: Object.keys(versions[0]),
    property: available.includes(contents.key) && chance(dice, 0.5) ? contents.key : dice.pick(available),
    secretKey: dice.pick(secretKeys),
  };
}

function randomTemplate(dice: Dice, entries: readonly Entry[], pickText: () => TextForm): object {
  const expressions = entries.flatMap(({ names, fields = [] }) => [
    ...names.map((name) => (/^\w+$/.test(name) ? `.${name}` : `(index . "${name}")`)),
    ...fields.map((field) => `(${field})`),
  ]);
  const expression = () => (expressions.length === 0 ? '"text"' : dice.pick(expressions));
  const texts = times(dice, 1, 3, () => [dice.pick(secretKeys), pickText()(expression(), expression())]);
  const literal = `${dice.pick(secretKeys)}: {{ ${expression()} | b64enc | quote }}\nfixed: text\n`;
  return {
    mergePolicy: dice.pick(['Replace', 'Replace', 'Merge']),
    data: Object.fromEntries(texts),
    ...(chance(dice, 0.2) && { templateFrom: [{ target: 'Data', literal }] }),
  };
}

export function randomSpec(dice: Dice, contents: Contents): RandomSpec {
  const mayBeUnusual = chance(dice, 0.45);
  let isOrdinary = true;
  const pickForm = <T>(ordinary: readonly T[], unusual: readonly T[]): T => {
    if (!mayBeUnusual || chance(dice, 0.5)) return dice.pick(ordinary);
    isOrdinary = false;
    return dice.pick(unusual);
  };
  const secrets = times(dice, 0, 3, () => dice.pick(contents.secrets));
  secrets.splice(Math.floor(dice.between(0, secrets.length + 1)), 0, contents.written);
  const entries = secrets.map((secret) =>
    pickForm(ordinaryEntries, unusualEntries)(randomSource(dice, contents, secret)),
  );
  const template = chance(dice, 0.45)
    ? randomTemplate(dice, entries, () => pickForm(ordinaryTexts, unusualTexts))
    : undefined;
  const spec = {
    data: entries.flatMap((entry) => entry.data ?? []),
    dataFrom: entries.flatMap((entry) => entry.dataFrom ?? []),
    target: { template },
  };
  return { spec, isOrdinary, isUnstable: entries.some(({ isUnstable }) => isUnstable) };
}
