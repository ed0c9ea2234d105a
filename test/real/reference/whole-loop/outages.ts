/** Tests Vault's outages behind TLS, while Flux manages the bot and External Secrets. */

import { expect } from 'vitest';
import { until } from '../../servers/until.ts';
import { disaster } from '../disaster.ts';
import { snapshotValues } from '../installation.ts';
import { commandIn, readRunbook, unsealAsTold } from '../instructions.ts';
import { expectGreen, watchAlerts } from '../slack.ts';
import { findRoles, restart } from '../vault.ts';
import { paths, reconcile, requestReconcile } from './flux.ts';
import { pushValues } from './install.ts';
import type { Loop } from './setup.ts';

const controller = 'deployment/external-secrets -n external-secrets';

export async function sealedNode(loop: Loop): Promise<void> {
  const { standby } = await findRoles(loop);
  const alerts = watchAlerts(loop);
  await restart(loop, standby);
  await alerts.announce(new RegExp(`^🟠 ${standby} is sealed`));
  await unsealAsTold(loop, alerts, standby);
  await alerts.allClear();
}

export async function snapshots(loop: Loop): Promise<void> {
  const untilApplied = await pushValues(loop, 'Take snapshots', (file) =>
    file.setIn(['spec', 'values', 'snapshots'], snapshotValues(loop)),
  );
  await loop.person.type('chatelaine init vault --yes --answers answers.yaml');
  await untilApplied();
  await expectGreen(loop, '/vault snapshot');
}

export async function restore(loop: Loop): Promise<void> {
  const { person } = loop;
  const release = paths.release('external-secrets');
  const replicas = () => person.type(`kubectl get ${controller} -o jsonpath='{.spec.replicas}'`);
  // Unless it is suspended, Flux does start External Secrets again.
  await person.type(`kubectl scale ${controller} --replicas=0`);
  await reconcile(loop, release);
  expect(await replicas()).toBe('1');
  await until(() => person.type(`kubectl rollout status ${controller}`), { what: 'External Secrets' });

  const shortInterval = setInterval(() => {
    for (const path of [paths.kustomization('external-secrets'), release]) void requestReconcile(loop, path);
  }, 15_000);
  try {
    await disaster(loop, withVariants(await readRunbook('restore'), loop));
  } finally {
    clearInterval(shortInterval);
  }
  expect((await loop.adminApi.need('GET', release)).spec.suspend).toBeUndefined();
  await reconcile(loop, release);
  expect(await replicas()).toBe('1');
}

/** Turns what the runbook says about TLS and a HelmRelease into `sh` blocks, in the places where it says so. */
function withVariants(page: string, { vaultCa }: Loop): string {
  const block = (command: string): string => `\n\`\`\`sh\n${command}\n\`\`\`\n`;
  const isStopped = block(commandIn(page, /kubectl wait pod -n external-secrets/));
  const changes: readonly (readonly [RegExp, (found: string, command: string) => string])[] = [
    [/^\| Flux HelmRelease \| `(.*)` \|$/gm, (_, command) => block(command)],
    [/```\n(?=export VAULT_0=https)/, () => '```sh\n'],
    [/(?<=VAULT_CACERT=)CA_FILE/, () => vaultCa?.env.VAULT_CACERT ?? ''],
    [/^## [38]\. .*$/gm, (heading) => heading + isStopped],
  ];
  return changes.reduce((text, [place, change]) => {
    expect(text).toMatch(place);
    return text.replace(place, change);
  }, page);
}
