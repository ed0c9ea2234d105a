/** `init` writes the chart values that a cluster needs, so that nobody has to edit its files. */

import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { app } from '../../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../../playground/world.ts';
import { makeCertificate } from '../../adapters/clients/vault/make-certificate.ts';
import { openLaptop } from './run-init.ts';

let world: World;
beforeAll(async () => {
  world = await startWorld({ rateLimits: false });
});
afterAll(() => world.close());

/** Runs `init` against an API server that gives these responses, by the end of their path. A number is a status. */
async function install(responses: Readonly<Record<string, object | number>>, caFile?: string, env = {}) {
  const requested: string[] = [];
  const front = createServer((asked, answer) => {
    const url = new URL(asked.url ?? '', world.kubernetes.url);
    requested.push(url.pathname);
    const [, own] = Object.entries(responses).find(([end]) => url.pathname.endsWith(end)) ?? [];
    const { method, headers } = asked;
    if (own === undefined)
      asked.pipe(
        request(url, { method, headers }, (from) =>
          from.pipe(answer.writeHead(from.statusCode ?? 500, from.headers)),
        ),
      );
    else
      answer
        .writeHead(typeof own === 'number' ? own : 200, { 'content-type': 'application/json' })
        .end(JSON.stringify(own));
  });
  await once(front.listen(0, '127.0.0.1'), 'listening');
  const laptop = await openLaptop(world);
  onTestFinished(() => laptop.remove().finally(() => front.close()));
  const server = `http://127.0.0.1:${(front.address() as AddressInfo).port}`;
  await writeFile(
    laptop.kubeconfig,
    (await readFile(laptop.kubeconfig, 'utf8')).replace(world.kubernetes.url, server),
  );
  if (caFile !== undefined) await laptop.write('../ca.pem', caFile);
  const run = async () => {
    const ran = await laptop.answer(
      {
        botToken: { env: 'BOT' },
        appToken: { env: 'APP' },
        administrators: 'ada',
        namespace: 'keys',
        chart: 'somebody',
      },
      { env: { BOT: app.botToken, APP: app.appToken, VAULT_CACERT: caFile && '../ca.pem', ...env } },
    );
    const release = (await laptop.files()).get('kubernetes/apps/keys/chatelaine/app/helmrelease.yaml');
    return { ...ran, requested, values: release && parse(release).spec.values };
  };
  return { ...(await run()), runAgain: run };
}

const slice = '/endpointslices/kubernetes';

test.each([
  ['a usual cluster', { [slice]: { ports: [{ port: 6443 }] } }, {}],
  ['a cluster that hides its port', { [slice]: 403 }, {}],
  ['MicroK8s', { [slice]: { ports: [{ port: 16443 }] } }, { networkPolicy: { apiServerPort: 16443 } }],
  ['OpenShift', { '/security.openshift.io/v1': { resources: [] } }, { fixedUserIds: false }],
])('the values for %s', async (_name, responses, expected) => {
  const { code, values } = await install(responses);
  expect([code, values]).toEqual([
    0,
    { config: expect.anything(), networkPolicy: { apiServerPort: 6443 }, ...expected },
  ]);
});

test('says so if it can’t see the API server’s port', async () => {
  expect((await install({ [slice]: 403 })).text).toContain('set networkPolicy.apiServerPort');
});

test('says so if it can’t list the NetworkPolicies in front of Vault, and keeps its exit code', async () => {
  expect(await install({ '/networkpolicies': 403 })).toMatchObject({
    code: 0,
    text: expect.stringContaining('Check whether a NetworkPolicy in security keeps the pods in keys'),
  });
});

