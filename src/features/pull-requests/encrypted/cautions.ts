/** Gives the keys of an encrypted file the cautions of keys in Vault. */

import { KeyName } from '../../../core/names/names.ts';
import type { PlanStep } from '../../../core/plan.ts';
import { describeRequestNote } from '../../../core/request-notes.ts';
import type { PlanViewer } from '../../../engine/operation.ts';
import { answerFor } from '../../../keys/answer/answer.ts';
import { describeKeyReason, type KeyReason } from '../../../keys/answer/reason.ts';
import { findNamesInSecrets } from '../../../keys/selection/names-in-use.ts';
import { mayProtectData, type RecognisedKey, recogniseKey } from '../../../keys/selection/recognise.ts';
import { generatedSources, keyNamesOf } from '../../../keys/values/sources.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';

/** A file can't record where else a value is stored, so whatever Vault refuses until then is a question here. */
export function fileCautionSteps(
  { encrypted, progress: { change, target, properties }, sources }: ProposeState,
  { workloads }: PlanViewer,
): readonly PlanStep[] {
  if (encrypted === undefined || change !== 'edit') return [];
  const keys = properties.flatMap((each) => KeyName.safeParse(each).data ?? []);
  const generated = keyNamesOf(generatedSources(sources));
  const reads = keys.map((property) => ({ path: target, property }));
  const secrets = encrypted.secrets.map(({ namespace, name }) => ({ namespace, targetSecret: name, reads }));
  const cautions = findNamesInSecrets(workloads, { path: target, secrets }, keys).flatMap((use) => {
    const { key } = use;
    const reason = findCaution({ target, key, ...recogniseKey(use, target) }, generated.includes(key));
    return reason === undefined ? [] : { key, message: describeKeyReason({ key, ...reason }) };
  });
  return [...cautions, ...findHalfPair(properties)].map(({ key, message }) => ({
    action: 'note',
    name: `${key} in ${target}`,
    reason: 'key-caution',
    message,
  }));
}

function findCaution(
  facts: RecognisedKey & { readonly target: string; readonly key: KeyName },
  isGenerated: boolean,
): KeyReason | undefined {
  if (!isGenerated) return mayProtectData(facts) ? { kind: 'data' } : undefined;
  const { objections, suggestion = 'vault-only', appearance } = answerFor({ ...facts, given: 'vault-only' });
  // The search for a database needs a Vault path, so only the key's appearance shows that a server has the value too.
  return objections[0]?.reason ?? (suggestion === 'vault-only' ? undefined : appearance);
}

const tlsPair = ['tls.crt', 'tls.key'];

function findHalfPair(
  keys: readonly string[],
): readonly { readonly key: string; readonly message: string }[] {
  const kept = tlsPair.filter((each) => !keys.includes(each));
  return kept.length === 1
    ? [{ key: kept.join(), message: describeRequestNote('half-of-tls-pair', kept) }]
    : [];
}
