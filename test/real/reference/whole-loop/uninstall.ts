/** Tests the recipe for uninstalling the bot in docs/upgrading.md. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { until } from '../../servers/until.ts';
import { appsFolder } from './repository.ts';
import { type Loop, push } from './setup.ts';

/** The kinds of objects that would outlive the bot's namespace. */
const clusterKinds =
  'namespaces,clusterroles,clusterrolebindings,validatingadmissionpolicies,validatingadmissionpolicybindings';

export async function uninstall(loop: Loop): Promise<void> {
  const { person, web } = loop;
  const page = await readFile(join(import.meta.dirname, '../../../../docs/upgrading.md'), 'utf8');
  const recipe = /^## Uninstall the bot$.*?^## /ms.exec(page)?.[0] ?? '';
  const blocks = [...recipe.matchAll(/```sh\n(.*?)```/gs)].map(([, block = '']) =>
    block.replaceAll('bao ', 'vault '),
  );
  expect(blocks).toHaveLength(2);

  await person.type(`git rm -r ${appsFolder}/chatelaine`);
  await push(loop, 'Remove Chatelaine');
  const isGone = async (): Promise<boolean> => {
    const names = await person.type(`kubectl get ${clusterKinds} -o name`);
    expect(names.match(/^.*chatelaine(?!-idle).*$/gm)).toBeNull();
    return true;
  };
  await until(isGone, { what: 'Flux to remove the bot', deadlineMs: 60_000, pollMs: 3_000 });
  for (const block of blocks) await person.type(`set -e\n${block}`);
  expect(await person.type('vault policy list && vault list auth/kubernetes/role')).not.toContain(
    'chatelaine',
  );

  const claim = await loop.adminApi.need(
    'GET',
    '/api/v1/namespaces/vault-snapshots/persistentvolumeclaims/vault-snapshots',
  );
  expect(claim.metadata.deletionTimestamp, 'the snapshots stay behind').toBeUndefined();

  await person.type(`vault kv patch kv/${web.id} TOKEN=after-the-bot`);
  await person.type('kubectl annotate externalsecret web -n apps --overwrite force-sync=after-the-bot');
  const isSynced = async (): Promise<boolean> =>
    (await person.type(`kubectl get secret web -n apps -o jsonpath='{.data.TOKEN}'`)) ===
    btoa('after-the-bot');
  await until(isSynced, { what: 'a sync without the bot', pollMs: 1_000 });
}
