/** Tests that Flux installs what `init` wrote. */

import { expect } from 'vitest';
import { type Document, parse } from 'yaml';
import { app } from '../../../../playground/slack/seed.ts';
import { allOfGit } from '../../gitops-world.ts';
import { isReady, listPods } from '../../pods/pod.ts';
import { until } from '../../servers/until.ts';
import { networkPolicies } from '../installation.ts';
import { testConfig } from '../platform.ts';
import { ask } from '../slack.ts';
import { nodes } from '../vault.ts';
import { paths, untilReady } from './flux.ts';
import type { Release } from './releases.ts';
import { appsFolder } from './repository.ts';
import { editYaml, type Loop, push } from './setup.ts';

/** The directory that `init` chooses for the bot's release. */
export const botFolder = `${appsFolder}/chatelaine/chatelaine/app`;

/** The only names of the nodes that Vault's certificate has and that the bot can resolve. */
const certifiedReplicas = nodes.map((name) => ({
  name,
  address: `https://${name}.vault-internal.security.svc.cluster.local:8200`,
}));

export async function install(loop: Loop): Promise<void> {
  expect(loop.initOutput).toContain('Vault uses a private CA');
  expect(loop.initOutput).toContain('The certificate at VAULT_ADDR is valid');
  const release = parse(await loop.person.type(`cat ${botFolder}/helmrelease.yaml`));
  expect(release.spec.values.config.vault.replicas).toEqual(certifiedReplicas);
  await pushBot(loop, loop.releases.current);
  const history = (await allOfGit(loop, loop.homelab)).map(({ text }) => text).join('\n');
  expect(history).toMatch(/bot-token: ENC\[/);
  for (const token of [app.botToken, app.appToken, loop.gitea.bot.token])
    expect(history).not.toContain(token);
  await expectHealthy(loop);
  const status = await ask(loop, '/vault status');
  for (const node of nodes) expect(status).toMatch(new RegExp(`${node} +(?:active|standby)`));
  await networkPolicies(loop);
}

/** Adds the test's settings to the files from `init`, pushes them, and waits until the bot runs. */
export async function pushBot(loop: Loop, release: Release): Promise<void> {
  await editYaml(loop, `${botFolder}/helmrelease.yaml`, (file) => {
    for (const [section, settings] of Object.entries({ ...testConfig(loop), git: { pollSeconds: 2 } }))
      for (const [key, value] of Object.entries(settings))
        file.setIn(['spec', 'values', 'config', section, key], value);
  });
  await push(loop, 'Add Chatelaine');
  await untilRunning(loop, release);
}

/** Pushes a change to the chart's values. Returns a function that waits until the bot runs with them. */
export async function pushValues(
  loop: Loop,
  message: string,
  change: (file: Document) => void,
): Promise<() => Promise<void>> {
  const release = paths.release('chatelaine');
  const { lastAttemptedConfigDigest: before } = await untilReady(loop, release);
  await editYaml(loop, `${botFolder}/helmrelease.yaml`, change);
  await push(loop, message);
  return async () => {
    await untilReady(loop, release, ({ history }) => history[0].configDigest !== before);
    await untilRunning(loop, loop.releases.current);
  };
}

/** Waits until Helm has installed the chart of this release, and only its pods are left. */
export async function untilRunning(loop: Loop, { chartRevision, image }: Release): Promise<void> {
  await untilReady(loop, paths.release('chatelaine'), ({ history }) =>
    history[0].chartVersion.includes(chartRevision.slice(0, 12)),
  );
  const hasItsPods = async (): Promise<boolean> => {
    const pods = await listPods(loop, 'chatelaine');
    expect(pods.map((pod) => isReady(pod) && pod.spec.containers[0]?.image)).toEqual([image, image]);
    return true;
  };
  await until(hasItsPods, { what: 'the old pods to end', pollMs: 1_000 });
}

/** The doctor always warns about the mock Slack. */
export async function expectHealthy(loop: Loop): Promise<void> {
  const report = await ask(loop, '/vault doctor');
  expect(report).toMatch(
    /^🟠 This installation has 1 warning\n.*Slack tokens are sent to a host other than Slack/,
  );
  expect(report).toMatch(/Checks passed: .*Git \(\d+\), Flux \(\d+\)/);
}
