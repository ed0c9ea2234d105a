/** Changes secrets with the installed package and `--own-login`, before and after the bot is installed. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { version } from '../../../../src/version.ts';
import { packRelease } from '../../../package/workflow-step.ts';
import type { NewUser } from '../../new-user.ts';
import { applyManifests } from '../../servers/manifests.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import { until } from '../../servers/until.ts';
import { vaultCall } from '../../support.ts';
import { externalSecretManifest, scripts, workloadManifest } from '../app-manifests.ts';
import { type App, openApps } from '../apps.ts';
import { listPods, valueIn } from '../pod.ts';
import { tryInSlack } from './trial.ts';

const rotation = (app: App): string => `secret rotate ${app.id} TOKEN --own-login`;

/** Packs the package and starts the apps. `login` has the variables for Vault, whose token is replaced. */
export async function prepareOwnLogin(
  cluster: PodCluster,
  folder: string,
  login: Readonly<Record<string, string>>,
) {
  const apps = await openApps(cluster);
  const [token, healthy, crashing, killed] = await Promise.all([
    createDocumentedToken(cluster),
    apps.start({ name: 'healthy', probe: true }),
    apps.start({ name: 'crashing', probe: true, script: scripts.crashesAtOnce }),
    apps.start({ name: 'killed', probe: true }),
    packRelease(process.cwd(), folder, { HOME: folder }),
  ]);
  const prefix = join(folder, 'installed');
  const env = { ...login, VAULT_TOKEN: token, KUBECONFIG: cluster.adminFile, PATH: process.env['PATH'] };
  const program = join(prefix, 'bin', 'chatelaine');
  const cli = (command: string): string => `VAULT_TOKEN=${token} ${program} ${command}; echo exit=$?`;

  async function rotateInTerminal(person: NewUser, started: number): Promise<void> {
    const output = await person.converse(cli(rotation(healthy)), (question, shown) =>
      question.startsWith('Type a number') ? (/(\d)\. Any new value works/.exec(shown)?.[1] ?? '') : 'y',
    );
    expect.soft(output).toMatch(/which of these is true.*Run this plan\?.*✓ Rotated “TOKEN”.*exit=0/s);
    process.stderr.write(
      `From the installation to the first green result: ${Math.round((Date.now() - started) / 1000)} s\n`,
    );
    const value = await healthy.valueInVault(2);
    expect.soft(await healthy.runningValues()).toEqual([value]);
    expect.soft(output).not.toContain(value);
  }

  async function provideFirstValues(person: NewUser): Promise<void> {
    const { namespace } = apps;
    const path = `/apis/external-secrets.io/v1/namespaces/${namespace}/externalsecrets/fresh`;
    await applyManifests(cluster.adminApi, [
      externalSecretManifest(namespace, 'fresh', undefined, ['JWT_SECRET']),
      workloadManifest(namespace, { name: 'fresh', probe: true }),
    ]);
    await until(async () => (await cluster.adminApi.need('GET', path)).status?.conditions, {
      what: 'the first failure',
    });
    const value = 'typed-at-the-prompt';
    const output = await person.converse(cli(`secret new ${namespace}/fresh --own-login`), (question) => {
      if (question.includes('Type a number')) return '1';
      return question.startsWith('Enter TOKEN') ? value : 'y';
    });
    expect.soft(output).toMatch(/JWT_SECRET: will be generated.*✓ Created.*exit=0/s);
    expect.soft(output).not.toContain(value);
    expect
      .soft(await Promise.all((await listPods(cluster, namespace, 'fresh')).map(valueIn)))
      .toEqual([value]);
  }

  async function recoverFromCrash(person: NewUser): Promise<void> {
    const output = await person.type(cli(`${rotation(crashing)} --location vault-only --yes`));
    expect.soft(output).toMatch(/reads v1 with your token.*Undid the rotation.*healthy again.*exit=3/s);
    expect.soft(await crashing.runningValues()).toEqual([crashing.initialValue]);
    expect.soft(output).not.toContain(crashing.initialValue);
  }

  async function surviveKill(person: NewUser): Promise<void> {
    const words = `${rotation(killed)} --location vault-only --yes`.split(' ');
    const child = spawn(program, words, { cwd: folder, env, detached: true, stdio: 'ignore' });
    const ended = once(child, 'exit');
    const value = await until(() => killed.valueInVault(2), {
      what: 'the write',
      deadlineMs: 90_000,
      pollMs: 20,
    });
    // The launcher may have started another process.
    process.kill(-(child.pid ?? expect.fail('the CLI didn’t start')), 'SIGKILL');
    await ended;
    expect
      .soft(await person.type(cli(`secret status ${killed.id}`)))
      .toMatch(/Version 2 of .* was written.*exit=0/s);
    expect
      .soft(await person.type(cli(`secret sync ${killed.id} --own-login --yes`)))
      .toMatch(/✓ .* is up to date.*exit=0/s);
    expect.soft(await killed.runningValues()).toEqual([value]);
  }

  return {
    async beforeTheBot(person: NewUser): Promise<void> {
      await mkdir(join(prefix, 'lib'), { recursive: true });
      const started = Date.now();
      const tarball = join(folder, `chatelaine-${version}.tgz`);
      await person.type(`npm install --global --offline --prefix ${prefix} ${tarball}`);
      await Promise.all([
        rotateInTerminal(person, started),
        provideFirstValues(person),
        recoverFromCrash(person),
        surviveKill(person),
      ]);
      await tryInSlack(cluster, { program, folder, login: { ...login, VAULT_TOKEN: token } });
    },
    async withTheBot(person: NewUser): Promise<void> {
      const refusal = await person.type(cli(`${rotation(healthy)} --yes`));
      expect.soft(refusal).toMatch(/The bot is installed.*exit=1/s);
      expect.soft(await healthy.valueInVault(3)).toBeUndefined();
      const [inPod] = /kubectl exec .*chatelaine\.js/.exec(refusal) ?? expect.fail(refusal);
      expect
        .soft(await person.type(`${inPod} secret history ${healthy.id}`))
        .toMatch(/v2: .*TOKEN.*last delivered version/);
    },
  };
}

async function createDocumentedToken({ vault }: PodCluster): Promise<string> {
  const [, policy] = /```hcl\n([^`]+)```/.exec(await readFile('docs/own-login.md', 'utf8')) ?? [];
  const asRoot = vaultCall(vault.address, vault.rootToken);
  await asRoot('POST', 'sys/policies/acl/own-login', { policy });
  return (await asRoot('POST', 'auth/token/create', { policies: ['own-login'] })).body.auth.client_token;
}
