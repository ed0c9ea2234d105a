/** Registers an admission webhook for one Deployment with the real API server, until the test ends. */

import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { makeCertificate } from '../unit/adapters/clients/vault/make-certificate.ts';
import type { RealCluster } from './servers/cluster.ts';
import { until } from './servers/until.ts';

interface Webhook {
  readonly type: 'Validating' | 'Mutating';
  readonly namespace: string;
  /** The Deployment. The webhook is named `NAME.policy.example`. */
  readonly name: string;
  readonly response: object;
}

export async function addWebhook(
  { adminApi }: RealCluster,
  { type, namespace, name, response }: Webhook,
): Promise<void> {
  const tls = makeCertificate('127.0.0.1');
  let wasCalled = false;
  const server = createServer(tls, (incoming, outgoing) => {
    void json(incoming).then(({ apiVersion, kind, request }) => {
      wasCalled = true;
      outgoing.setHeader('content-type', 'application/json');
      return outgoing.end(JSON.stringify({ apiVersion, kind, response: { uid: request.uid, ...response } }));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const configurations = `/apis/admissionregistration.k8s.io/v1/${type.toLowerCase()}webhookconfigurations`;
  onTestFinished(async () => {
    await adminApi.call('DELETE', `${configurations}/${name}`);
    server.close().closeAllConnections();
  });
  const webhook = {
    name: `${name}.policy.example`,
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    clientConfig: {
      url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
      caBundle: btoa(tls.cert),
    },
    rules: [{ apiGroups: ['apps'], apiVersions: ['v1'], resources: ['deployments'], operations: ['UPDATE'] }],
    matchConditions: [{ name: 'one', expression: `object.metadata.name == '${name}'` }],
  };
  await adminApi.need('POST', configurations, { metadata: { name }, webhooks: [webhook] });
  const isActive = async (): Promise<boolean> => {
    await adminApi.patch('merge', `/apis/apps/v1/namespaces/${namespace}/deployments/${name}?dryRun=All`, {});
    return wasCalled;
  };
  await until(isActive, { what: 'the webhook to be called' });
}
