/** Runs the real External Secrets Operator. */

import { fetch } from 'undici';
import { freePort } from '../../../playground/free-port.ts';
import type { ControlPlane } from './control-plane.ts';
import { programPath } from './locate.ts';
import type { Processes, Running } from './processes.ts';
import { until } from './until.ts';

/**
 * Starts the operator against a control plane that already has its CRDs. `storeRequeue` sets how often it revalidates
 * a store; the operator's own default is `5m`.
 */
export async function startOperator(
  processes: Processes,
  { adminFile }: ControlPlane,
  storeRequeue: string,
): Promise<Running> {
  const [metrics, live] = [await freePort(), await freePort()];
  const server = processes.start({
    name: 'external-secrets',
    program: await programPath('external-secrets'),
    env: { KUBECONFIG: adminFile },
    args: [
      `--metrics-addr=127.0.0.1:${metrics}`,
      `--live-addr=127.0.0.1:${live}`,
      '--enable-push-secret-reconciler=false',
      '--enable-cluster-push-secret-reconciler=false',
      '--enable-cluster-external-secret-reconciler=false',
      `--store-requeue-interval=${storeRequeue}`,
      '--concurrent=4',
    ],
  });
  const isAlive = async (): Promise<boolean> => (await fetch(`http://127.0.0.1:${live}/healthz`)).ok;
  await until(isAlive, { what: 'External Secrets to be alive', check: server.check });
  return server;
}

/** Drops the CRDs of the generators that no test uses. The operator doesn't start without GeneratorState. */
export function withoutGenerators(crds: string): string {
  const isGenerator = /^ {2}name: (?!generatorstates|passwords|vaultdynamicsecrets)\w+\.generators\./m;
  return crds
    .split(/^---$/m)
    .filter((crd) => !isGenerator.test(crd))
    .join('---');
}
