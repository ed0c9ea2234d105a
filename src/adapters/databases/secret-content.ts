/** Works out which Vault keys end up in which key of a Secret. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { formatObjectName, KeyName } from '../../core/names/names.ts';
import type { ValueChange } from '../../core/ports/databases.ts';
import { extractedAs, type SyncedSecret } from '../../core/ports/secret-sync.ts';
import { listOf } from '../clients/kubernetes/fields.ts';
import { SecretTemplate, vaultKeysInTemplate } from '../external-secrets/template/template.ts';
import type { DatabasesContext } from './objects.ts';

/** Describes the Secret that an ExternalSecret creates. */
export interface SecretContent {
  /** The template for each key of the Secret. */
  readonly data: Readonly<Record<string, string>>;
  /** Whether the Secret also holds the values that were read, under their own keys. */
  readonly isCopied: boolean;
  /** Whether `templateFrom` or `rewrite` may produce keys that the bot can't trace back to Vault. */
  readonly hasUntracedKeys: boolean;
  readonly labels: Readonly<Record<string, string>>;
  /** If false, something else may have created the Secret, and given it more labels. */
  readonly isOwned: boolean;
}

const Labels = z.record(z.string(), z.string()).catch({});

const Templated = z.object({
  metadata: z.object({ labels: Labels }),
  spec: z.object({
    dataFrom: listOf(z.object({ rewrite: listOf(z.unknown()) })),
    target: z
      .object({
        creationPolicy: z.string().nullish(),
        template: SecretTemplate.extend({ metadata: z.object({ labels: Labels }).nullish() }).nullish(),
      })
      .nullish(),
  }),
});

export async function readSecretContent(
  { api }: DatabasesContext,
  reader: SyncedSecret,
  call: Call,
): Promise<SecretContent> {
  const { namespace, name } = reader;
  const activity = `reading ExternalSecret ${formatObjectName(reader)}`;
  const object = Templated.parse(await api.get({ kind: 'ExternalSecret', namespace, name }, activity, call));
  const template = object.spec.target?.template ?? undefined;
  // Without a template, External Secrets copies the ExternalSecret's own labels.
  const data = template?.data ?? {};
  return {
    data,
    isCopied: Object.keys(data).length === 0 || template?.mergePolicy === 'Merge',
    hasUntracedKeys: renamesKeys(object.spec),
    labels: template === undefined ? object.metadata.labels : (template.metadata?.labels ?? {}),
    isOwned: ownsSecret(object.spec),
  };
}

function ownsSecret({ target }: z.infer<typeof Templated>['spec']): boolean {
  return (target?.creationPolicy ?? 'Owner') === 'Owner';
}

function renamesKeys({ target, dataFrom }: z.infer<typeof Templated>['spec']): boolean {
  return Boolean(target?.template?.templateFrom.length) || dataFrom.some(({ rewrite }) => rewrite.length > 0);
}

/** Returns the changed Vault keys that one key of the Secret is built from. */
export function vaultKeysIn(
  { data, isCopied }: SecretContent,
  key: string,
  { reads }: SyncedSecret,
  { path, keys }: ValueChange,
): readonly KeyName[] {
  // Look only at own properties. Threat: someone with write access to one namespace names a key `constructor`, which
  // a plain lookup would find on `Object.prototype`.
  const text = Object.hasOwn(data, key) ? data[key] : undefined;
  if (text === undefined && !isCopied) return [];
  const used = text === undefined ? [key] : vaultKeysInTemplate({ data: { [key]: text }, templateFrom: [] });
  const found = reads
    .filter((read) => read.path === path && (read.how === 'data' ? isUsed(used, read.secretKey) : true))
    .flatMap((read) => {
      if (read.how === 'data') return read.property ?? [];
      const names = keys ?? (used ?? []).flatMap((name) => KeyName.safeParse(name).data ?? []);
      return names.filter((name) => isUsed(used, extractedAs(read, name)[0]));
    });
  return [...new Set(found)].filter((name) => keys?.includes(name) ?? true);
}

/** Whether a key of the Secret may be built from the path in a way that `vaultKeysIn` doesn't follow. */
export function mayHideKey(
  { data, hasUntracedKeys }: SecretContent,
  key: string,
  { reads }: SyncedSecret,
  { path }: ValueChange,
): boolean {
  const text = Object.hasOwn(data, key) ? data[key] : undefined;
  const used = text === undefined ? [key] : vaultKeysInTemplate({ data: { [key]: text }, templateFrom: [] });
  // An entry without a plain property reads the whole path, or a part that an expression selects.
  const readsUnnamedKeys = reads.some(
    (read) =>
      read.path === path &&
      read.how === 'data' &&
      read.property === undefined &&
      isUsed(used, read.secretKey),
  );
  return hasUntracedKeys || readsUnnamedKeys;
}

function isUsed(used: readonly string[] | undefined, name: string | undefined): boolean {
  return used === undefined || (name !== undefined && used.includes(name));
}
