/** Lists the steps of a delivery together with its work at issuers. */

import { noteSteps, type PlanAction, type PlanStep } from '../../core/plan.ts';
import { changePresets } from '../../core/presets/changes.ts';
import type { PlanViewer } from '../../engine/operation.ts';
import { issuerEntriesAt, keysOfEntry } from '../../keys/selection/issuer-entries.ts';
import { stepsOfDelivery } from '../delivery/plan-steps.ts';
import { credentialWarnings, severalCredentialsWarnings } from './cards.ts';
import { type CredentialProgress, type CredentialState, openCredentials, openPasswords } from './state.ts';

/** `write` is the step that writes the version, if there is one. */
export function stepsWithCredentials(
  state: CredentialState,
  viewer: PlanViewer,
  write?: PlanStep,
): readonly PlanStep[] {
  const { target, restores, revokesFirst } = state;
  const keys = openCredentials(state, 'issue');
  const revocations = keys.map((each) =>
    stepAt(each, each.deleteAfterMs === undefined ? 'delete-credential' : 'disable-credential'),
  );
  const delivery = stepsOfDelivery(state, viewer);
  const message = 'only once everything is verified to have switched';
  return [
    ...(write === undefined
      ? []
      : [...keys.map((each) => stepAt(each, restores === undefined ? 'issue' : 'enable')), write]),
    ...openPasswords(state).map((each) => stepAt(each, 'apply-password')),
    ...(revokesFirst
      ? [...revocations, ...delivery]
      : [...delivery, ...revocations.map((each) => ({ ...each, message }))]),
    ...noteSteps(target, [
      ...severalCredentialsWarnings(state),
      ...credentialWarnings(state),
      ...presetWarnings(state, viewer),
    ]),
  ];
}

function presetWarnings(state: CredentialState, viewer: PlanViewer): readonly string[] {
  return openCredentials(state, 'replace')
    .flatMap(({ secretKey }) => issuerEntriesAt(viewer, state.path, [secretKey]))
    .flatMap(({ preset, identity }) => {
      if (preset === undefined) return [];
      const { isTested, probeUser } = changePresets[preset];
      const untested = `The preset \`${preset}\` follows the app’s source, and has never been tested against a real server. Back up the app before its first change.`;
      const probe = `The readiness probe of the app’s chart logs in as ${identity}, so all of its pods will be unready from the change until they have restarted.`;
      return [...(isTested ? [] : [untested]), ...(probeUser === identity ? [probe] : [])];
    });
}

function stepAt(credential: CredentialProgress, action: PlanAction): PlanStep {
  return { action, name: credential.issuer, keys: keysOfEntry(credential).map((name) => ({ name })) };
}
