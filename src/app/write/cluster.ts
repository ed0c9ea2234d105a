/** Reads a cluster for `chatelaine write`, with the person's own kubeconfig. It changes nothing there. */

import { z } from 'zod';
import { listAll } from '../../adapters/clients/kubernetes/list.ts';
import { loadCredentials } from '../../adapters/clients/kubernetes/request.ts';
import { pathOf } from '../../adapters/clients/kubernetes/resources.ts';
import { openSurveyor } from '../../adapters/cluster/survey.ts';
import { type Reference, readExternalSecret } from '../../adapters/external-secrets/external-secret.ts';
import { possiblePaths } from '../../adapters/external-secrets/key-paths.ts';
import type { SecretSource, WriteLine } from '../../changes/entry/line.ts';
import type { Call } from '../../core/async/call.ts';
import { untilAborted } from '../../core/async/promises.ts';
import { timeoutSignal } from '../../core/async/timer.ts';
import { isKnownError } from '../../core/errors.ts';
import { silentLog } from '../../core/log.ts';
import { oneLine } from '../../core/sanitize.ts';
import { findKubeconfig } from '../connect/own-kubeconfig.ts';
import type { ReadOnlyOptions } from '../read-only/read-only.ts';
import { refusal } from './errors.ts';
import { SecretDataField } from './payloads.ts';

const ExternalSecret = z.object({
  metadata: z.object({ name: z.string(), uid: z.string() }),
  spec: z.object({
    target: z
      .object({
        name: z.string().optional(),
        creationPolicy: z.string().optional(),
        template: z
          .object({ type: z.string().optional(), data: z.record(z.string(), z.string()).nullish() })
          .optional(),
      })
      .prefault({}),
  }),
});

const Secret = z.object({
  metadata: z.object({
    name: z.string(),
    ownerReferences: z
      .array(
        z.object({ kind: z.string(), name: z.string(), uid: z.string(), controller: z.boolean().optional() }),
      )
      .default([]),
  }),
  type: z.string().default('Opaque'),
  data: SecretDataField,
});

export type ExternalSecret = z.infer<typeof ExternalSecret>;
export type Secret = z.infer<typeof Secret>;

export interface OwnCluster {
  readonly context: string;
  /** Leaves out those that the person may not read. Throws if one doesn't exist, which suggests another cluster. */
  externalSecrets(source: SecretSource): Promise<readonly ExternalSecret[]>;
  secret(namespace: string, name: string): Promise<Secret>;
  /** The namespaces whose ExternalSecrets may read each path. It ignores their stores, so an unusual one makes the list wrong. */
  readers(line: WriteLine): Promise<ReadonlyMap<string, readonly string[]>>;
  close(): Promise<void>;
}

export type ClusterOptions = Pick<ReadOnlyOptions, 'env' | 'folder' | 'cluster' | 'clock' | 'version'>;

export const otherContext =
  'Pass --context with the cluster that the line is for, or ask Chatelaine for a new line.';

/** Sends no request yet. Throws config-invalid. */
export function openOwnCluster(options: ClusterOptions, call: Call): OwnCluster {
  const { cluster } = options;
  const file = findKubeconfig(options, cluster.kubeconfig);
  if (file === undefined)
    throw refusal(
      'reading a Secret needs a kubeconfig, and there is none',
      'Pass --kubeconfig FILE.',
      'config-invalid',
    );
  const access = {
    how: 'kubeconfig',
    file,
    context: cluster.context,
    isPersonal: true,
    env: () => options.env,
  } as const;
  const { send, connection } = openSurveyor({ ...options, access, log: silentLog });
  const context = oneLine(connection.config.getCurrentContext(), 200);
  // A login in the browser can take longer than a request may, and its plugin has the terminal meanwhile.
  const logIn = (): Promise<unknown> =>
    untilAborted(loadCredentials(connection, 'logging in to the cluster'), call.signal);
  async function get<Found>(
    kind: 'Secret' | 'ExternalSecret',
    [namespace, name]: readonly [string, string],
    schema: z.ZodType<Found>,
  ): Promise<Found | undefined> {
    const where = { kind: 'ExternalSecret', namespace, name } as const;
    // The bot's table of resources has no Secrets, so that none of its code can ask for one.
    const path = kind === 'Secret' ? `/api/v1/namespaces/${namespace}/secrets/${name}` : pathOf(where);
    const what = `the ${kind} ${namespace}/${name}`;
    await logIn();
    try {
      return schema.parse(
        await send({ verb: 'get', where, activity: `reading ${what}`, method: 'GET', path }, call),
      );
    } catch (error) {
      if (!isKnownError(error)) throw error;
      if (error.status === 403) return undefined;
      if (error.status === 401)
        throw refusal('the API server rejected your credentials', 'Log in again.', 'kubernetes-denied');
      if (error.status !== 404) throw error;
      const next =
        kind === 'Secret'
          ? 'Running pods may have the only copy of its values. Don’t restart them, and copy the values from there by hand.'
          : otherContext;
      throw refusal(`${what} doesn’t exist in the context ${context}`, next, 'no-such-secret');
    }
  }
  return {
    context,
    async externalSecrets({ namespace, externalSecrets }) {
      const reading = externalSecrets.map((name) => get('ExternalSecret', [namespace, name], ExternalSecret));
      return (await Promise.all(reading)).filter((each) => each !== undefined);
    },
    async secret(namespace, name) {
      const found = await get('Secret', [namespace, name], Secret);
      if (found !== undefined) return found;
      const problem = `your Kubernetes user can’t read the Secret ${namespace}/${name} in the context ${context}`;
      throw refusal(problem, 'Ask someone who can to run the line.', 'kubernetes-denied');
    },
    async readers({ mount, writes }) {
      await logIn();
      // A person shouldn't wait long for a list that the write doesn't need.
      const signal = AbortSignal.any([call.signal, timeoutSignal(10_000)]);
      const { items } = await listAll(send, 'ExternalSecret', readExternalSecret, { ...call, signal });
      const namespacesOf = (path: string): readonly string[] =>
        items
          .filter(
            ({ references, isTruncated }) =>
              isTruncated || references.some((each) => mayRead(each, mount, path)),
          )
          .map(({ name }) => name.namespace);
      return new Map(writes.map(({ path }) => [path, [...new Set(namespacesOf(path))].toSorted()]));
    },
    close: () => connection.close(),
  };
}

function mayRead(reference: Reference, mount: string, path: string): boolean {
  const layouts = [{ path: mount }, { path: mount, isOpenBao: true }, {}] as const;
  return layouts
    .flatMap((layout) => possiblePaths(reference, { ...layout, version: 'v2' }, mount))
    .some((each) => (reference.how === 'find' ? each === '' || path.startsWith(`${each}/`) : each === path));
}
