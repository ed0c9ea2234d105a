/** Explains why a cluster's cache can't answer: it is still loading, or loading has failed. */

import { say, suggest } from '../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import type { InformerState } from '../clients/kubernetes/informer.ts';
import { resources } from '../clients/kubernetes/resources.ts';

/**
 * Builds the cache-not-ready error for the kinds that haven't been loaded. If several have failed, it reports only
 * the first failure, because the others usually have the same cause.
 */
export function cacheNotReady(missing: readonly InformerState[]): ChatelaineError {
  const failure = missing.find(({ isStarting }) => !isStarting)?.problem;
  const kinds = missing.map(({ kind }) => resources[kind].plural).join(', ');
  return errorBeforeChange({
    code: 'cache-not-ready',
    activity: 'reading the cluster state',
    problem:
      failure === undefined
        ? `the bot is still loading Kubernetes resources (${kinds})`
        : `the bot can’t load Kubernetes resources, because ${failure}`,
    next:
      failure === undefined
        ? 'Try again in a moment.'
        : say`The bot will keep retrying. If the problem persists, run ${suggest('vault doctor')}.`,
  });
}
