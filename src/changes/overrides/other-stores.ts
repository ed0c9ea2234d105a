/** Accounts for the ExternalSecrets that may take a written key from another store instead. */

import { formatObjectName, type KeyName } from '../../core/names/names.ts';
import type { SyncedSecret, VaultWrite } from '../../core/ports/secret-sync.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { issuerEntriesAt } from '../../keys/selection/issuer-entries.ts';
import { findUndismissedLeaks } from '../../keys/state/leaks-in-use.ts';
import { keyStateOf, keyStatesOf, setupOf } from '../../keys/state/read.ts';
import { isWithinKeys } from '../../keys/state/read-replacements.ts';
import type { OtherHolder } from '../delivery/state.ts';
import { readMetadataIfAny } from '../holders/read-path.ts';
import type { ReadingContext } from '../reading/servers.ts';

/** An action on the old value that needs manual confirmation while the app may still use it. */
export type OldValueRisk = NonNullable<Extract<Reason, { code: 'other-store-may-override' }>['risk']>;

export interface RiskFacts {
  /** One that the metadata may not show yet. */
  readonly risk?: OldValueRisk | undefined;
  /** Set if Vault already has the write, so that the metadata shows what is left to revoke. */
  readonly isWritten?: boolean | undefined;
}

/**
 * Their apps are restarted and verified, which doesn't show whose value they use. That only prevents success if there is
 * a risk.
 */
export async function findOtherStoreHolders(
  context: ReadingContext,
  write: VaultWrite,
  readers: readonly SyncedSecret[],
  { risk: known, isWritten = false }: RiskFacts,
): Promise<readonly OtherHolder[]> {
  if (readers.length === 0) return [];
  const risk = known ?? (await findRisk(context, write, isWritten));
  return readers.map(({ namespace, name }) => ({
    kind: 'ExternalSecret',
    namespace,
    name,
    state: risk === undefined ? 'unaffected' : 'unverifiable',
    reason: {
      code: 'other-store-may-override',
      target: formatObjectName({ namespace, name }),
      risk,
    },
  }));
}

async function findRisk(
  context: ReadingContext,
  { path, keys }: VaultWrite,
  isWritten: boolean,
): Promise<OldValueRisk | undefined> {
  const metadata = await readMetadataIfAny(context.vault, path, context.call);
  if (metadata === undefined) return undefined;
  const setup = setupOf(context, path);
  // The advice for a leak is to dismiss it, which would be wrong while its value has yet to be replaced.
  const leaks = findUndismissedLeaks(setup, metadata).filter(({ isReplaced }) => isReplaced || !isWritten);
  if (leaks.some(({ key }) => isWithinKeys(keys, key))) return 'leak';
  const isRevoked = (key: KeyName): boolean => {
    const { isVendor, isIssued } = keyStateOf(setup, metadata, key);
    return isVendor || isIssued || issuerEntriesAt(context, path, [key]).length > 0;
  };
  if (keys !== undefined && !isWritten) return keys.some(isRevoked) ? 'revocation' : undefined;
  // A path with nothing left to revoke must be able to turn green.
  const replaced = keyStatesOf(setup, metadata)
    .filter(({ key }) => keys?.includes(key) ?? true)
    .filter(({ awaitingMarkRevoked, unrevoked }) => awaitingMarkRevoked.length + unrevoked.length > 0)
    .map(({ key }) => key);
  return replaced.some(isRevoked) ? 'revocation' : undefined;
}

export function mayUseOtherStore({ reason }: Pick<OtherHolder, 'reason'>): boolean {
  return reason?.code === 'other-store-may-override';
}
