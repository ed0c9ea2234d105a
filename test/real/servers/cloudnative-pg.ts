/** Runs the real CloudNativePG against a local PostgreSQL server. */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Api } from './api.ts';
import type { ControlPlane } from './control-plane.ts';
import { filesOf, programPath } from './locate.ts';
import { applyCrds, applyManifests } from './manifests.ts';
import { type Postgres, startPostgres } from './postgres.ts';
import type { Processes, Running } from './processes.ts';
import { until } from './until.ts';

/**
 * A PostgreSQL server that CloudNativePG treats as the primary of the Cluster `home/postgres`. Tests add roles to
 * that Cluster.
 */
export interface Databases {
  readonly postgres: Postgres;
  /** The path of that Cluster on the API server. */
  readonly cluster: string;
  /** The CloudNativePG operator. While it is stopped, changes to a password's Secret go unnoticed. */
  readonly operator: {
    stop(): Promise<void>;
    /** Resolves immediately. The Cluster's status shows when the operator is working again. */
    start(): Promise<void>;
  };
}

const name = 'postgres';

/** Starts PostgreSQL, and CloudNativePG with its CRDs and one Cluster. Resolves when the Cluster has a primary. */
export async function startDatabases(
  processes: Processes,
  plane: Pick<ControlPlane, 'adminFile'>,
  api: Api,
  namespace = 'home',
): Promise<Databases> {
  const crds = join(filesOf('cloudnative-pg'), 'crds');
  const [postgres, program] = await Promise.all([
    startPostgres(processes),
    programPath('cloudnative-pg'),
    readdir(crds).then((files) => Promise.all(files.map((file) => applyCrds(api, join(crds, file))))),
  ]);
  const env = { KUBECONFIG: plane.adminFile };
  const startOperator = (): Running =>
    processes.start({ name: 'cloudnative-pg-operator', program, args: ['operator'], env });
  let operator = startOperator();
  const instance = processes.start({
    name: 'cloudnative-pg-instance',
    program,
    args: ['instance', namespace, name],
    env: { ...env, PGHOST: postgres.socket, PGPORT: String(postgres.port), PATH: postgres.programs },
  });
  await applyManifests(api, [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    {
      apiVersion: 'postgresql.cnpg.io/v1',
      kind: 'Cluster',
      metadata: { namespace, name },
      spec: { instances: 1, storage: { size: '1Gi' } },
    },
  ]);
  const cluster = `/apis/postgresql.cnpg.io/v1/namespaces/${namespace}/clusters/${name}`;
  const hasPrimary = async (): Promise<boolean> =>
    (await api.need('GET', cluster)).status?.currentPrimary !== undefined;
  await until(hasPrimary, {
    what: 'CloudNativePG to take PostgreSQL for its primary',
    check() {
      operator.check();
      instance.check();
    },
  });
  return {
    postgres,
    cluster,
    operator: {
      stop: () => operator.stop(),
      async start() {
        operator = startOperator();
      },
    },
  };
}
