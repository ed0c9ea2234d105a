/** A new app in the in-memory cluster, whose pod waits for its Secret. */

import { onTestFinished } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { admin, openHarness } from '../../../support/harness.ts';

export const app = 'home/notebook';

export const call = { signal: new AbortController().signal, requestId: 'test' };

export function waitingSecret(name: string, reads: readonly string[], more = {}) {
  const since = new Date(Date.now() - 60_000).toISOString();
  const ready = { status: 'False', reason: 'SecretSyncedError', message: 'no data', since } as const;
  return externalSecret(name, reads, { ready, refreshTime: undefined, isPlain: true, ...more });
}

/** A read such as `#KEY` is from the app's own path. `started` is how its container behaves once it has the Secret. */
export function openNewApp(
  reads: readonly string[],
  { secret = {}, pods = {}, started = {}, ...options } = {},
) {
  const harness = openHarness(options);
  onTestFinished(() => harness.operations.close());
  const { cluster, vault } = harness;
  // An old value shows that Vault isn't waiting for a restore.
  vault.store.write('archive', { data: { key: 'old' }, cas: 0, who: 'setup', at: 1 });
  cluster.add(
    waitingSecret(
      app,
      reads.map((each) => each.replace(/^#/, `${app}#`)),
      secret,
    ),
  );
  cluster.run(workload(app, { ready: 0, ...pods }));
  cluster.containers.set(app, { runningSince: undefined, startError: 'config-error' });
  const awaitSync = cluster.awaitSync.bind(cluster);
  cluster.awaitSync = (...args) => {
    cluster.containers.set(app, { runningSince: Date.now(), ...started });
    return awaitSync(...args);
  };
  const press = (card: Card, label: string, actor = admin) => {
    const action = card.actions?.find((each) => each.label.startsWith(label));
    if (action === undefined) throw new Error(`no button ${label} in ${JSON.stringify(card)}`);
    return harness.ask(action.command, actor);
  };
  const offer = (flags = '') => harness.ask(`secret new ${app} ${flags}`);
  return {
    harness,
    offer,
    press,
    provide: async (flags = '') => press(await offer(flags), 'Provide the values'),
    stored: (path = app) => vault.store.read(path)?.data,
    metadata: (path = app) => vault.metadata(path, call),
    /** Enters `entered-KEY` for each field of the one-time page. */
    async enter({ links = [] }: Card, expiries = new Map()) {
      const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
      const values = new Map(request.fields.map((name) => [name, new SecretValue(`entered-${name}`)]));
      return harness.take({ request, values, expiries }, call);
    },
    lastCard: () => harness.messages.at(-1)?.at(-1),
  };
}
