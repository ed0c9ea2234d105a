/** What goes wrong in Vault while an app runs. */

import { pathOf } from '../generate/secret.ts';
import type { App } from '../generate/variants.ts';
import { deletePath, markVersion, patch, post } from './by-hand.ts';
import { refresh } from './deploy.ts';
import type { Mocks } from './world.ts';

export async function haveAccident(mocks: Mocks, namespace: string, app: App): Promise<void> {
  const path = pathOf(namespace, app);
  const versions = mocks.vault.versions(path).map(({ version }) => version);
  const putWithout = (key: string): void => patch(mocks, path, { [key]: undefined });
  const sync = (): Promise<void> => refresh(mocks, namespace, app.name);
  const accidents: Record<App['accident'], () => unknown> = {
    none() {},
    'removed key': () => putWithout('WEBHOOK_SECRET'),
    'removed and synced key'() {
      putWithout('WEBHOOK_SECRET');
      return sync();
    },
    'removed encryption key': () => putWithout('ENCRYPTION_KEY'),
    async 'destroyed key'() {
      putWithout('WEBHOOK_SECRET');
      for (const version of versions) await markVersion(mocks, 'destroy', path, version);
    },
    'deleted version': () => markVersion(mocks, 'delete', path, versions[0]).then(sync),
    'deleted path': () => deletePath(mocks, path).then(sync),
    'one version': () => post(mocks, `metadata/${path}`, { max_versions: 1 }),
  };
  await accidents[app.accident]();
}
