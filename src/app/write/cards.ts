/** The messages of `chatelaine write`. */

import type { FingerprintPart } from '../../changes/entry/fingerprint.ts';
import type { LineWrite, WriteLine } from '../../changes/entry/line.ts';
import type { Card } from '../../core/cards/card.ts';
import { oneLine } from '../../core/sanitize.ts';
import { listInProse, listKeys, plural } from '../../core/text.ts';
import type { OwnCluster } from './cluster.ts';
import type { OwnVault } from './vault.ts';

/** A check that the command couldn't make. `keys` means that a path may already have a key that the line only adds. */
export type Unchecked = FingerprintPart | 'keys';

const uncheckedText: Readonly<Record<Unchecked, string>> = {
  vault: 'that this is the Vault that the line is for',
  versions: 'that the versions are those that the line is for',
  cluster: 'that this is the cluster that the line is for',
  keys: 'that no value is replaced',
};

export function describeUnchecked(unchecked: readonly Unchecked[]): string {
  return `can’t check ${listInProse(unchecked.map((each) => uncheckedText[each]))}`;
}

/** What each check needs. */
export const neededAccess: Readonly<Record<Unchecked, string>> = {
  vault: 'the line’s fingerprint, with access to Vault’s sys/seal-status',
  versions: '`read` on the paths’ metadata',
  cluster: '`get` on the ExternalSecrets',
  keys: '`read` on the paths’ subkeys or data',
};

export function planCard(line: WriteLine, seen: OwnVault, cluster: () => OwnCluster): Card {
  const namespace = seen.namespace === '' ? '' : `, in the namespace ${oneLine(seen.namespace)}`;
  return {
    state: 'info',
    title: `${line.source ? 'Copy' : 'Write'} values to the Vault at ${seen.address}${namespace}`,
    lines: [...describeSource(line, cluster), ...line.writes.map((write) => describeWrite(line, write))],
  };
}

function describeSource({ source, mount }: WriteLine, cluster: () => OwnCluster): readonly string[] {
  if (source === undefined) return [];
  if (source.kind === 'path') return [`Reads version ${source.version} of ${mount}/${source.path}.`];
  const names = source.secrets.map((name) => `${source.namespace}/${name}`);
  return [
    `Reads the ${plural(names.length, 'Secret', 'Secrets')} ${listInProse(names)} in the context ${cluster().context}.`,
  ];
}

function describeWrite(
  { mount, isRepair, source }: WriteLine,
  { path, after, keys, allOf = [] }: LineWrite,
): string {
  const names = keys.map(({ name, from, recipe }) => {
    if (recipe !== undefined) return `${name} (generated)`;
    return from === undefined || from.key === name ? name : `${name} (from ${from.key})`;
  });
  const rest = allOf.map(({ secret }) => `every ${keys.length > 0 ? 'other ' : ''}key of ${secret}`);
  const what = listInProse([...new Set(names), ...rest]) || 'every key';
  const replaces =
    after > 0 && (isRepair || source === undefined) ? ' It replaces any value of the same name.' : '';
  return `Writes ${what} to ${mount}/${path}, as version ${after + 1}.${replaces}`;
}

export function readersCard(where: string, context: string, found: readonly string[]): Card {
  const who =
    found.length === 0 ? 'no ExternalSecret reads' : `ExternalSecrets in ${listInProse(found)} read`;
  const title = `In the context ${context}, ${who} ${where}`;
  return { state: 'info', title, lines: ['Other clusters and Vault users may read it too.'] };
}

export interface WrittenPath {
  readonly where: string;
  readonly version: number;
  readonly keys: readonly string[];
  /** Absent if no request waits for one. */
  readonly hasReceipt?: boolean | undefined;
}

export function describeWritten({ where, version, keys }: WrittenPath): string {
  return `Wrote ${listKeys(keys.map((key) => oneLine(key, 253)))} to ${where}, as version ${version}`;
}

/** It isn't green, because nothing has been delivered or verified yet. */
export function resultCard(written: readonly WrittenPath[], skipped: readonly string[]): Card {
  const lacksReceipt = written.some(({ hasReceipt }) => hasReceipt === false);
  const next = lacksReceipt
    ? 'Couldn’t leave a receipt in the path’s metadata. Confirm the version in Chatelaine’s message.'
    : 'Chatelaine’s message shows what happens next.';
  const [title = '', ...more] = written.map(describeWritten);
  return {
    state: lacksReceipt || skipped.length > 0 ? 'warning' : 'info',
    title,
    lines: [
      ...more.map((each) => `${each}.`),
      ...skipped.map((where) => `The source has no key for ${where}, so nothing was written there.`),
      ...(written.some(({ hasReceipt }) => hasReceipt !== undefined) ? [next] : []),
      'If Chatelaine’s message has ended, nothing delivers this version: run `secret sync` for its app.',
    ],
  };
}
