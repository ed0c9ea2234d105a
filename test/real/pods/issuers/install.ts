/** Sets up an issuer as docs/issuers.md describes: its chart values, its admin Secret and its Vault role. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type IssuerType, issuerTypes } from '../../../../src/core/ports/issuer-types.ts';
import { chart } from '../../servers/chart.ts';
import { applyManifests } from '../../servers/manifests.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import { workerNamespace } from '../worker-output.ts';

/** Its type is also its name, and the name of its Secret. */
export interface TestIssuer {
  readonly type: IssuerType;
  readonly settings: object;
  /** The data of the admin Secret, if it needs one. */
  readonly admin?: Readonly<Record<string, string>>;
  readonly entries: readonly { readonly path: string; readonly identity: string }[];
}

export function issuerValues({ type, settings, admin, entries }: TestIssuer): object {
  return {
    name: type,
    type,
    ...(admin && { secretName: type }),
    ...settings,
    entries: entries.map((entry) => ({ ...entry, secretKey: 'TOKEN' })),
  };
}

/** PostgreSQL's entries have login checks, and MariaDB's show the same work without them. */
export function checksOfIssuer({ type, settings, entries }: TestIssuer): readonly object[] {
  return type === 'postgresql'
    ? entries.map(({ path, identity }) => ({ path, key: 'TOKEN', type, user: identity, ...settings }))
    : [];
}

/** The chart must have created the worker's namespace. */
export async function grantIssuer(
  { adminApi, vault }: PodCluster,
  { type, admin, entries }: TestIssuer,
): Promise<void> {
  const metadata = { namespace: workerNamespace, name: type };
  if (admin)
    await applyManifests(adminApi, [{ apiVersion: 'v1', kind: 'Secret', metadata, stringData: admin }]);
  const access = issuerTypes[type].method === 'apply' ? 'read' : 'write';
  const args = [
    join(chart, '..', 'vault', 'add-issuer.sh'),
    type,
    access,
    ...entries.map(({ path }) => `kv:${path}`),
  ];
  const env = {
    PATH: process.env['PATH'],
    BAO: vault.program,
    BAO_ADDR: vault.address,
    BAO_TOKEN: vault.rootToken,
  };
  await promisify(execFile)('sh', args, { env });
}
