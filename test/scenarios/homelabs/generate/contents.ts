/** Turns a homelab into its manifests and Vault's contents. Nothing here depends on the mocks. */

import { type Contents, combine, externalSecret, firstValues, plainSecret } from './objects.ts';
import { secretOf } from './secret.ts';
import type { App, Homelab } from './variants.ts';
import { type References, workloadsOf } from './workloads.ts';

/**
 * `before` is what the pods first start with, so it has the mistakes whose timing is `before`. `after` has every
 * mistake. To get from one to the other, write the paths and apply the objects that differ, and delete those that are gone.
 */
export function contentsOf({ namespace, apps }: Homelab, stage: 'before' | 'after'): Contents {
  const isMade = (app: App): boolean => stage === 'after' || app.timing === 'before';
  return combine(
    apps.map((app) => contentsOfApp(namespace, isMade(app) ? app : { ...app, mistake: 'none' })),
  );
}

function contentsOfApp(namespace: string, app: App): Contents {
  const secret = secretOf(namespace, app);
  const { name, neighbour } = app;
  const extracted = (suffix: string, path: string, key: string): Contents => ({
    objects: [externalSecret(namespace, `${name}-${suffix}`, { dataFrom: [{ extract: { key: path } }] })],
    vault: { [path]: firstValues(path, [key]) },
  });
  const all = [secret as Contents];
  const envFrom: object[] = [];
  if (app.sharing === 'two Secrets') {
    all.push(extracted('mail', `${namespace}/mail/${name}`, 'SMTP_PASSWORD'));
    envFrom.push({ secretRef: { name: `${name}-mail` } });
  }
  if (neighbour === 'shared path') {
    all.push(extracted('postgres', `${namespace}/postgres`, 'POSTGRES_PASSWORD'));
    envFrom.push({ secretRef: { name: `${name}-postgres` } });
  }
  const isForeign = neighbour.startsWith('foreign Secret');
  // A backup operator reads this Secret, so no pod uses it.
  if (neighbour.endsWith('backup'))
    all.push(extracted(isForeign ? 'config-backup' : 'backup', `${namespace}/backups`, 'REPOSITORY_TOKEN'));
  if (isForeign)
    all.push({ objects: [plainSecret(namespace, `${name}-config`, { 'ca.crt': 'ca' })], vault: {} });
  const others: References = {
    envFrom,
    ...(isForeign && {
      volumes: [{ name: 'config', secret: { secretName: `${name}-config` } }],
      volumeMounts: [{ name: 'config', mountPath: '/config' }],
    }),
  };
  return combine([...all, { objects: workloadsOf(namespace, app, secret.keys, others), vault: {} }]);
}
