/** The preview of `secret leaked`, which has to fit on a phone's screen. */

import { otherHolder } from '../../../src/changes/delivery/inventory.ts';
import { formatWorkload } from '../../../src/changes/delivery/state.ts';
import { isOlderThanEdit } from '../../../src/changes/holders/older-pods.ts';
import { describeHolder } from '../../../src/changes/verdict/inventory-cards.ts';
import { type Card, capitalise, type Text } from '../../../src/core/cards/card.ts';
import { ageKeyRunbook } from '../../../src/core/formats/sops/summary.ts';
import { originLinks } from '../../../src/core/products/replacement.ts';
import { count } from '../../../src/core/text.ts';
import { uniqueBy } from '../../../src/core/unique-by.ts';
import {
  assumedLocationWarnings,
  batchWarnings,
  confirmAction,
  countValues,
  describeBatchScope,
  describeItem,
  issuerWarnings,
  leakCoverage,
  markVaultOnlyActions,
  openLines,
  widerScopeActions,
} from '../../../src/workflows/rotation/batch/cards.ts';
import {
  type BatchPlan,
  type ItemRotation,
  isRoleItem,
  type ManualCause,
  type PlannedManualStep,
  vaultPathOfItem,
} from '../../../src/workflows/rotation/batch/state.ts';
import { frozenLeakAdvice, inTodoOrder } from '../../../src/workflows/rotation/leaks/follow-up.ts';

interface Circumstances {
  readonly before: string | undefined;
  /** Whether confirming would put anything on the to-do list. */
  readonly canRecord: boolean;
  /** Whether a freeze covers any of the leaked values. */
  readonly isFrozen: boolean;
  /** The secrets whose rotation a freeze would stop. */
  readonly frozen: ReadonlySet<string>;
}

export function leakPreviewCard(
  plan: BatchPlan,
  { before, canRecord, isFrozen, frozen }: Circumstances,
): Card {
  const { state } = plan;
  const { rotations } = state;
  const scope = describeBatchScope(state.scope);
  const free = rotations.filter(({ target }) => !frozen.has(target));
  const held = rotations.filter(({ target }) => frozen.has(target));
  const [revocations, tasks] = [plan.manual.flatMap(revocationOf), manualTasks(plan)];
  if (rotations.length + revocations.length + tasks.length === 0)
    return {
      state: 'info',
      title: `Nothing to rotate in ${scope}`,
      lines: ['There are no values that need to be rotated.', ...notSecretLines(state, before)],
    };
  const values = count(countValues(free), 'value');
  const label = free.length > 0 ? `Rotate ${values}` : 'Add the leak to the to-do list';
  const assumed = assumedLocationWarnings(state);
  return {
    state: 'info',
    title: free.length > 0 ? `Rotate ${values} in ${scope}?` : `Nothing to rotate automatically in ${scope}`,
    lines: [
      ...list('Revoke these first, because they work until you do:', revocations),
      ...list('Chatelaine will replace these:', listValues(free)),
      ...list(
        'These have pods from before an edit of their ExternalSecret, and will restart too:',
        olderWorkloads(plan, frozen),
      ),
      ...list('These are frozen, so their leak will only be recorded:', listValues(held)),
      ...list(
        rotations.length + revocations.length === 0 ? 'What you must do:' : 'You must do the rest:',
        tasks,
      ),
      ...list(
        'Your new values will also restart these, which have pods from before an edit:',
        plan.olderWorkloads,
      ),
      ...(state.keys === undefined ? [] : ['No other key will be changed or recorded as leaked.']),
      ...(isFrozen ? [frozenLeakAdvice] : []),
      ...assumed,
      ...issuerWarnings(plan),
    ],
    links: uniqueBy(
      plan.manual.flatMap(({ origin }) => originLinks(origin)),
      ({ url }) => url,
    ).slice(0, maxLinks),
    details: [
      ...openLines(state.left, state),
      ...batchWarnings(plan).filter((each) => !assumed.includes(each)),
      ...(state.spansClusters
        ? ['Each value will be delivered to every cluster that reads it, in rollout order.']
        : []),
      leakCoverage(state),
      ...(Math.max(countValues(free), countValues(held)) > maxListed ? listValues(rotations) : []),
    ],
    actions: [
      // The report is about the values of this moment, however much later the button is pressed.
      ...(canRecord ? [confirmAction(state, label, state.since)] : []),
      ...widerScopeActions(plan, before),
      ...markVaultOnlyActions(plan, before),
    ],
  };
}

