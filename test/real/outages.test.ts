import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../playground/free-port.ts';
import { controllerDeployment } from '../../playground/kubernetes/external-secrets/deployment.ts';
import { dayMs } from '../../src/core/time.ts';
import { ask } from '../scenarios/bot/ask.ts';
import { type OutageSite, openOutageSite } from './outage-site.ts';
import { outages } from './outages.ts';
import { applyManifests } from './servers/manifests.ts';
import { until } from './servers/until.ts';

/* Checks the alert, `vault status` and the all-clear of each outage against what a real sync does. */

let site: OutageSite;

beforeAll(async () => {
  site = await openOutageSite({
    cli: 'bao',
    alerts: { pollSeconds: 0.5, failingSeconds: 8, calmSeconds: 1 },
  });
  await site.startBot();
}, 300_000);
afterAll(() => site?.close());

/** Waits until the first alert after `skipped` other messages says this. */
function alertSaying(skipped: number, pattern: RegExp): Promise<string> {
  const says = async (): Promise<string> => {
    const messages = site.messages().slice(skipped);
    const text = messages.find(({ isReply }) => !isReply)?.text ?? '';
    if (pattern.test(text)) return text;
    throw new Error(`the channel has: ${messages.map((each) => each.text).join('\n--\n')}`);
  };
  return until(says, {
    what: `an alert that says ${pattern}`,
  });
}

const status = () => ask(site, '/vault status', { about: 'Replica' });

test.each(outages)('$name', async ({ title, advice, app, start, repair }) => {
  const skipped = site.messages().length;
  await start(site);
  // The failed sync also gives the bot a second symptom, which must not get its own alert.
  expect(await site.syncs(app, 2_000)).toBe(false);
  expect(await alertSaying(skipped, title)).toMatch(advice);
  const during = await status();
  expect(during.state).not.toBe('success');
  expect(during.text).toMatch(title);
  expect(during.text).toMatch(advice);
  expect(
    site
      .messages()
      .slice(skipped)
      .filter(({ state }) => state === 'success'),
  ).toEqual([]);

  await repair(site);
  await alertSaying(skipped, /Recovery took|The problem lasted/);
  expect(await site.syncs(app, 30_000)).toBe(true);
  expect((await status()).state).not.toBe('failure');
  expect(
    site
      .messages()
      .slice(skipped)
      .filter(({ isReply }) => !isReply),
  ).toHaveLength(1);
});

test('warns before the certificate expires, until it is renewed', async () => {
  const skipped = site.messages().length;
  await site.tls.replaceCertificate(3 * dayMs);
  await alertSaying(skipped, /TLS certificate expires soon/);
  expect((await status()).text).toContain('The certificate at 127.0.0.1 expires');
  await site.tls.replaceCertificate(90 * dayMs);
  await alertSaying(skipped, /TLS certificate was renewed/);
});

test('reports a webhook that the API server can’t call, although its pod runs', async () => {
  const skipped = site.messages().length;
  const { adminApi } = site.cluster;
  const configurations = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
  const webhook = {
    name: 'validate.externalsecret.external-secrets.io',
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    clientConfig: { url: `https://127.0.0.1:${await freePort()}` },
    rules: [
      {
        apiGroups: ['external-secrets.io'],
        apiVersions: ['v1'],
        resources: ['externalsecrets'],
        operations: ['UPDATE'],
      },
    ],
  };
  await adminApi.need('POST', configurations, {
    metadata: { name: 'externalsecret-validate' },
    webhooks: [webhook],
  });
  const metadata = { namespace: 'external-secrets', name: 'external-secrets-webhook' };
  await applyManifests(adminApi, [{ ...controllerDeployment(1), metadata }]);
  await expect
    .poll(async () => (await status()).text, {
      interval: 1_000,
    })
    .toContain('webhook can’t be called');
  await alertSaying(skipped, /webhook can’t be called/);
  await adminApi.need('DELETE', `${configurations}/externalsecret-validate`);
  await alertSaying(skipped, /webhook is working again/);
  expect(await site.syncs('web', 30_000)).toBe(true);
});

/** The states of the alerts after `skipped` other messages, and how often their threads say this. */
function summarise(skipped: number, allClear: RegExp) {
  const messages = site.messages().slice(skipped);
  return {
    alerts: messages.filter(({ isReply }) => !isReply).map(({ state }) => state),
    allClears: messages.filter(({ isReply, text }) => isReply && allClear.test(text)).length,
  };
}

test('reports a policy without the mounts', async () => {
  const skipped = site.messages().length;
  const shipped = await readFile('manifests/vault/chatelaine.hcl', 'utf8');
  const write = (policy: string) => site.asRoot('PUT', 'sys/policies/acl/chatelaine', { policy });
  await write(shipped.replaceAll('path "kv/', 'path "other/'));
  expect((await status()).text).toContain('policy denies it every secret');
  expect(await alertSaying(skipped, /policy denies it every secret/)).toContain('policy (chatelaine)');
  await write(shipped);
  await alertSaying(skipped, /Recovery took/);
  expect(summarise(skipped, /can access secrets in Vault again/)).toEqual({
    alerts: ['success'],
    allClears: 1,
  });
});

test('reports the API server once, although two pods lose it', async () => {
  const skipped = site.messages().length;
  const follower = await site.site.start({ page: false });
  await follower.ready;
  await site.cluster.apiServer.stop();
  await alertSaying(skipped, /can’t use the Kubernetes API server/);
  // A follower only acts after a minute without an answer.
  await new Promise((resolve) => setTimeout(resolve, 60_000));
  await site.cluster.apiServer.start();
  await alertSaying(skipped, /can use the Kubernetes API server again/);
  await expect.poll(async () => (await status()).state, { interval: 2_000 }).toBe('success');
  expect(summarise(skipped, /API server again/)).toEqual({ alerts: ['success'], allClears: 1 });
}, 300_000);
