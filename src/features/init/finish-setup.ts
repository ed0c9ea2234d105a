/** Runs the steps of `init` that follow writing the files. */

import { recordNotSecret } from './not-secret.ts';
import type { InitOptions } from './options.ts';
import type { Review } from './review.ts';
import { isClusterReachable } from './survey-report.ts';
import { type InstalledSite, networkSteps } from './vault/network-steps.ts';
import { mayWriteToVault, offerVaultSetup } from './vault/offer.ts';
import { adminSteps } from './worker/admin-steps.ts';
import { locationSteps } from './worker/location-steps.ts';

interface Written extends InstalledSite {
  readonly review: Review;
  readonly isRunning: boolean;
}

/** Sets up Vault, and finds out what is still to be done in the cluster. */
export async function finishSetup(options: InitOptions, written: Written) {
  const { ports, call } = options;
  const { survey, chosen, known } = written;
  const { worker } = written.review;
  const secrets = isClusterReachable(survey) ? ports.secrets : undefined;
  return {
    namespace: chosen.site.namespace,
    hasExtendedWorker: chosen.installation !== undefined && worker.lists !== undefined,
    lacksWorker: chosen.installation === undefined && worker.lists === undefined,
    adminSteps: await adminSteps(known?.worker, worker, secrets, call),
    locationSteps: locationSteps(worker),
    networkSteps: isClusterReachable(survey) ? await networkSteps(options, written) : [],
    ...(await changeVault(options, written)),
  };
}

/** Locations are only recorded in a Vault that the user has agreed to set up, which also shows that it is the right one. */
async function changeVault(
  { prompt, ports: { vault: login }, call }: InitOptions,
  { chosen, known, review, isRunning }: Written,
) {
  const ticked = review.notSecret.length;
  // For a running bot, `/vault doctor` reports anything that was already missing in Vault.
  const vaultSetup =
    isRunning && review.worker.lists === undefined && ticked === 0
      ? ('done' as const)
      : await offerVaultSetup({ prompt, login, notSecret: ticked, call }, known, chosen);
  const locations =
    ticked > 0 && (await mayWriteToVault(prompt, vaultSetup)) && login?.locations(known?.vault.namespace);
  const recorded = locations ? await recordNotSecret({ prompt, locations, call }, review.notSecret) : 0;
  return { vaultSetup, notSecret: { ticked, recorded } };
}
