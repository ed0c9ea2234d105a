/** The reasons that explain how an item of a batch ended, and their wording. */

import { z } from 'zod';
import { describeUnproven } from '../../../changes/delivery/cards/kept-versions.ts';
import { fixAtServer } from '../../../changes/delivery/cards/login-advice.ts';
import { findProblem } from '../../../changes/delivery/cards/problems.ts';
import { deliveryInventory } from '../../../changes/delivery/inventory.ts';
import { describeLogins, missingCheckLines } from '../../../changes/delivery/logins/cards.ts';
import { nameServer } from '../../../changes/delivery/logins/holders.ts';
import type { LoginCheckProgress } from '../../../changes/delivery/logins/state.ts';
import { type TargetedDelivery, UnprovenVersions } from '../../../changes/delivery/state.ts';
import { visibleState } from '../../../changes/delivery/visible-state.ts';
import {
  describeCredential,
  repairCommand,
  revokeAction,
  revokeAdvice,
} from '../../../changes/issuers/cards.ts';
import { type CredentialState, openCredentials, openPasswords } from '../../../changes/issuers/state.ts';
import type { Visibility } from '../../../changes/verdict/inventory.ts';
import { hiddenHolderLines, reasonsOf } from '../../../changes/verdict/inventory-cards.ts';
import { plainText, type Text } from '../../../core/cards/card.ts';
import { commandExample } from '../../../core/cards/message.ts';
import { KeyName } from '../../../core/names/names.ts';
import { clauseOf } from '../../../core/reasons/phrase.ts';
import { phraseIn, type ReasonIn, schemaOfReasons, withParameters } from '../../../core/reasons/table.ts';
import { listKeys } from '../../../core/text.ts';

const text = z.string();

/** The words come from an object that is too large to store for every item, or that has its own wording. */
const explained = withParameters({ text }, (reason) => reason.text);

/** Each row is one or more whole sentences. */
const batchReasons = {
  'stored-text': explained,
  stopped: explained,
  'delivery-unverified': explained,
  credentials: explained,
  logins: explained,
  'secrets-unused': explained,
  'own-values': explained,
  /** Only stored journals have it. */
  'rereading-assumed': explained,
  refused: explained,
  'versions-kept': explained,
  'versions-unproven': withParameters({ unproven: UnprovenVersions }, ({ unproven }) =>
    describeUnproven(unproven),
  ),
  /** `by` is the app, or else the server's address. */
  'leak-refused': withParameters(
    { by: text, key: text },
    ({ by, key }) => `${by} accepted the new ${key}, and refused the old one.`,
  ),
  'failed-later': explained,
  'rolled-back': 'Not rotated, because the new value broke an app.',
  'response-lost': 'Vault’s response was lost, so Chatelaine can’t confirm that it wrote the new version.',
  'old-versions-readable': 'The old versions are still readable.',
  'leak-open': withParameters(
    { keys: z.array(KeyName).readonly() },
    ({ keys }) => `A leaked value of ${listKeys(keys)} may still work. The to-do list has the next step.`,
  ),
  'metadata-not-saved': withParameters(
    { error: text },
    ({ error }) => `Couldn’t save the metadata, so the history and the rotation date may be wrong: ${error}.`,
  ),
  'metadata-full':
    'Some results don’t fit in the secret’s custom metadata in Vault, so they weren’t saved, and can’t close a leak. Remove custom metadata that you no longer need, or split the secret into several paths.',
  'leak-not-marked': withParameters(
    { error: text },
    ({ error }) => `Couldn’t mark the old versions as leaked in the metadata: ${error}.`,
  ),
  frozen: withParameters(
    { error: text, advice: text },
    (each) => `Skipped, because ${each.error}. ${each.advice}`,
  ),
};

export type BatchReason = ReasonIn<typeof batchReasons>;

/** Dropped if a later release added one of the codes, which leaves the item's words. */
export const StoredBatchReasons = z.array(schemaOfReasons(batchReasons)).optional().catch(undefined);

export function explainItem({
  reasons,
}: {
  readonly reasons?: BatchReason[] | undefined;
}): string | undefined {
  return reasons?.map((each) => clauseOf(phraseIn(batchReasons, each))).join(' ');
}

/** `noun` is `value` or `password`. */
export function describeUnverified(delivery: TargetedDelivery, noun: string, canSee: Visibility): string {
  const problem = findProblem(visibleState(delivery, canSee), noun);
  const sentences = [
    `${problem?.title ?? `Couldn’t fully verify the new ${noun}`}.`,
    problem?.why,
    fixAtServer(delivery, delivery.target),
    ...missingCheckLines(delivery.others?.map(({ reason }) => reason) ?? []).map(markCode),
    ...hiddenHolderLines(deliveryInventory(delivery), canSee),
  ];
  return sentences.filter(Boolean).join(' ');
}

export function loginReasons(checks: readonly LoginCheckProgress[], isLeak: boolean): readonly BatchReason[] {
  const refused = checks.filter(({ answer, old }) => isLeak && answer === 'accepted' && old === 'refused');
  const others = checks.filter((each) => !refused.includes(each));
  return [
    ...refused.map((each): BatchReason => ({ code: 'leak-refused', by: nameServer(each), key: each.key })),
    ...(others.length === 0 ? [] : [{ code: 'logins', text: describeLogins(others).join(' ') } as const]),
  ];
}

export function ownValuesReason(delivery: TargetedDelivery, canSee: Visibility): BatchReason | undefined {
  const own = deliveryInventory(visibleState(delivery, canSee)).filter(
    ({ reason }) => reason?.code === 'own-value',
  );
  return own.length === 0 ? undefined : { code: 'own-values', text: reasonsOf(own).join(' ') };
}

export function describeCredentials(state: CredentialState): string {
  const next = [
    ...openCredentials(state, 'issue').map(
      (each) => `${revokeAdvice(each)} ${commandExample(revokeAction(state, each).command)}.`,
    ),
    ...openPasswords(state).map(() => `To repair that, run ${commandExample(repairCommand(state))}.`),
  ];
  return [...(state.credentials ?? []).map((each) => describeCredential(state, each)), ...next].join(' ');
}

/** A reason is stored as text, in which backticks mark code. */
function markCode(text: Text): string {
  return [text]
    .flat()
    .map((part) => (typeof part === 'string' ? part : `\`${plainText([part])}\``))
    .join('');
}
