/** The last step of an operation that has delivered a version with credentials from issuers. */

import type { OperationStep } from '../../engine/operation.ts';
import { isVerifiedEverywhere } from '../delivery/inventory.ts';
import { isFailingConsumer } from '../delivery/state.ts';
import { finishLeaks } from '../leaks/finish.ts';
import { recordDelivery } from '../write/record.ts';
import { retractVerifiedVersion } from '../write/record-version.ts';
import type { VersionState } from '../write/state.ts';
import { measureGap } from './apply.ts';
import { revokeReplaced } from './revoke.ts';
import { type CredentialState, openCredentials } from './state.ts';
import { hasEverythingSwitched } from './switched.ts';

export const finishAtIssuers: OperationStep<CredentialState & VersionState> = {
  name: 'revoke',
  async run(context) {
    await measureGap(context);
    const {
      path,
      write: { state, version },
    } = context.state;
    if (state !== 'written' || version === undefined || openCredentials(context.state, 'issue').length === 0)
      return;
    const wasVerified = isVerifiedEverywhere(context.state);
    if (await hasEverythingSwitched(context)) {
      // Only a running Job was in the way.
      if (!wasVerified) await recordDelivery(context);
      await revokeReplaced(context, version);
      // The worker needed the old version until now.
      if (isVerifiedEverywhere(context.state)) await finishLeaks(context);
    } else if (wasVerified && context.state.consumers.some(isFailingConsumer))
      await retractVerifiedVersion(context, { path, version }, context.state);
  },
};
