/** Accounts for the ExternalSecrets that may take a written key from another store instead. */

import { formatObjectName, type KeyName } from '../../core/names/names.ts';
import type { SyncedSecret, VaultWrite } from '../../core/ports/secret-sync.ts';
import { type Reason, withSentence } from '../../core/reasons/reason.ts';
import { issuerEntriesAt } from '../../keys/selection/issuer-entries.ts';
import { hasOpenLeak } from '../../keys/state/leaks-in-use.ts';
import { keyStateOf, keyStatesOf, setupOf } from '../../keys/state/read.ts';
import type { OtherHolder } from '../delivery/state.ts';
import { readMetadataIfAny } from '../holders/read-path.ts';
import type { ReadingContext } from '../reading/servers.ts';

/** An action on the old value that needs manual confirmation while the app may still use it. */
export type OldValueRisk = NonNullable<Extract<Reason, { code: 'other-store-may-override' }>['risk']>;

/**
 * Their apps are restarted and verified, which doesn't show whose value they use. That only prevents success if there is
 * a risk. `known` is one that the metadata may not show yet.
 */
export async function findOtherStoreHolders(
  context: ReadingContext,
  write: VaultWrite,
  readers: readonly SyncedSecret[],
  known: OldValueRisk | undefined,
): Promise<readonly OtherHolder[]> {
  if (readers.length === 0) return [];
  const risk = known ?? (await findRisk(context, write));
  return readers.map(({ namespace, name }) => ({
    kind: 'ExternalSecret',
    namespace,
    name,
    state: risk === undefined ? 'unaffected' : 'unverifiable',
    ...withSentence({
      code: 'other-store-may-override',
      target: formatObjectName({ namespace, name }),
      risk,
    }),
  }));
}

async function findRisk(
  context: ReadingContext,
  { path, keys }: VaultWrite,
): Promise<OldValueRisk | undefined> {
  const metadata = await readMetadataIfAny(context.vault, path, context.call);
  if (metadata === undefined) return undefined;
  const setup = setupOf(context, path);
  if (hasOpenLeak(setup, metadata, keys)) return 'leak';
  const isRevoked = (key: KeyName): boolean => {
    const { isVendor, isIssued } = keyStateOf(setup, metadata, key);
    return isVendor || isIssued || issuerEntriesAt(context, path, [key]).length > 0;
  };
  // Any key may have changed, but a path with nothing left to revoke must be able to turn green.
  const replaced =
    keys ??
    keyStatesOf(setup, metadata)
      .filter(({ awaitingMarkRevoked, unrevoked }) => awaitingMarkRevoked.length + unrevoked.length > 0)
      .map(({ key }) => key);
  return replaced.some(isRevoked) ? 'revocation' : undefined;
}

export function mayUseOtherStore({ reason }: Pick<OtherHolder, 'reason'>): boolean {
  return reason?.code === 'other-store-may-override';
}
