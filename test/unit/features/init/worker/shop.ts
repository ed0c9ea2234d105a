import { readFile } from 'node:fs/promises';
import { expect, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { app } from '../../../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../../../playground/world.ts';
import { openLaptop } from '../run-init.ts';

/** Deploys a workload whose variable `secret` is the key `password` of the path that has the workload's name. */
export async function deploy(
  { kubernetes, vault }: World,
  name: string,
  image: string,
  secret: string,
  env = {},
  settings = {},
) {
  const metadata = { namespace: 'shop', name };
  vault.write(`shop/${name}`, { password: 'a-value-that-init-never-sees', ...settings }, 'admin');
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata,
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: ['password', ...Object.keys(settings)].map((key) => ({
        secretKey: key,
        remoteRef: { key: `shop/${name}`, property: key },
      })),
    },
  });
  await expect.poll(() => kubernetes.object('Secret', 'shop', name)).toBeDefined();
  const variables = [
    { name: secret, valueFrom: { secretKeyRef: { name, key: 'password' } } },
    ...Object.entries(env).map(([variable, value]) => ({ name: variable, value })),
  ];
  const template = {
    metadata: { labels: { name } },
    spec: { containers: [{ name, image, env: variables }] },
  };
  const spec = { selector: { matchLabels: { name } }, template };
  kubernetes.put({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec });
}

export const database = {
  DB_HOST: 'db.example.org',
  DB_PORT: '5432',
  DB_TYPE: 'postgres',
  PGSSLMODE: 'disable',
};

export async function open() {
  const world = await startWorld({ rateLimits: false });
  const laptop = await openLaptop(world);
  onTestFinished(async () => void (await Promise.all([world.close(), laptop.remove()])));
  world.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } });
  await deploy(world, 'web', 'web:1', 'DB_PASSWORD', { ...database, DB_NAME: 'web', DB_USER: 'web' });
  await deploy(world, 'cart', 'cart:1', 'DB_PASSWORD', { ...database, DB_NAME: 'cart' });
  await deploy(world, 'bot', 'bot:1', 'GITHUB_TOKEN');
  const path = 'kubernetes/apps/chatelaine/chatelaine/app/helmrelease.yaml';
  const release = async () => (await laptop.files()).get(path) ?? '';
  const worker = async () => parse(await release()).spec.values.worker;
  const checked = async () =>
    ((await worker()).checks ?? []).map((check) => check.path).filter((each) => each.startsWith('shop/'));
  const env = {
    BOT: app.botToken,
    APP: app.appToken,
    VAULT_ADDR: world.vault.url,
    VAULT_TOKEN: world.vault.rootToken,
  };
  return { world, laptop, path, release, worker, checked, env };
}

export const answers = {
  botToken: { env: 'BOT' },
  appToken: { env: 'APP' },
  administrators: 'ada',
  chart: 'acme',
};

/** Reads the file that the last screen names. */
export function readSteps(output: string): Promise<string> {
  return readFile(output.trim().split('\n').at(-1)?.trim() ?? '', 'utf8');
}
