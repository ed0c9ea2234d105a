/** Stands in for a Vault whose address the user hasn't given. It has no connection, so it can't send anything. */

import type { ChatelaineError } from '../../../core/errors.ts';
import type { VaultMount } from '../../../core/names/names.ts';
import type { VaultAdapter } from './connect.ts';

/** Every request fails with `error`, and the Vault has no known nodes. */
export function absentVault(mount: VaultMount, error: ChatelaineError): VaultAdapter {
  const refuse = (): Promise<never> => Promise.reject(error);
  const unknown = async (): Promise<undefined> => undefined;
  const replicas = async (): Promise<readonly never[]> => [];
  return {
    vault: {
      mount,
      namespace: '',
      identity: `|${mount}`,
      metadata: refuse,
      keys: refuse,
      versionKeys: refuse,
      versionLimit: refuse,
      mayRequireMetadataCas: refuse,
      list: refuse,
      create: refuse,
      patch: refuse,
      annotate: refuse,
      deleteVersions: refuse,
      staticRole: refuse,
      dynamicRole: refuse,
      rotateRole: refuse,
      writeCount: () => 0,
      accessTerms: refuse,
      accessTicket: refuse,
      accessLogins: refuse,
      accessEnd: refuse,
      clusterId: unknown,
      knownClusterId: () => undefined,
      replicas,
      raft: refuse,
      fault: async () => undefined,
      expiringCertificate: () => undefined,
      session: () => ({ state: 'logged-out', method: 'own-token' }),
    },
    replication: { replicas, raft: refuse, appliedIndex: refuse },
    product: () => undefined,
    clusterId: unknown,
    capabilities: refuse,
    inspector() {
      throw error;
    },
    withMount: (other) => absentVault(other, error),
    start: () => undefined,
    close: unknown,
  };
}
