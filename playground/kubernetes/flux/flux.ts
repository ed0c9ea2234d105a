/** Starts the simulated Flux controllers. */

import type { Controller, ControllerParts } from '../controller.ts';
import { together } from '../controller.ts';
import type { ReadTree } from './build.ts';
import { runHelmReleases } from './helm-releases.ts';
import { runKustomizations } from './kustomizations.ts';
import { runSources } from './sources.ts';

/** Starts the controllers for GitRepositories, Kustomizations and HelmReleases. */
export function startFlux(parts: ControllerParts, readTree: ReadTree): Controller {
  const sources = runSources(parts, readTree, () => kustomizations.hasten());
  const kustomizations = runKustomizations(parts, () => sources);
  return together([sources, kustomizations, runHelmReleases(parts)]);
}
