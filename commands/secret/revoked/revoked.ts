/** `secret mark-revoked`: records a person's confirmation that a value was revoked at its issuer. */

import { z } from 'zod';
import {
  planRevocationTests,
  type RevocationTest,
  testRevocation,
} from '../../../src/changes/login-checks/revoked.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import {
  type Action,
  type Card,
  type CommandReply,
  capitalise,
  type Text,
} from '../../../src/core/cards/card.ts';
import { commandExample, say, suggest } from '../../../src/core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange, isKnownError } from '../../../src/core/errors.ts';
import { utcDate } from '../../../src/core/expiry-date.ts';
import type { VaultPath } from '../../../src/core/names/names.ts';
import { PlanStep } from '../../../src/core/plan.ts';
import type { MetadataChange, SecretMetadata } from '../../../src/core/ports/vault.ts';
import type { ResultFacts } from '../../../src/core/result/schema.ts';
import { listInProse } from '../../../src/core/text.ts';
import { type Secret, singlePath } from '../../../src/engine/permissions/visible-secrets.ts';
import {
  keyArguments,
  pathArgument,
  secretTarget,
} from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import { type CommandContext, defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { gapLines } from '../../../src/keys/catalog/catalog.ts';
import { openLeaksIn, rememberLeaks, updateLeaks } from '../../../src/keys/leaks/leak-memory.ts';
import { hasLostMetadata, leakedPathsOf } from '../../../src/keys/leaks/leaked-paths.ts';
import { previewHistory } from '../../../src/keys/metadata/update.ts';
import { openLeaksPatch } from '../../../src/keys/metadata/values/past-leaks.ts';
import {
  isInVersion,
  mayBeInVersion,
  type ValueRecord,
  type Versioned,
} from '../../../src/keys/metadata/values/records.ts';
import {
  revokedPatch,
  withdrawnRevocationPatch,
  withOldCredentials,
} from '../../../src/keys/metadata/values/revoked.ts';
import { findSecretToChange } from '../../../src/keys/selection/choose-path.ts';
import { issuerEntriesAt } from '../../../src/keys/selection/issuer-entries.ts';
import { serverOf } from '../../../src/keys/selection/login-checks.ts';
import { hasNamesake, nameKeyIn } from '../../../src/keys/selection/sources.ts';
import { keyStatesOf, setupOf } from '../../../src/keys/state/read.ts';
import { findUnrevokedLeaks } from '../../../src/keys/state/unrevoked-leaks.ts';
import { mayWorkOn, nextActions } from '../../../src/workflows/todo/actions.ts';
import { workLines } from '../../../src/workflows/todo/cards.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import { readVisibleObjectWork, readWorkOn } from '../../../src/workflows/todo/open-work.ts';
import { renewalLinks, workFacts } from '../../../src/workflows/todo/wording.ts';
import {
  closeDestroyedPath,
  findRemovedSecret,
  type RemovedSecret,
  type RevocationRequest,
} from './orphaned.ts';
import { confirmUnseen } from './unseen.ts';
import { confirmUnused } from './unused.ts';

const schema = z.object({
  target: secretTarget(),
  properties: keyArguments().default([]),
  version: z.int().min(1).max(1_000_000).optional().meta({
    title: 'Version',
    description:
      'Version that contains the revoked value. Only needed if several values of a key are waiting to be revoked',
  }),
  withdraw: z.boolean().optional().meta({
    title: 'Withdraw',
    description: 'Take back a confirmation that was a mistake',
    isAskedLater: true,
  }),
  unused: z.boolean().optional().meta({
    title: 'No longer used',
    description:
      'Confirm that nothing still uses a leaked value, if the to-do list asks because Chatelaine can’t see that',
    isAskedLater: true,
  }),
  path: pathArgument(),
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret revoked': z.input<typeof schema>;
  }
}

export const revoked = defineCommand({
  name: 'secret revoked',
  notDone: (target) => `No revocation was recorded for ${target}`,
  summary: 'Record that you revoked a value yourself',
  details: [
    'Run this command after you have revoked a replaced or leaked value, such as a vendor’s API token. Chatelaine records your name and the date. If the key has a login check, it also tests the value, and keeps the item open if it still works. It also closes the leak of a secret that was removed.',
    `It revokes nothing. To have Chatelaine revoke a credential at a configured issuer, run ${commandExample('secret revoke')}.`,
  ],
  guide: 'entering-values.md#revoking-the-old-value',
  examples: ['secret revoked home/paperless smtp-password'],
  permission: 'set',
  writes: false,
  allowedWhileFrozen: false,
  needsPerson: () => true,
  args: schema.refine(({ unused, withdraw, version }) => !(unused && (withdraw || version)), {
    path: ['unused'],
    message: 'can’t be combined with --withdraw or --version',
  }),
  positional: ['target', 'properties'],
  async handler(context, { target, properties: keys, version, withdraw = false, unused, path }) {
    const request = { target, keys, path, version, withdraw };
    if (unused) return (await confirmUnseen(context, request)) ?? confirmUnused(context, request);
    const found = await findSubject(context, request);
    if (!('record' in found)) return recordConfirmation(context, existingSubject(context, found), request);
    return hasLostMetadata(found)
      ? closeDestroyedPath(found, request)
      : recordConfirmation(found.context, removedSubject(found), request);
  },
});

/** Looks among the leaks of removed secrets only if no existing secret fits, or its path has lost its metadata. */
async function findSubject(
  context: CommandContext,
  request: RevocationRequest,
): Promise<Secret | RemovedSecret> {
  try {
    const secret = await findSecretToChange(context, { ...request, permission: 'set' });
    const path = singlePath(secret, context.vault.mount);
    if (request.withdraw || request.version !== undefined) return secret;
    const lost = await findRemovedSecret(context, { ...request, path });
    return lost !== undefined && isOnlyOnRecord(lost, request.keys) ? lost : secret;
  } catch (error) {
    if (!isKnownError(error, 'no-such-secret', 'no-such-property', 'bad-argument')) throw error;
    const removed = await findRemovedSecret(context, request);
    if (removed === undefined) throw error;
    return removed;
  }
}

function isOnlyOnRecord(removed: RemovedSecret, named: RevocationRequest['keys']): boolean {
  const { keys } = removed.record;
  return hasLostMetadata(removed) && keys.length > 0 && named.every((key) => keys.includes(key));
}

/** The path whose value was revoked. */
interface Subject {
  readonly name: string;
  readonly path: VaultPath;
  readonly isOrphaned: boolean;
  readOpenWork(): Promise<{
    readonly open: readonly WorkItem[];
    readonly gaps: readonly string[];
    readonly isComplete: boolean;
  }>;
}

function existingSubject(context: CommandContext, secret: Secret): Subject {
  const path = singlePath(secret, context.vault.mount);
  return {
    name: secret.name,
    path,
    isOrphaned: false,
    async readOpenWork() {
      const { open, catalog } = await readWorkOn(context, secret);
      return { open, gaps: gapLines(catalog), isComplete: !catalog.unread.has(path) };
    },
  };
}

function removedSubject({ context, record: { target, path } }: RemovedSecret): Subject {
  return {
    name: target,
    path,
    isOrphaned: true,
    async readOpenWork() {
      const { items, gaps } = await readVisibleObjectWork(context, context.call);
      return {
        open: items.filter((each) => each.kind === 'leaked' && each.target === target),
        gaps,
        isComplete: gaps.length === 0,
      };
    },
  };
}

async function recordConfirmation(
  context: CommandContext,
  secret: Subject,
  request: RevocationRequest,
): Promise<CommandReply> {
  const { vault, secretSync, records, call, actor, clock } = context;
  const { path } = secret;
  const { withdraw } = request;
  const leakedPaths = leakedPathsOf(context, records);
  const leaks = openLeaksIn(await leakedPaths.readMemory(call), path);
  const metadata = previewHistory(await vault.metadata(path, call), (each) => openLeaksPatch(each, leaks));
  const chosen = chooseValues(secret.name, metadata, findAwaited(context, secret, metadata), request);
  const confirmation = { revoked: utcDate(clock.now()), by: actor.id };
  const issued = issuerEntriesAt(context, path).map(({ secretKey }) => secretKey);
  const changeFor =
    (values: readonly ValueRecord[]): MetadataChange =>
    (newest) =>
      withdraw
        ? withdrawnRevocationPatch(newest, values, issued)
        : revokedPatch(newest, values, confirmation);
  const tests = planRevocationTests(context, { path, metadata }, chosen);
  // A dry run must fail too if the metadata is full.
  previewHistory(metadata, changeFor(chosen));
  context.reviewPlan([
    {
      action: 'save-metadata',
      name: `${vault.mount}/${path}`,
      settings: { [withdraw ? 'withdraw' : 'revoked']: listValues(chosen) },
    },
    ...tests.map(
      ({ check }): PlanStep => ({
        action: 'test-login',
        name: serverOf(check),
        keys: [{ name: check.key }],
      }),
    ),
  ]);
  // The test comes first, so that no interruption leaves a value on record as revoked although it was seen to work.
  const { working, isConfirmed } = await runTests(context, tests, chosen);
  const change = changeFor(chosen.filter((each) => !working.includes(each)));
  const updates = await updateLeaks(context, { path, target: secret.name, open: leaks }, change);
  await rememberLeaks(context, updates, { isWithdrawal: withdraw });
  await leakedPaths.tidy([{ path, target: secret.name, by: actor }], context);
  const { open, gaps, isComplete } = await secret.readOpenWork();
  const isUnclear = chosen.some(({ key }) => hasNamesake(secretSync.readersOf(path), path, key));
  const rest = open.filter(
    (item) => (item.path === path || item.isCopy) && chosen.some(({ key }) => key === item.key),
  );
  const next = rest.length > 0 ? rest : findNextAfterLeak(open, path);
  const facts = (): ResultFacts => ({ secret: secret.name, todo: open.map(workFacts) });
  const actions = nextActions(
    next.filter((each) => mayWorkOn(context, each)),
    context,
  );
  if (working.length > 0)
    return {
      card: {
        ...stillAccepted(secret.name, working, workLines(rest, clock.now())),
        actions,
        links: renewalLinks(rest),
      },
      facts,
    };
  return {
    outcome: 'warning',
    card: {
      state: rest.length === 0 && isComplete ? 'success' : 'warning',
      title: [
        'Recorded that ',
        { person: actor },
        ` ${withdraw ? 'withdrew the revocation of' : 'revoked'} ${nameKeyIn(secret.name, listValues(chosen), isUnclear ? path : undefined)}`,
      ],
      lines: [...(withdraw ? [] : [describeProof(isConfirmed)]), ...workLines(next, clock.now()), ...gaps],
      actions: [...actions, ...(withdraw ? [] : withdrawActions(secret.name, path, chosen))],
      links: renewalLinks(rest),
    },
    facts,
  };
}

/** Once a value needs no more work, the result leads on to the first step that is left of its path's leak. */
function findNextAfterLeak(open: readonly WorkItem[], path: VaultPath): readonly WorkItem[] {
  return open
    .filter((each) => each.path === path && ['leaked', 'leaked-versions'].includes(each.kind))
    .slice(0, 1);
}

type AwaitedValue = Pick<ValueRecord, 'key' | 'last'>;

/** Nothing has to replace the value of a removed secret, so marking it as revoked closes any of its leaks. */
function findAwaited(
  context: CommandContext,
  { path, isOrphaned }: Subject,
  metadata: SecretMetadata,
): readonly AwaitedValue[] {
  const setup = setupOf(context, path);
  return [
    ...keyStatesOf(setup, metadata).flatMap(({ key, awaitingMarkRevoked }) =>
      awaitingMarkRevoked.map((last) => ({ key, last })),
    ),
    ...(isOrphaned ? findUnrevokedLeaks(setup, metadata) : []).map(({ key, version }) => ({
      key,
      last: version,
    })),
  ];
}

async function runTests(
  context: CommandContext,
  tests: readonly RevocationTest[],
  chosen: readonly ValueRecord[],
): Promise<{ readonly working: readonly ValueRecord[]; readonly isConfirmed: boolean }> {
  const answers = await Promise.all(tests.map((each) => testRevocation(context, each)));
  return {
    working: tests.flatMap(({ record }, index) => (answers[index] === 'accepted' ? record : [])),
    isConfirmed: answers.filter((each) => each === 'refused').length === chosen.length,
  };
}

function describeProof(isConfirmed: boolean): string {
  return isConfirmed
    ? 'A login test confirmed this.'
    : 'Chatelaine can’t verify this with the vendor or server.';
}

function stillAccepted(target: string, working: readonly ValueRecord[], work: readonly Text[]): Card {
  return {
    state: 'warning',
    title: `The server still accepts ${listValues(working)} in ${target}`,
    lines: ['Check that you revoked the right value. Some servers take a few minutes.', ...work],
  };
}

/** Returns one value for each key. Throws bad-argument if the request doesn't say which. */
function chooseValues(
  target: string,
  metadata: Versioned,
  awaited: readonly AwaitedValue[],
  { keys, version, withdraw }: RevocationRequest,
): readonly ValueRecord[] {
  const { records, atIssuers } = withOldCredentials(metadata, awaited);
  const isAwaited = (record: ValueRecord): boolean =>
    awaited.some(({ key, last }) => key === record.key && valuesIn(records, last).includes(record));
  const eligible = records.filter(({ revoked }) => (revoked !== undefined) === withdraw);
  const pending = withdraw ? eligible : records.filter((each) => atIssuers.has(each) || isAwaited(each));
  const isOpen = (record: ValueRecord): boolean => eligible.includes(record) || pending.includes(record);
  // A version also finds a value that a rollback has put back into use since the user was asked to revoke it.
  const chosen = (version === undefined ? pending : valuesIn(records, version).filter(isOpen)).filter(
    ({ key }) => keys.length === 0 || keys.includes(key),
  );
  const isClear =
    chosen.length === Math.max(1, new Set(keys).size) &&
    keys.every((name) => chosen.some(({ key }) => key === name));
  if (!isClear) throw unclearError(target, pending, withdraw);
  return chosen;
}

/** For each key, a value that was last in the version comes first, and one that only may be in it comes last. */
function valuesIn(records: readonly ValueRecord[], version: number): readonly ValueRecord[] {
  const tests = [({ last }: ValueRecord): boolean => last === version, isInVersion, mayBeInVersion];
  return [...Map.groupBy(records, ({ key }) => key).values()].flatMap(
    (own) =>
      tests.map((holds) => own.filter((each) => holds(each, version))).find((found) => found.length > 0) ??
      [],
  );
}

function listValues(records: readonly ValueRecord[]): string {
  return listInProse(records.map(({ key, last }) => `${key} (v${last})`));
}

/** A button can only name values that share a version. */
function withdrawActions(target: string, path: VaultPath, chosen: readonly ValueRecord[]): readonly Action[] {
  const version = Math.min(...chosen.map(({ last }) => last));
  if (!chosen.every((each) => mayBeInVersion(each, version))) return [];
  const properties = chosen.map(({ key }) => key);
  return [
    {
      label: 'It isn’t revoked',
      command: botCommand('secret revoked', { target, properties, path, version, withdraw: true }),
    },
  ];
}

function unclearError(target: string, pending: readonly ValueRecord[], withdraw: boolean): ChatelaineError {
  const state = withdraw ? 'recorded as revoked' : 'waiting to be revoked';
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `${withdraw ? 'withdrawing' : 'recording'} a revocation for ${target}`,
    problem:
      pending.length === 0
        ? `none of its values is ${state}`
        : `your request must match one value for each key. ${capitalise(state)}: ${listValues(pending)}`,
    next:
      pending.length === 0
        ? say`To see what is on record, run ${suggest('secret status', { target })}.`
        : 'Specify the key, and --version if it has several.',
  });
}
