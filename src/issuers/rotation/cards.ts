/** The card of a rotation at an issuer. */

import { type Card, type Step, sentence } from '../../core/cards/card.ts';
import { adviceLine } from '../../core/cards/error-card.ts';
import { syncAction } from '../../delivery/cards/advice.ts';
import type { OperationStatus } from '../../engine/operation.ts';
import { describeRecipe } from '../../secrets/values/generate.ts';
import { versionCard } from '../../secrets/write/cards.ts';
import { describeSubject } from '../../secrets/write/state.ts';
import { withCredentials } from '../steps/cards.ts';
import type { CredentialRotationState } from './state.ts';

export function credentialCard(state: CredentialRotationState, status: OperationStatus): Card {
  const { properties: keys, credentials = [], expiries = [], recorded, reverted } = state;
  const issuer = credentials.map((each) => each.issuer).join();
  const recipe = keys[0]?.recipe;
  if (reverted?.state === 'written' && status.fault !== undefined)
    return {
      state: 'failure',
      title: `${describeSubject(state)} was not rotated`,
      lines: [`${sentence(status.fault.problem)} ${describeRevert(state)}`, adviceLine(status.fault)],
      actions: [syncAction(state.target, false)],
    };
  const card = versionCard(state, status, {
    gerund: 'Rotating',
    done: 'rotated',
    retryVerb: 'rotate',
    ...(recipe === undefined
      ? { value: `issued by ${issuer}`, write: issueStep(state, issuer) }
      : { value: describeRecipe(recipe) }),
    lines: expiries
      .filter(() => recorded && state.untracked === undefined)
      .map(({ date }) => `The new credential expires on ${date}.`),
  });
  return withCredentials(card, state, status, `Rotating ${describeSubject(state)}`);
}

export function describeRevert({ before, reverted }: CredentialRotationState): string {
  return `The database still has the old password, so Chatelaine undid the change, and copied v${before} as v${reverted?.version}. If an app started in the meantime, sync the secret.`;
}

/** The usual step describes a version whose writer is unknown. */
function issueStep(
  { write: { state, version, tookMs } }: CredentialRotationState,
  issuer: string,
): Step | undefined {
  const what = `a new credential at ${issuer}`;
  if (state === 'waiting') return { state, text: `issue ${what}` };
  if (state === 'intended') return { state: 'working', text: `issuing ${what}` };
  return state === 'written'
    ? { state: 'done', text: `issued ${what}, tested it, and wrote v${version} to Vault`, tookMs }
    : undefined;
}
