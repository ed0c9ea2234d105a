/** The cards of `secret status`. */

import type { Action, Card, Text } from '../../src/core/card.ts';
import { formatObjectName } from '../../src/core/names.ts';
import { nameOrCount, plural } from '../../src/core/text.ts';
import { describeDuration } from '../../src/core/time.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import type { Secret } from '../../src/permissions/visible-secrets.ts';
import { staleCacheLines } from '../../src/ports/cluster.ts';
import type { SyncedSecret } from '../../src/ports/secret-sync.ts';
import type { Coverage } from './status-coverage.ts';
import { coverageOf } from './status-coverage.ts';
import type { PathStatus } from './status-reads.ts';

export function jsonPartsOf(
  { target, readers }: Secret,
  paths: readonly PathStatus[],
  now: number,
): Pick<Card, 'fields' | 'table'> {
  return {
    fields: [
      ...paths.flatMap(({ fields }) => fields),
      ...paths.map(({ where, line }) => ({ label: where, value: line })),
      ...(target.store.name === ''
        ? []
        : [{ label: 'Store', value: `${target.store.kind} ${target.store.name}` }]),
    ],
    table: {
      columns: ['ExternalSecret', 'State', 'Last sync'],
      rows: readers.map((reader) => [
        formatObjectName(reader),
        readyState(reader),
        lastSync(reader, now) ?? 'never',
      ]),
    },
  };
}

/**
 * The card for a new secret whose value hasn't been written to Vault yet. External Secrets reports an error in this
 * state, but nothing is broken.
 */
export function awaitingValueCard({ name }: Secret, paths: readonly PathStatus[]): Card {
  return {
    state: 'waiting',
    title: `${name} waits for its first value`,
    lines: paths.flatMap((each) => missingLines(name, each)),
    fields: paths.flatMap(({ fields }) => fields),
    // "Enter a value" comes first, because a value that can be generated would have been written already.
    actions: missingActions(name, paths).toReversed(),
  };
}

/** Names the missing keys, because External Secrets only reports that it couldn't read everything. */
function missingLines(name: string, { where, missing }: PathStatus): readonly Text[] {
  if (missing.length === 0) return [];
  const them = plural(missing.length, 'it', 'them');
  return [
    [
      `${name} reads ${missing.join(', ')}, which ${where} doesn’t have. Generate ${them}: `,
      { command: `/secret rotate ${name} ${missing.join(' ')}` },
      `, or enter ${them}: `,
      { command: `/secret set ${name} ${missing.join(' ')}` },
    ],
  ];
}

function missingActions(name: string, paths: readonly PathStatus[]): readonly Action[] {
  return paths
    .filter(({ missing }) => missing.length > 0)
    .flatMap(({ missing }) => [
      { label: 'Generate a value', command: `secret rotate ${name} ${missing.join(' ')}` },
      { label: 'Enter a value', command: `secret set ${name} ${missing.join(' ')}` },
    ]);
}

function failureLine(reader: SyncedSecret): string {
  return `${formatObjectName(reader)}: “${reader.ready.message}” (${reader.ready.reason})`;
}

function outdatedLines(outdated: readonly string[]): readonly string[] {
  if (outdated.length === 0) return [];
  return [`Still with an older value: ${outdated.join(', ')}. A sync finishes it, restarts included.`];
}

/** The title says whether every workload has the newest version. */
function titleOf(
  { name, target, paths: inKv }: Secret,
  { notReady, outdated, unknown }: Coverage,
  paths: readonly PathStatus[],
): string {
  const versions = paths.flatMap(({ newest }) =>
    newest !== undefined && 'version' in newest ? `v${newest.version}` : [],
  );
  const newest =
    inKv.length === 0
      ? 'the newest password'
      : `the newest version${versions.length === 1 ? ` (${versions[0]})` : ''}`;
  if (notReady.length > 0) {
    const failing = notReady.includes(target) ? [name] : notReady.map(formatObjectName);
    return `External Secrets can’t sync ${nameOrCount(failing, 'ExternalSecret')}`;
  }
  if (!paths.every(({ known }) => known)) return `Whether ${name} is up to date is not known`;
  if (outdated.length > 0) return `${name}: not every app has ${newest}`;
  return unknown.length > 0
    ? `${name}: some apps may not have ${newest}`
    : `${name}: every app has ${newest}`;
}

export function statusCard(context: CommandContext, secret: Secret, paths: readonly PathStatus[]): Card {
  const { name, target, readers } = secret;
  const coverage = coverageOf(
    context,
    secret,
    paths.flatMap(({ newest }) => newest ?? []),
  );
  const { notReady, outdated, unknown } = coverage;
  const missing = paths.flatMap((each) => missingLines(name, each));
  const staleCacheNotes = staleCacheLines(context.cluster);
  const isFine = [notReady, outdated, missing, staleCacheNotes].every(({ length }) => length === 0);
  return {
    state:
      isFine && paths.every(({ known, expiry }) => known && expiry?.isSoon !== true)
        ? unknown.length > 0
          ? 'info'
          : 'success'
        : 'warning',
    title: titleOf(secret, coverage, paths),
    lines: [
      // Missing keys explain the other failures, so they are shown instead.
      ...(missing.length > 0 ? missing : [...notReady.map(failureLine), ...outdatedLines(outdated)]),
      ...(unknown.length === 0 ? [] : [`Not seen to restart since it was written: ${unknown.join(', ')}.`]),
      ...staleCacheNotes,
      ...paths.flatMap(({ line, expiry }) => [line, ...(expiry?.lines ?? [])]),
    ],
    fields: paths.flatMap(({ fields }) => fields),
    details: [
      ...readers.map((each) => readerLine(each, context.clock.now())),
      ...(target.store.name === '' ? [] : [`Store: ${target.store.kind} ${target.store.name}`]),
      ...paths.flatMap(({ details }) => details),
    ],
    actions: [
      ...missingActions(name, paths),
      ...(isFine && unknown.length === 0
        ? []
        : [
            {
              label: 'Sync',
              command: `secret sync ${name}`,
              ...(outdated.length > 0 ? { style: 'primary' as const } : {}),
            },
          ]),
      { label: 'Who uses it', command: `secret uses ${name}` },
      { label: 'History', command: `secret history ${name}` },
    ],
  };
}

function readerLine(reader: SyncedSecret, now: number): string {
  const last = lastSync(reader, now);
  return `${formatObjectName(reader)}: ${readyState(reader)}, ${last === undefined ? 'never synced' : `synced ${last}`}`;
}

function readyState({ ready }: SyncedSecret): string {
  return ready.status === 'True' ? 'Ready' : ready.reason;
}

function lastSync({ refreshTime }: SyncedSecret, now: number): string | undefined {
  return refreshTime === undefined ? undefined : `${describeDuration(now - Date.parse(refreshTime))} ago`;
}
