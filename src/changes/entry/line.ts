/** Describes a line of `chatelaine write`, which the bot prints and the CLI reads. ../README.md has its syntax. */

import type { Namespace, ResourceName, VaultMount, VaultPath } from '../../core/names/names.ts';
import type { KeyChoice } from '../../keys/selection/nested.ts';
import type { Recipe } from '../../keys/values/generate.ts';

export interface WriteLine {
  readonly mount: VaultMount;
  readonly writes: readonly LineWrite[];
  /** Absent if the values are entered or generated. */
  readonly source?: SecretSource | PathSource | undefined;
  /** Set for the copy of a lost value. It may replace the named keys, and ignores the source's other keys. */
  readonly isRepair?: boolean | undefined;
  /** The operation that waits for the receipt. Absent if none does. */
  readonly request?: string | undefined;
  /** See fingerprint.ts. Only a line that someone typed has none. */
  readonly fingerprint?: string | undefined;
}

export interface LineWrite {
  readonly path: VaultPath;
  /** The version that must still be the newest, or 0 for a new path. */
  readonly after: number;
  /** For a copy from a path, none means every key. */
  readonly keys: readonly LineKey[];
  /** The Secrets whose other keys are copied to this path, under their own names. */
  readonly allOf?:
    | readonly { readonly secret: string; readonly encoding?: Encoding | undefined }[]
    | undefined;
}

export interface LineKey extends KeyChoice {
  /** Set if the CLI generates the value. */
  readonly recipe?: Recipe | undefined;
  /** Set for a copy from a Secret. A name may appear twice, if the Secrets must agree on its value. */
  readonly from?: SecretKey | undefined;
  /** Set if the ExternalSecret decodes the value. */
  readonly encoding?: Encoding | undefined;
}

export const encodings = ['base64', 'base64url'] as const;

export type Encoding = (typeof encodings)[number];

export interface SecretKey {
  readonly secret: string;
  readonly key: string;
}

/** There is one namespace, so a line can't name a Secret outside that of its ExternalSecrets. */
export interface SecretSource {
  readonly kind: 'secrets';
  readonly namespace: Namespace;
  readonly externalSecrets: readonly ResourceName[];
  readonly secrets: readonly string[];
  /** The keys that `allOf` doesn't cover, because a sync takes them from elsewhere. The copy stops if a Secret has one. */
  readonly except?: readonly SecretKey[] | undefined;
}

export interface PathSource {
  readonly kind: 'path';
  readonly path: VaultPath;
  readonly version: number;
}

/** Returns the arguments of `chatelaine write`. They need no quoting, as long as the Secrets' keys are valid ones. */
export function lineWords(line: WriteLine): readonly string[] {
  const { mount, writes, isRepair, request, fingerprint } = line;
  const identity =
    request === undefined ? ['--fingerprint', fingerprint] : ['--request', `${request}-${fingerprint}`];
  return [
    ...writes.flatMap((write, index) => [...(index === 0 ? [] : ['--and']), ...writeWords(line, write)]),
    ...sourceWords(line),
    ...(isRepair ? ['--repair'] : []),
    ...(mount.includes('/') ? ['--mount', mount] : []),
    ...(fingerprint === undefined ? [] : identity.map(String)),
  ];
}

function writeWords(line: WriteLine, { path, after, keys, allOf = [] }: LineWrite): readonly string[] {
  const isImplied = keys.length === 0 && hasOneSecret(line) && allOf.every(({ encoding }) => !encoding);
  return [
    `${line.mount}/${path}`,
    ...keys.flatMap((key) => keyWords(line, key)),
    ...(isImplied
      ? []
      : allOf.flatMap(({ secret, encoding }) => ['--all-of', withEncoding(secret, encoding)])),
    '--after',
    String(after),
  ];
}

function keyWords(line: WriteLine, { name, isNested, recipe, from, encoding }: LineKey): readonly string[] {
  const key = isNested ? name.replaceAll('.', '/') : name;
  if (recipe !== undefined) {
    const alphabet = recipe.alphabet === 'alphanumeric' ? '' : `:${recipe.alphabet}`;
    return ['--generate', `${key}=${recipe.kind}:${recipe.length}${alphabet}`];
  }
  const source = from === undefined ? key : formatSecretKey(line, from);
  return [withEncoding(source === key ? key : `${key}=${source}`, encoding)];
}

function sourceWords(line: WriteLine): readonly string[] {
  const { source, mount } = line;
  if (source === undefined) return [];
  if (source.kind === 'path')
    return ['--from', `${mount}/${source.path}`, '--from-version', String(source.version)];
  const { namespace, externalSecrets, secrets, except = [] } = source;
  return [
    ...secrets.flatMap((name) => ['--from-secret', name]),
    ...(except.length === 0 ? [] : ['--except', except.map((each) => formatSecretKey(line, each)).join(',')]),
    ...externalSecrets.flatMap((name) => ['--for', `${namespace}/${name}`]),
  ];
}

function hasOneSecret({ source }: WriteLine): boolean {
  return source?.kind === 'secrets' && source.secrets.length === 1;
}

function formatSecretKey(line: WriteLine, { secret, key }: SecretKey): string {
  return hasOneSecret(line) ? key : `${secret}/${key}`;
}

function withEncoding(word: string, encoding: Encoding | undefined): string {
  return encoding === undefined ? word : `${word}:${encoding}`;
}
