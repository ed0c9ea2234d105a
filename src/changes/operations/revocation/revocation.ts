/** The operation that finishes delivering a credential, verifies it again, and revokes the ones that it replaced. */

import { namespaceOf } from '../../../core/names/names.ts';
import type { VaultWrite } from '../../../core/ports/secret-sync.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { keysOfEntry } from '../../../keys/selection/issuer-entries.ts';
import { afterDelivery } from '../../delivery/after-delivery.ts';
import { changeOfDelivery } from '../../delivery/change.ts';
import { singleDelivery } from '../../delivery/deliveries.ts';
import { deliveryFacts } from '../../delivery/facts.ts';
import { prepareClusters } from '../../delivery/pipeline.ts';
import { otherHoldersOf, touchedByWrite } from '../../delivery/reach.ts';
import { stepsWithCredentials } from '../../issuers/plan-steps.ts';
import { revokeReplaced } from '../../issuers/revoke.ts';
import { credentialFacts } from '../../issuers/state.ts';
import { hasEverythingSwitched } from '../../issuers/switched.ts';
import { checkLeaks } from '../../leaks/check.ts';
import { recordVerifiedVersion } from '../../write/record-version.ts';
import { restartAndTest, syncAndTest } from '../version/steps.ts';
import { revocationCard } from './cards.ts';
import { RevocationState } from './state.ts';

export const revocation = defineOperation({
  kind: 'revoke',
  state: RevocationState,
  card: revocationCard,
  facts: (state) => ({ ...deliveryFacts(state), ...credentialFacts(state) }),
  check: checkRevokePermission,
  deliveries: (state) => [singleDelivery(state, 'existing')],
  planSteps: (state, viewer) => stepsWithCredentials(state, viewer),
  change: (state) => changeOfDelivery('revoke', state, [], [`issuer ${state.path}`]),
  touches: (state) => [...touchedByWrite(state), state.path],
  isPending: ({ credentials = [], readers }) =>
    credentials.every(({ state }) => state === 'waiting') &&
    readers.every(({ tookMs }) => tookMs === undefined),
  ...afterDelivery,
  steps: [
    { name: 'prepare', run: prepareClusters },
    { name: 'revoke first', run: revokeIfForced },
    { name: 'sync', run: (context) => syncAndTest(context, replacedKeys(context.state)) },
    { name: 'restart', run: (context) => restartAndTest(context, replacedKeys(context.state)) },
    { name: 'revoke', run: revokeIfSwitched },
  ],
});

function replacedKeys({ path, credentials = [] }: RevocationState): VaultWrite {
  return { path, keys: credentials.flatMap(keysOfEntry) };
}

export function checkRevokePermission({
  state,
  permissions,
  actor,
}: Pick<StepContext<RevocationState>, 'state' | 'permissions' | 'actor'>): void {
  permissions.require(actor, 'rotate', {
    namespace: namespaceOf(state.target),
    path: state.path,
    holders: otherHoldersOf(state),
  });
}

async function revokeIfForced(context: StepContext<RevocationState>): Promise<void> {
  if (context.state.revokesFirst) await revokeReplaced(context, context.state.version);
}

async function revokeIfSwitched(context: StepContext<RevocationState>): Promise<void> {
  const { path, version, revokesFirst, verifiesVersion } = context.state;
  if (revokesFirst || !(await hasEverythingSwitched(context))) return;
  if (verifiesVersion) {
    const leaks = await checkLeaks(context, { ...replacedKeys(context.state), version });
    await recordVerifiedVersion(context, path, version, { leaks });
  }
  await revokeReplaced(context, version);
}