/** Returns one item for each value that the title counts. */
function listValues(rotations: readonly ItemRotation[]): readonly string[] {
  const values = rotations.flatMap((item): readonly ItemRotation[] =>
    isRoleItem(item) ? [item] : item.properties.map((key) => ({ ...item, properties: [key] })),
  );
  return [...Map.groupBy(values, describeItem)].flatMap(([name, same]) =>
    same.length === 1 ? name : same.map((each) => `${name} (${vaultPathOfItem(each)})`),
  );
}

/** Such a pod may have got the value from an earlier spec. */
function olderWorkloads({ parts }: BatchPlan, frozen: Circumstances['frozen']): readonly string[] {
  return parts
    .filter(({ target }) => !frozen.has(target))
    .flatMap(({ state }) => state.consumers)
    .filter(({ reason }) => isOlderThanEdit(reason))
    .map(formatWorkload);
}

function notSecretLines({ keys }: BatchPlan['state'], before: string | undefined): readonly Text[] {
  return keys === undefined || before !== undefined
    ? []
    : ['A key that is marked as not secret can’t be reported.'];
}

const maxListed = 8;

const maxLinks = 3;

function list(heading: string, items: readonly string[]): readonly Text[] {
  const unique = [...new Set(items)];
  const more = unique.length - maxListed;
  return [
    ...(unique.length > 0 ? [heading] : []),
    ...unique.slice(0, maxListed).map((each) => `• ${each}`),
    ...(more > 0 ? [`… and ${more} more.`] : []),
  ];
}

/** The details and the report have the whole advice, with its commands. */
const tasksByCause: Readonly<Record<ManualCause, string>> = {
  external: 'revoke it, and enter a new one',
  shared: 'change it in the other system, then here',
  'location-unknown': 'say where else it is stored',
  'likely-setting': 'looks like a setting, so say whether it is secret',
  'likely-issued': 'looks like a vendor’s value, so revoke it there and enter a new one',
  'password-hash': 'enter a new password’s hash, or the old password may keep working',
  'key-pair': 'create a new key pair',
  protected: 'check that it is safe to replace',
  'encryption-key': 're-encrypt the app’s data with a new key',
  missing: 'enter a new value',
  deleted: 'put its deleted keys back in Vault, then replace them',
  'dynamic-role': 'get new ones, and revoke the old lease',
  certificate: 'renew it with a new key',
  'sops-file': 'revoke the old value, and replace it in its SOPS file',
  'age-key': `follow ${ageKeyRunbook}`,
  'in-vault': 'handle it directly in Vault',
  'unsupported-path': 'replace it directly in Vault, because Chatelaine doesn’t accept the name of its path',
  replaced: 'already has a new value, so check its status',
  refused: 'can’t be rotated yet (see Details)',
};

/** Leaves out the values that have a revocation. */
export function manualTasks(plan: BatchPlan): readonly string[] {
  const steps = inTodoOrder(plan.manual).filter(({ origin }) => origin?.issuer === undefined);
  return [...steps.map(({ what, cause }) => `${what}: ${tasksByCause[cause]}`), ...otherTasks(plan)];
}

export function revocationOf({ what, origin }: PlannedManualStep): readonly string[] {
  return origin?.issuer === undefined
    ? []
    : [`${what}: revoke it at ${origin.issuer} now, then enter a new value`];
}

function otherTasks({ state: { others = [] } }: BatchPlan): readonly string[] {
  return others.map(otherHolder).map((holder) => {
    const { name, reason } = holder;
    if (reason?.code === 'applied-from-git')
      return `${name}: replace the values in its ${reason.isEncrypted ? 'SOPS file' : 'manifest'}`;
    return reason?.code === 'other-sources'
      ? `${name}: replace its values in the other store`
      : capitalise(describeHolder(holder));
  });
}
