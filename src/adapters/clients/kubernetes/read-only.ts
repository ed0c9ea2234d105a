/** Limits what the CLI does with a person's own Kubernetes credentials. */

import { amendError, ChatelaineError, errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { resourceOf } from './errors.ts';
import type { ApiRequest, Send } from './request.ts';
import type { ResourceKind } from './resources.ts';

const secretsPath = /^\/api\/v1\/(?:namespaces\/[^/]+\/)?secrets(?:\/|$)/;

/**
 * Sends only GET requests, and none for a Secret. Threat: a person's credentials allow far more than the bot's, and
 * no admission policy limits them.
 *
 * With `mayWrite`, it also sends requests that store nothing, and a sync or a restart while that returns true.
 */
export function readOnlySend(send: Send, mayWrite?: () => boolean): Send {
  return async (request, call) => {
    const { method, path, activity } = request;
    const isAllowed = method === 'GET' || (mayWrite !== undefined && isAllowedChange(request, mayWrite));
    if (!isAllowed || secretsPath.test(path))
      throw errorBeforeChange({
        code: 'not-permitted',
        activity,
        problem: `without a configuration file, Chatelaine ${mayWrite ? 'only runs the syncs and restarts of a confirmed plan,' : 'changes nothing'} and reads no Secret`,
        next: 'To install the bot, run `chatelaine init`.',
      });
    return send(request, call).catch((error: unknown) => {
      if (isKnownError(error, 'kubernetes-unreachable') && error.status === undefined)
        throw amendError(error, { next: 'Test this kubeconfig with kubectl, then try again.' });
      throw isKnownError(error, 'kubernetes-denied') ? aboutPerson(request, error) : error;
    });
  };
}

const syncedOrRestarted: readonly ResourceKind[] = [
  'ExternalSecret',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'Rollout',
  'Kustomization',
];

function isAllowedChange({ method, where, query, isReadOnly }: ApiRequest, mayWrite: () => boolean): boolean {
  if (isReadOnly === true) return true;
  if (method !== 'PATCH' || where === 'version' || !syncedOrRestarted.includes(where.kind)) return false;
  return query?.['dryRun'] === 'All' || mayWrite();
}

/** The usual errors blame the bot's ServiceAccount. */
function aboutPerson(request: ApiRequest, error: ChatelaineError): ChatelaineError {
  const { code, activity, state, status } = error;
  if (status === undefined) return error;
  const text =
    status === 401
      ? {
          problem: 'the API server rejected your credentials',
          next: 'Log in again, and test this kubeconfig with kubectl.',
        }
      : {
          problem: `your Kubernetes user doesn’t have permission to ${request.verb} ${resourceOf(request)}`,
          next: `${request.method === 'GET' ? 'Chatelaine lists them in all namespaces. ' : ''}Ask for that permission, or choose another context with --context.`,
        };
  return new ChatelaineError({ code, activity, state, status, ...text });
}
