/** Tests docs/upgrading.md: uninstalling the bot, and upgrading the previous release through Git. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { until } from '../../servers/until.ts';
import { ask, expectGreenRotation } from '../slack.ts';
import { botFolder, expectHealthy, pushBot, untilRunning } from './install.ts';
import { appsFolder } from './repository.ts';
import { editYaml, type Loop, push, writeAnswers } from './setup.ts';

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

/** The bot must not be installed. */
export async function upgrade(loop: Loop): Promise<void> {
  const { person, web } = loop;
  const { previous, current } = loop.releases;
  await writeAnswers(loop, previous);
  await person.type(`'${process.execPath}' '${loop.previousProgram}' init --yes --answers answers.yaml`);
  await pushBot(loop, previous);
  await expectGreenRotation(loop);
  const [rotation] =
    /v\d+: \S+, @ada rotated.*?\)/.exec(await ask(loop, `/secret history ${web.id}`)) ?? expect.fail();

  await editYaml(loop, `${botFolder}/gitrepository.yaml`, (file) =>
    file.setIn(['spec', 'ref', 'commit'], current.chartRevision),
  );
  await editYaml(loop, `${botFolder}/helmrelease.yaml`, (file) =>
    file.setIn(['spec', 'values', 'image', 'tag'], current.image.split(':').at(-1)),
  );
  await push(loop, 'Upgrade Chatelaine');
  await untilRunning(loop, current);
  await expectHealthy(loop);
  expect(await ask(loop, `/secret history ${web.id}`)).toContain(rotation);
  await expectGreenRotation(loop);
}
