/** Runs the installed Alertmanager with the sample routes, and a receiver that records its notifications. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { freePort } from '../../../playground/free-port.ts';
import type { Processes, Running } from './processes.ts';
import { until } from './until.ts';

export interface SentAlert {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: { readonly summary: string; readonly description: string };
  readonly endsAt: string;
  readonly updatedAt?: string;
}

export interface Notification extends SentAlert {
  readonly status: 'firing' | 'resolved';
  readonly receiver: string;
  /** By `performance.now()`. */
  readonly at: number;
}

export interface RealAlertmanager {
  readonly url: string;
  readonly received: readonly Notification[];
  firing(): Promise<readonly SentAlert[]>;
  post(alerts: readonly object[]): Promise<void>;
  stop(): Promise<void>;
  start(): Promise<void>;
  close(): Promise<void>;
}

interface Options {
  readonly host?: string;
  /** The port on which it gossips, and those of all replicas. */
  readonly cluster?: { readonly port: number; readonly peers: readonly number[] };
  /** Alertmanager's settings for TLS and logins, and the CA and the header with which the tests then reach it. */
  readonly web?: object;
}

const program = (process.env['PATH'] ?? '')
  .split(delimiter)
  .flatMap((folder) => ['prometheus-alertmanager', 'alertmanager'].map((name) => join(folder, name)))
  .find((path) => existsSync(path));

export function whyNoAlertmanager(): string | false {
  return program === undefined && 'Alertmanager is not installed: see test/real/servers/README.md';
}

export const sampleRoutes = parse(
  readFileSync(join(import.meta.dirname, '../../../manifests/alertmanager/routes.yaml'), 'utf8'),
);

/** The root has the values that are common with kube-prometheus-stack. Webhooks take the place of Pushover. */
function configurationFor(url: string, hasPeers: boolean) {
  const common = { group_by: ['namespace'], group_wait: '30s', group_interval: '5m', repeat_interval: '12h' };
  const receivers = sampleRoutes.receivers.map(({ name, pushover_configs: all = [] }) => ({
    name,
    webhook_configs: all.map(({ send_resolved }) => ({ url, send_resolved })),
  }));
  const [first, ...others] = sampleRoutes.route.routes;
  // Only replicas need the sample's interval, which would add half a minute to each resolution.
  const routes = [hasPeers ? first : { ...first, group_interval: '5s' }, ...others];
  return {
    route: { ...common, receiver: 'other', routes },
    receivers: [...receivers, { name: 'other' }],
  };
}

/** Rejects if Alertmanager's own tool doesn't accept the file. */
export async function checkWithAmtool(file: string): Promise<void> {
  await promisify(execFile)('amtool', ['check-config', file]);
}

export async function startAlertmanager(
  processes: Processes,
  { host = '127.0.0.1', web, cluster }: Options = {},
): Promise<RealAlertmanager> {
  if (program === undefined) throw new Error(`starting Alertmanager: ${whyNoAlertmanager()}`);
  const received: Notification[] = [];
  const receiver = createServer((request, response) => {
    void json(request).then((body) => {
      const { alerts, receiver } = body as { alerts: Notification[]; receiver: string };
      received.push(...alerts.map((each) => ({ ...each, receiver, at: performance.now() })));
      return response.end();
    });
  }).listen(0, '127.0.0.1');
  await once(receiver, 'listening');
  const port = await freePort();
  const [name, url] = [`alertmanager-${port}`, `${web ? 'https' : 'http'}://${host}:${port}`];
  const file = (suffix: string): string => join(processes.folder, `${name}-${suffix}`);
  const hook = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  await writeFile(file('config.yaml'), JSON.stringify(configurationFor(hook, cluster !== undefined)));
  await writeFile(file('web.yaml'), JSON.stringify(web ?? {}));
  const args = [
    `--config.file=${file('config.yaml')}`,
    `--web.config.file=${file('web.yaml')}`,
    `--storage.path=${file('data')}`,
    `--web.listen-address=${host}:${port}`,
    `--cluster.listen-address=${cluster ? `${host}:${cluster.port}` : ''}`,
    ...(cluster?.peers ?? []).map((peer) => `--cluster.peer=${host}:${peer}`),
  ];
  let running: Running | undefined;
  async function start(): Promise<void> {
    running = processes.start({ name, program: program as string, args });
    // A port that only speaks TLS answers too, with 400.
    await until(() => fetch(`http://${host}:${port}/-/ready`), {
      what: 'Alertmanager',
      check: running.check,
    });
  }
  await start();
  const stop = async (): Promise<void> => running?.stop('SIGTERM');
  return {
    url,
    received,
    firing: async () => (await fetch(`${url}/api/v2/alerts`)).json() as Promise<SentAlert[]>,
    async post(alerts) {
      const headers = { 'content-type': 'application/json' };
      await fetch(`${url}/api/v2/alerts`, { method: 'POST', headers, body: JSON.stringify(alerts) });
    },
    start,
    stop,
    async close() {
      await stop();
      receiver.close().closeAllConnections();
    },
  };
}