describe('a private CA', () => {
  const { cert, key } = makeCertificate('vault.test');
  const place = { namespace: 'security', name: 'authority', key: 'ca.crt' };
  const inSecret = { caProvider: { type: 'Secret', ...place } };
  const withStore = (fields: object) => {
    const vault = { server: 'https://vault.test', path: 'kv', ...fields };
    const store = {
      ...world.kubernetes.object('ClusterSecretStore', undefined, 'vault'),
      spec: { provider: { vault } },
    };
    return {
      '/clustersecretstores': { metadata: { resourceVersion: '1' }, items: [store] },
      '/security/configmaps/authority': { data: { 'ca.crt': cert + key } },
    };
  };

  test.each([
    ['the store', { caBundle: btoa(key + cert) }, undefined],
    ['a ConfigMap', { caProvider: { type: 'ConfigMap', ...place } }, undefined],
    ['VAULT_CACERT', inSecret, (key + cert).replaceAll('\n', '\r\n')],
  ])('is copied from %s, without its key', async (_name, fields, file) => {
    const { code, values, requested } = await install(withStore(fields), file);
    expect(values.vaultCa.replaceAll('\n', '')).toBe(cert.replaceAll('\n', ''));
    expect([code, values.config.vault.caFile]).toEqual([0, '/etc/chatelaine/vault-ca.pem']);
    expect(requested.filter((path) => path.includes('/secrets/'))).toEqual([]);
  });

  describe('and the names of the nodes', () => {
    const node = 'vault-0.vault-internal.security.svc';
    const usual = ['*.vault-internal', '*.vault-internal.security.svc.cluster.local'];
    const warning = `Couldn’t check that Vault’s certificate is valid for ${node}`;

    async function installWith(otherNames: readonly string[], env = {}) {
      const own = makeCertificate('127.0.0.1', { otherNames });
      const headers: string[] = [];
      const vault = createTlsServer(own, (asked, answer) => {
        headers.push(...asked.rawHeaders);
        answer.writeHead(403).end('{}');
      });
      await once(vault.listen(0, '127.0.0.1'), 'listening');
      onTestFinished(() => void vault.close());
      const store = withStore({ server: 'https://vault.security.svc:8200', caBundle: btoa(own.cert) });
      const pod = {
        metadata: { name: 'vault-0' },
        spec: { subdomain: 'vault-internal', containers: [{ image: 'vault' }] },
      };
      const responses = { ...store, '/security/pods': { items: [pod] } };
      const ran = await install(responses, undefined, {
        VAULT_ADDR: `https://127.0.0.1:${(vault.address() as AddressInfo).port}`,
        VAULT_CACERT_BYTES: own.cert,
        VAULT_HEADERS: '{"gateway":"gateway-password"}',
        ...env,
      });
      return { ...ran, headers, address: ran.values.config.vault.replicas[0].address };
    }

    test('are taken from the certificate, without credentials or a Secret', async () => {
      const { address, text, headers, requested } = await installWith(usual);
      expect(address).toBe(`https://${node}.cluster.local:8200`);
      expect(text).toContain('The certificate at VAULT_ADDR is valid');
      expect(headers).toContain('x-vault-request');
      expect(headers.join()).not.toMatch(/token|gateway/);
      expect(requested.filter((path) => path.includes('/secrets/'))).toEqual([]);
    });

    test.each([
      ['the certificate only has names for Vault’s own namespace', ['*.vault-internal'], {}],
      ['the certificate isn’t trusted', usual, { VAULT_CACERT_BYTES: cert }],
      ['verification is off', usual, { VAULT_CACERT_BYTES: cert, VAULT_SKIP_VERIFY: '1' }],
      ['the CA file is missing', usual, { VAULT_CACERT: 'missing.pem' }],
      ['VAULT_ADDR is unset', usual, { VAULT_ADDR: undefined }],
    ])('get a warning if %s', async (_name, names, env) => {
      const { code, address, text } = await installWith(names, env);
      expect([code, address]).toEqual([0, `https://${node}:8200`]);
      expect(text.replace(/\s+/g, ' ')).toContain(warning);
    });

    test('stay as they are in an existing installation', async () => {
      const first = await installWith(usual);
      const { values, text } = await first.runAgain();
      expect(values).toEqual(first.values);
      expect(text).not.toContain('certificate at VAULT_ADDR');
    });
  });

  test('that isn’t at hand leaves the installation incomplete', async () => {
    expect(await install(withStore(inSecret))).toMatchObject({
      code: 1,
      text: expect.stringContaining('set vaultCa'),
    });
  });

  test.each([
    ['no certificate', key],
    ['an invalid certificate', key.replaceAll('PRIVATE KEY', 'CERTIFICATE')],
    ['too large', cert.repeat(500)],
  ])('is refused: %s', async (problem, file) => {
    expect(await install(withStore(inSecret), file)).toMatchObject({
      values: undefined,
      text: expect.stringContaining(problem),
    });
  });
});
