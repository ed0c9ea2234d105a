/** A mock of the apps' own logins. `/NAMESPACE/APP` accepts the values that the app's running containers have. */

import { startHttpStandIn } from './http-stand-in.ts';
import type { KubernetesStandIn } from './kubernetes/stand-in.ts';

export interface AppLogins {
  /** Returns the item of `worker.checks` for a key of an app, such as `media/sonarr`. */
  checkOf(app: string, path: string, key: string, type?: 'http' | 'sonarr'): object;
  /** Until this is called, every request gets 503. */
  serve(cluster: Pick<KubernetesStandIn, 'valuesOf'>): void;
  /** Makes an app keep the values that it has now, like one that reads them only at its first start. */
  keepValues(app: string, keeps: boolean): void;
  keepsValues(app: string): boolean;
  /** The app of each refused login. */
  readonly refusals: readonly string[];
  close(): Promise<void>;
}

export async function startAppLogins(): Promise<AppLogins> {
  let cluster: Pick<KubernetesStandIn, 'valuesOf'> | undefined;
  const kept = new Map<string, readonly string[]>();
  const refusals: string[] = [];
  const server = await startHttpStandIn('app', ({ url, headers }) => {
    const app = url.split('/').slice(1, 3).join('/');
    const running = cluster?.valuesOf(app) ?? [];
    if (running.length === 0) return { status: 503 };
    if (
      (kept.get(app) ?? running).some(
        (value) => headers['authorization'] === `Bearer ${value}` || headers['x-api-key'] === value,
      )
    )
      return { status: 200 };
    refusals.push(app);
    return { status: 401 };
  });
  return {
    checkOf: (app, path, key, type = 'http') => ({ path, key, type, url: `${server.url}/${app}` }),
    serve(given) {
      cluster = given;
    },
    keepValues(app, keeps) {
      if (keeps) kept.set(app, cluster?.valuesOf(app) ?? []);
      else kept.delete(app);
    },
    keepsValues: (app) => kept.has(app),
    refusals,
    close: () => server.close(),
  };
}
