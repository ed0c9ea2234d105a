/** The guard against a change to a workload that lacks a key or a Secret, and would still lack it afterwards. */

import { surveyApps } from '../../../changes/apps/survey.ts';
import { findUnmet, type UnmetReference } from '../../../changes/apps/unmet.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { readersUsedBy } from '../../../changes/holders/used-secrets.ts';
import { findUnreached, missingKeyReason } from '../../../changes/references/holders.ts';
import { type KeysAfterWrites, readKeysAfter } from '../../../changes/references/key-names.ts';
import { isGuessedGap } from '../../../changes/references/stuck.ts';
import { describeHolder } from '../../../changes/verdict/inventory-cards.ts';
import { isDenial } from '../../../core/errors.ts';
import type { KeysAt } from '../../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { GatedChange } from '../../../engine/gate.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import type { LackingWorkload } from '../../../keys/refusals/refusal.ts';
import type { GuardContext, GuardFinding } from '../guard.ts';

type Change = Pick<GatedChange, 'writes' | 'syncs' | 'restarts'>;

type Context = Omit<PlanContext, 'secrets' | 'settings'>;

interface MissingKeys extends Omit<KeysAfterWrites, 'keysAt'> {
  readonly missing: readonly (LackingWorkload & Pick<GuardFinding, 'subject'>)[];
  /** Guesses about keys that the change doesn't write. */
  readonly hints: readonly LackingWorkload[];
}

export async function missingKey(
  change: Change,
  context: Context & Pick<GuardContext, 'addNote'>,
): Promise<readonly GuardFinding[]> {
  const { missing, hints, error, isDenied } = await findKeysThatWorkloadsLack(change, context);
  for (const { holder } of hints) if (holder) context.addNote?.('template-gap', describeHolder(holder));
  const found = missing.map(
    ({ subject, holder }): GuardFinding => ({
      code: 'key-not-delivered',
      subject,
      names: [
        holder
          ? describeHolder(holder)
          : 'A workload in another namespace needs a key that its Secret lacks.',
      ],
    }),
  );
  // Vault's denial would name a path that the requester may not be allowed to see.
  const problem = isDenied ? 'Vault doesn’t let it list the keys of a path that they read' : error?.problem;
  return problem === undefined
    ? found
    : [
        ...found,
        {
          code: 'keys-unchecked',
          subject: '',
          names: [problem],
          isDenied: error ? isDenial(error) : isDenied,
        },
      ];
}

export async function findKeysThatWorkloadsLack(change: Change, context: Context): Promise<MissingKeys> {
  const unreached = change.writes
    .filter(({ isDone, how }) => !isDone && how !== 'restore')
    .map(({ path, generated, entered }) =>
      findUnreached(context, { path, keys: [...generated, ...entered] }, change.syncs),
    );
  const [ofRestarts, ...ofWrites] = await Promise.all([findUnmetAfter(change, context), ...unreached]);
  const ofWritten = ofWrites
    .flatMap(({ missing }) => missing)
    .map(({ workload, ...missing }) => ({
      workload,
      secret: missing.reader.targetSecret,
      keys: missing.keys,
      reason: missingKeyReason(missing),
    }));
  const { guesses = [], certain = [] } = Object.groupBy(ofRestarts.unmet, ({ reason }) =>
    isGuessedGap(reason) ? 'guesses' : 'certain',
  );
  const toLacking = ({
    workload,
    secret,
    keys,
    reason,
  }: Omit<UnmetReference, 'readers'>): MissingKeys['missing'][number] => {
    const name = formatWorkload(workload);
    const isVisible = context.permissions.allows(context.actor, 'read', { namespace: workload.namespace });
    return { subject: `${name} ${keys.join() || secret}`, holder: isVisible ? { name, reason } : undefined };
  };
  const missing = uniqueBy([...ofWritten, ...certain].map(toLacking), ({ subject }) => subject);
  return {
    missing,
    hints: guesses.map(toLacking).filter(({ subject }) => !missing.some((each) => each.subject === subject)),
    error: [ofRestarts, ...ofWrites].find(({ error }) => error)?.error,
    isDenied: ofRestarts.isDenied,
  };
}

/** Finds the references of the restarted workloads that stay unmet once the change is written and synced. */
async function findUnmetAfter(
  { writes, restarts }: Change,
  context: Context,
): Promise<KeysAfterWrites & { readonly unmet: readonly UnmetReference[] }> {
  const restarted = new Set(restarts.map(formatWorkload));
  const secrets = readersUsedBy(context, restarts);
  const survey = await surveyApps(context, { secrets, includes: () => false }, 'unready');
  // Nobody knows yet which keys an undo or a copy will leave.
  const pending = writes
    .filter(({ isDone }) => !isDone)
    .map(({ path, how, copies, generated, entered }) => ({
      path,
      keys: how === 'restore' || copies ? undefined : [...generated, ...entered],
    }));
  const unknown = pending.flatMap(({ path, keys }) => (keys === undefined ? path : []));
  const find = (keysAt: KeysAt): readonly UnmetReference[] =>
    findUnmet(context, survey, keysAt)
      .filter(({ workload, reason }) => restarted.has(formatWorkload(workload)) && !onlyNeedsSync(reason))
      .filter(
        ({ isStuck, readers }) =>
          !isStuck || !readers.flatMap(pathsOf).some((each) => unknown.includes(each)),
      );
  const names = await readKeysAfter(context, pending, secrets, (each) =>
    find(each).flatMap(({ readers }) => readers),
  );
  return { ...names, unmet: find(names.keysAt) };
}

function onlyNeedsSync(reason: UnmetReference['reason']): boolean {
  return 'cause' in reason
    ? reason.cause === 'not-synced'
    : reason.code === 'secret-awaited' && !!reason.target;
}
