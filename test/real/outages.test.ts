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
