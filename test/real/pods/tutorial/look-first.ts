/** Looks at the cluster before the bot is installed, and checks in both audit logs that this was harmless. */

import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import type { NewUser } from '../../new-user.ts';
import { auditedUser } from '../../servers/control-plane.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import type { Vault } from '../../servers/vault.ts';

/** The user has every permission in the cluster and in Vault. `app` is the name of a secret and of its Deployment. */
export async function lookFirst(
  person: NewUser,
  cluster: PodCluster,
  vault: Vault,
  app: string,
): Promise<void> {
  const admin = await readFile(cluster.adminFile, 'utf8');
  await person.write('../audited', admin.replace(cluster.token, auditedUser.token(cluster.token)));
  const vaultBefore = (await readEvents(vault.log)).length;
  const run = (command: string) => person.type(`chatelaine ${command} --kubeconfig ../audited`);

  expect(await run('secret list')).toMatch(new RegExp(`${app} +~?0d +– +no +1`));
  const dryRun = `secret rotate ${app} TOKEN --location vault-only --dry-run`;
  expect(await run(dryRun)).toMatch(new RegExp(`kv/${app}.*as v2.*Restart.*Deployment ${app}`, 's'));
  for (const command of [
    `secret status ${app}`,
    `secret uses ${app}`,
    `secret history ${app}`,
    'secret todo',
    'vault status',
  ])
    expect(await run(command)).toContain('Read-only');

  const inCluster = await readEvents(join(dirname(cluster.adminFile), auditedUser.log));
  expect(new Set(inCluster.map(({ verb }) => verb).filter((verb) => verb !== 'get'))).toEqual(
    new Set(['list', 'watch']),
  );
  expect(inCluster.filter(({ objectRef }) => objectRef?.resource === 'secrets')).toEqual([]);
  // External Secrets has a token of its own.
  const inVault = (await readEvents(vault.log))
    .slice(vaultBefore)
    .filter(({ auth }) => auth?.policies?.includes('root'))
    .map(({ request }) => `${request?.operation} ${request?.path}`);
  expect(inVault).toContain(`read kv/metadata/${app}`);
  const harmless =
    /^read (?:kv\/(?:metadata\/|subkeys\/|config$)|auth\/token\/lookup-self$|sys\/storage\/raft\/)/;
  expect(inVault.filter((each) => !harmless.test(each))).toEqual([]);
}

interface AuditEvent {
  readonly verb?: string;
  readonly objectRef?: { readonly resource: string };
  readonly auth?: { readonly policies?: readonly string[] };
  readonly request?: { readonly operation: string; readonly path: string };
}

export async function readEvents(file: string): Promise<readonly AuditEvent[]> {
  const lines = (await readFile(file, 'utf8')).split('\n').slice(0, -1);
  return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
}
