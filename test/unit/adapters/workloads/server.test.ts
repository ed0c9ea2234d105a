import { expect, test } from 'vitest';
import { isServerAt, mayReachServer } from '../../../../src/adapters/workloads/server.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const users = [{ kind: 'Deployment', namespace: 'shop', name: 'web', secrets: ['web'] }];
const service = (name, port, app = 'web') => ({
  metadata: { name },
  spec: { selector: { app }, clusterIP: '10.96.0.7', ports: [{ port }] },
});
const envFrom = [{ secretRef: { name: 'web' } }];
const database = (host, port) => ({ host, port, databasePort: 5432 });

function apiWith({ services = [service('web', 8080)], container, initContainers } = {}) {
  const spec = { containers: [{ image: 'shop:1', envFrom, ...container }], initContainers };
  const workload = { spec: { template: { metadata: { labels: { app: 'web' } }, spec } } };
  async function get({ kind }) {
    if (kind !== 'Service') return workload;
    if (services instanceof Error) throw services;
    return { metadata: {}, items: services };
  }
  return { get };
}

const ask = (server, given) => mayReachServer(apiWith(given), server, users, call);

test.each([
  ['a database outside the cluster', database('db.example.com'), {}],
  ['another workload’s database', database('db.shop.svc'), { services: [service('db', 5432, 'db')] }],
  ['an HTTP server in another namespace', { host: 'gitea.git.svc.cluster.local' }, {}],
  ['a database, with an unrelated init container', database('db.example.com'), { initContainers: [{}] }],
])('a client’s restart can’t reach %s', async (_name, server, given) => {
  expect(await ask(server, given)).toBe(false);
});

const denied = new ChatelaineError({
  code: 'kubernetes-denied',
  activity: '',
  problem: '',
  state: '',
  next: '',
});

test.each([
  ['its Service has the name', database('web.shop.svc', 6000), {}],
  ['its Service has the address', database('10.96.0.7', 6000), {}],
  ['its Service has the port', database('db.example.com', 8080), {}],
  [
    'it has the protocol’s port',
    database('db.example.com', 6000),
    { container: { ports: [{ containerPort: 5432 }] } },
  ],
  ['it has a database’s image', database('db.example.com'), { container: { image: 'postgres:17' } }],
  ['an init container reads the Secret', database('db.example.com'), { initContainers: [{ envFrom }] }],
  ['a proxy in its namespace may lead to it', { host: 'proxy.shop.svc' }, {}],
  ['a public name may lead to it', { host: 'shop.example.com' }, {}],
  ['the Services can’t be listed', database('db.example.com'), { services: denied }],
])('a restart may reach the server if %s', async (_name, server, given) => {
  expect(await ask(server, given)).toBe(true);
});

const listening = { container: { ports: [{ containerPort: 5432 }] } };

test.each([
  ['its Service’s name', true, { host: 'web.shop.svc', port: 8080 }, {}],
  ['its Service’s address', true, database('10.96.0.7', 8080), {}],
  ['any other name, if it has the protocol’s port', true, database('db.example.com'), listening],
  ['another port of its Service', false, { host: 'web.shop.svc', port: 9000 }, {}],
  ['another Service, even with the same port', false, database('db.shop.svc'), listening],
  ['a public name of an HTTP server', false, { host: 'shop.example.com' }, {}],
  ['a Service that can’t be listed', false, database('web.shop.svc'), { ...listening, services: denied }],
])('%s leads to a workload: %s', async (_name, expected, server, given) => {
  expect(await isServerAt(apiWith(given), server, users[0], call)).toBe(expected);
});
