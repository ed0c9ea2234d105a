/** Runs Flux's real kustomize-controller. */

import { join } from 'node:path';
import { fetch } from 'undici';
import { freePort } from '../../../playground/free-port.ts';
import type { Api } from './api.ts';
import type { ControlPlane } from './control-plane.ts';
import { crdFile } from './crds.ts';
import { type FluxSource, startFluxSource } from './flux-source.ts';
import { filesOf, programPath } from './locate.ts';
import { applyCrds, applyManifests } from './manifests.ts';
import type { Processes } from './processes.ts';
import { until } from './until.ts';

const namespace = 'flux-system';
/** kustomize-controller watches every kind of source, and doesn't start if one is missing. */
const sources = ['gitrepositories', 'ocirepositories', 'buckets', 'externalartifacts'] as const;

/** The real kustomize-controller, with a simulated source-controller. */
export interface Flux {
  readonly namespace: string;
  readonly source: FluxSource;
}

/** Starts kustomize-controller with the CRDs that it needs. Resolves when it is ready. */
export async function startFlux(processes: Processes, plane: ControlPlane, api: Api): Promise<Flux> {
  const files = [join(filesOf('flux'), 'kustomizations.yaml'), ...sources.map(crdFile)];
  await Promise.all([
    applyManifests(api, [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } }]),
    ...files.map((file) => applyCrds(api, file)),
  ]);
  // This is the default key for Kustomizations that don't name one, as is common in homelabs.
  await startFluxController(processes, plane, 'kustomize-controller', ['--sops-age-secret=sops-age']);
  return { namespace, source: await startFluxSource(api) };
}

/** Starts one of Flux's controllers, whose CRDs must exist. Resolves when it is ready. */
export async function startFluxController(
  processes: Processes,
  plane: ControlPlane,
  name: string,
  args: readonly string[] = [],
): Promise<void> {
  const [metrics, health] = [await freePort(), await freePort()];
  const server = processes.start({
    name,
    program: await programPath(name),
    env: { KUBECONFIG: plane.adminFile, RUNTIME_NAMESPACE: namespace },
    args: [
      `--metrics-addr=127.0.0.1:${metrics}`,
      `--health-addr=127.0.0.1:${health}`,
      '--enable-leader-election=false',
      '--watch-all-namespaces=true',
      ...args,
    ],
  });
  const isReady = async (): Promise<boolean> => (await fetch(`http://127.0.0.1:${health}/readyz`)).ok;
  await until(isReady, { what: `${name} to be ready`, deadlineMs: 60_000, check: server.check });
}
