/** Harmless changes with which the admission policy is tested on Flux objects. */

/** The changes that the probes try in a dry run. Even if one were applied, Flux would only wait a little longer. */
export const harmlessFluxChanges = {
  Kustomization: { spec: { retryInterval: '1h0m1s' } },
  GitRepository: { spec: { timeout: '1m1s' } },
} as const;
