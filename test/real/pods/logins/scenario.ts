/** Declares a scenario whose app is a server with a login check. Checks are chart values, so all exist before the first test. */

import { expect } from 'vitest';
import { findLeaks } from '../../../scenarios/bot/find-leaks.ts';
import { serviceAddress } from '../../servers/control-plane.ts';
import { startService } from '../../servers/service.ts';
import { type App, newNamespace } from '../apps.ts';
import type { TestIssuer } from '../issuers/install.ts';
import { isReady } from '../pod.ts';
import { type Scene, scenario } from '../scenario.ts';
import { readWorkerOutput } from '../worker-output.ts';
import type { PodServer } from './servers.ts';

/** What the chart values have for the server's key. A type can only have one issuer. */
type Entry = 'check' | 'issuer' | 'none';

interface Declared {
  readonly server: PodServer;
  readonly entry: Entry;
  app?: App;
  url?: string;
}

const declared = new Map<string, Declared>();

/** The cluster has no Services, so each server gets a proxy to its ready pod. */
export async function startLogins() {
  const [issuers, checks]: [TestIssuer[], object[]] = [[], []];
  for (const [namespace, each] of declared) {
    const { port, scheme = 'http', urlPath = '', check } = each.server;
    const choose = async () => {
      const pod = (await each.app?.pods())?.find(isReady);
      return pod && `tcp://${pod.status.podIP}:${port}`;
    };
    const { address } = await startService(choose, serviceAddress);
    each.url = `${scheme}://${new URL(address).host}${urlPath}`;
    const [path, url] = [`${namespace}/web`, each.url];
    if (each.entry === 'check') checks.push({ path, key: 'TOKEN', url, ...check });
    if (each.entry === 'issuer') {
      const { type, user: identity } = check as { readonly type: TestIssuer['type']; readonly user: string };
      issuers.push({ type, settings: { url }, entries: [{ path, identity }] });
    }
  }
  return { issuers, checks };
}

export interface LoginScene extends Scene {
  readonly app: App;
  accepts(value: string): Promise<boolean>;
  /** Asks the server itself whether it accepts the first value, and the newest one in Vault. */
  truth(): Promise<{ readonly old: boolean; readonly inVault: boolean }>;
}

/** Also checks that the worker's Jobs, output and Events contain no value. */
export function loginScenario(
  server: PodServer,
  what: string,
  play: (scene: LoginScene) => Promise<void>,
  entry: Entry = 'check',
  values: Readonly<Record<string, string>> = {},
): void {
  const namespace = newNamespace();
  const own: Declared = { server, entry };
  declared.set(namespace, own);
  const playAndSearch = async (scene: Scene): Promise<void> => {
    const start = { probe: true, values, spec: { strategy: { type: 'Recreate' } } };
    own.app = await scene.apps.start({
      ...start,
      name: server.isSeparate && 'server',
      ...(await server.options()),
    });
    const app = server.isSeparate
      ? await scene.apps.start({ ...start, values: { TOKEN: own.app.initialValue } })
      : own.app;
    const accepts = (value = '') => server.accepts(own.url ?? '', value);
    const truth = async () => ({
      old: await accepts(app.initialValue),
      inVault: await accepts(await app.valueInVault()),
    });
    await play({ ...scene, app, accepts, truth });
    const all = (await scene.apps.allValues()).map((value) => ({ name: what, value }));
    const text = await readWorkerOutput(scene.bot.cluster, app.id);
    expect(findLeaks(all, [{ at: 'the worker', text }])).toEqual([]);
  };
  scenario(`at ${server.name}, ${what}`, playAndSearch, namespace);
}
