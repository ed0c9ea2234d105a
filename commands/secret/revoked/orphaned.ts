/** Finds the leak of a secret that was removed, and closes it if Vault no longer has its path either. */

import type { CommandReply, Text } from '../../../src/core/cards/card.ts';
import { type ChatelaineError, errorBeforeChange, isKnownError } from '../../../src/core/errors.ts';
import { closeSurvey } from '../../../src/core/evidence.ts';
import { isNameOf } from '../../../src/core/names/locate.ts';
import { type KeyName, lowerCase, namespaceOf, type VaultPath } from '../../../src/core/names/names.ts';
import { listKeys } from '../../../src/core/text.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { LeakedObjects, type LeakedPathRecord } from '../../../src/keys/leaks/leaked-objects.ts';
import { leakedPathsOf, type OrphanedPath } from '../../../src/keys/leaks/leaked-paths.ts';
import { nextActions } from '../../../src/workflows/todo/actions.ts';
import { showAllWork, workLines } from '../../../src/workflows/todo/cards.ts';
import { readVisibleObjectWork } from '../../../src/workflows/todo/open-work.ts';
import { inEachMount } from '../each-mount.ts';
import { assertNotFrozen, namesOfOrphan } from '../leaked/freeze.ts';

export interface RevocationRequest {
  readonly target: string;
  readonly keys: readonly KeyName[];
  readonly path: VaultPath | undefined;
  readonly version: number | undefined;
  readonly withdraw: boolean;
}

export interface RemovedSecret extends OrphanedPath {
  /** The request's context in the path's mount. */
  readonly context: CommandContext;
}

/** Undefined if the user can see no such leak. Throws not-permitted, ambiguous-secret, and if it is frozen. */
export async function findRemovedSecret(
  context: CommandContext,
  request: RevocationRequest,
): Promise<RemovedSecret | undefined> {
  const isWanted = (record: LeakedPathRecord, { permissions, actor }: CommandContext): boolean =>
    isNamed(record, request) &&
    permissions.allows(actor, 'read', { namespace: namespaceOf(record.target), path: record.path });
  const all = await listRemoved(context, isWanted).catch((error: unknown) => {
    if (!isKnownError(error)) throw error;
    return [];
  });
  const withKeys = all.filter(
    ({ leaks }) => leaks.length > 0 && request.keys.every((name) => leaks.some(({ key }) => key === name)),
  );
  const [found, ...others] = withKeys.length > 0 && !request.withdraw ? withKeys : all;
  if (found === undefined) return undefined;
  if (others.length > 0) throw severalPaths(request.target, [found, ...others]);
  const { target, path } = found.record;
  found.context.permissions.require(context.actor, 'set', { namespace: namespaceOf(target), path });
  await assertNotFrozen(context, namesOfOrphan(found.context, found.record));
  return found;
}

export async function listRemoved(
  routed: CommandContext,
  isWanted: (record: LeakedPathRecord, context: CommandContext) => boolean,
): Promise<readonly RemovedSecret[]> {
  const { records, call } = routed;
  const { paths } = await new LeakedObjects(records).list(call);
  return inEachMount(routed, async (context) => {
    const wanted = paths.filter((each) => isWanted(each, context));
    const found = await leakedPathsOf(context, records).findOrphaned(wanted, context.secretSync, call);
    return found.map((each) => ({ ...each, context }));
  });
}

export function isNamed(
  record: Pick<LeakedPathRecord, 'target' | 'mount' | 'path'>,
  { target, path }: RevocationRequest,
): boolean {
  const others = [record.target.split('/')[1], lowerCase(`${record.mount}/${record.path}`)];
  const isTarget = isNameOf(target, record.target) || others.includes(target);
  // If a workload has kept the old name, that now stands for the renamed secret.
  return path === undefined
    ? isTarget
    : path === record.path && (isTarget || isNameOf(namespaceOf(target), namespaceOf(record.target)));
}

function severalPaths(target: string, all: readonly RemovedSecret[]): ChatelaineError {
  const choices = all.map(({ record }) => `\`${record.target} --path ${record.path}\``);
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `recording a revocation for ${target}`,
    problem: 'that secret is gone, and several of its paths have leaked',
    next: `Choose one with ${choices.join(' or ')}.`,
  });
}

/** Without metadata, the revocation can't be stored, so it can't be withdrawn either. */
export async function closeDestroyedPath(
  { context, record }: RemovedSecret,
  { keys: named, withdraw }: RevocationRequest,
): Promise<CommandReply> {
  const { actor, records } = context;
  const { target, path, mount } = record;
  const keys = named.length === 0 && record.keys.length === 1 ? record.keys : named;
  if (withdraw || keys.length === 0 || !keys.every((key) => record.keys.includes(key)))
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: `recording a revocation for ${target}`,
      problem: `${mount}/${path} was deleted, so only these leaks are on record: ${listKeys(record.keys) || 'none'}`,
      next: 'Specify the keys that you revoked.',
    });
  context.reviewPlan([
    { action: 'save-record', name: `${mount}/${path}`, settings: { revoked: listKeys(keys) } },
  ]);
  await leakedPathsOf(context, records).confirm({ path, target, by: actor, revoked: keys }, context);
  return confirmationAnswer(
    context,
    { target, keys },
    ` revoked ${listKeys(keys)} in ${mount}/${path}`,
    'Chatelaine can’t verify this with the vendor or server.',
  );
}

/** Is only green if the to-do list could be read, and has nothing left about these keys. */
export async function confirmationAnswer(
  context: CommandContext,
  { target, keys }: Pick<RevocationRequest, 'target' | 'keys'>,
  said: string,
  caveat: Text,
): Promise<CommandReply> {
  const { actor, clock, call } = context;
  const { items, gaps } = await readVisibleObjectWork(context, call);
  const rest = items.filter((each) => each.target === target && keys.some((key) => key === each.key));
  return {
    outcome: 'warning',
    card: {
      state: closeSurvey({ found: rest, checked: keys, gaps }) ? 'success' : 'warning',
      title: ['Recorded that ', { person: actor }, said],
      lines: [caveat, ...workLines(rest, clock.now()), ...gaps],
      actions: [...nextActions(rest.filter(({ mayAct }) => mayAct)), showAllWork],
    },
    facts: () => ({ secret: target }),
  };
}
