/**
 * Creates or extends the bot's own Secret with the user's kubeconfig, for `chatelaine init`.
 *
 * This is the only file in the Kubernetes client that opens secret values, and only `init` may import it. It can't
 * read or replace a Secret. The API server's response repeats the values, so it is discarded.
 */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { ChatelaineError, isKnownError } from '../../core/errors.ts';
import type { Namespace, PlainObjectName } from '../../core/names/names.ts';
import type { SecretCreator, SecretToCreate } from '../../ports/survey.ts';
import type { Send } from './request.ts';
import { pathOf } from './resources.ts';

export function openSecretCreator(send: Send): SecretCreator {
  return {
    async probe(secret, call) {
      try {
        await postSecret(send, { ...secret, data: {}, isDryRun: true }, call).catch(
          async (error: unknown) => {
            if (!isKnownError(error, 'kubernetes-missing')) throw error;
            await postNamespace(send, { name: secret.namespace, labels: {}, isDryRun: true }, call);
          },
        );
        return 'free';
      } catch (error) {
        if (!isRecoverable(error, call)) throw error;
        if (error.code === 'kubernetes-conflict') return 'exists';
        return error.code === 'kubernetes-denied' ? 'denied' : 'unknown';
      }
    },
    async create({ namespace, name, values, namespaceLabels: labels }, call) {
      const post = () => postSecret(send, { namespace, name, data: encode(values) }, call);
      try {
        await post().catch(async (error: unknown) => {
          if (!isKnownError(error, 'kubernetes-missing')) throw error;
          await postNamespace(send, { name: namespace, labels }, call);
          await post();
        });
      } catch (error) {
        throw isRecoverable(error, call) ? rewordForUser(error) : error;
      }
    },
    async extend({ namespace, name, values }, call) {
      const where = { kind: 'Namespace', name: namespace } as const;
      const request = {
        method: 'PATCH',
        verb: 'patch',
        where,
        path: `${pathOf(where)}/secrets/${name}`,
        query: { fieldManager: 'chatelaine' },
        contentType: 'application/merge-patch+json',
        body: { data: encode(values) },
        activity: `updating the Secret ${name}`,
      } as const;
      await send(request, call).catch((error: unknown) => {
        throw isRecoverable(error, call) ? rewordForUser(error) : error;
      });
    },
  };
}

function encode(values: SecretToCreate['values']): Readonly<Record<string, string>> {
  return Object.fromEntries(
    [...values].map(([key, value]) => [key, Buffer.from(value.open()).toString('base64')]),
  );
}

interface SecretRequest extends PlainObjectName {
  readonly data: Readonly<Record<string, string>>;
  readonly isDryRun?: true;
}

async function postSecret(send: Send, { namespace, name, data, isDryRun }: SecretRequest, call: Call) {
  // Describe the request as one for the namespace, which is what errors and logs will name. The client's list of
  // kinds (resources.ts) deliberately has no Secret.
  const where = { kind: 'Namespace', name: namespace } as const;
  const body = { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name }, type: 'Opaque', data };
  const path = `${pathOf(where)}/secrets`;
  await send({ ...creation(isDryRun), where, path, body, activity: `creating the Secret ${name}` }, call);
}

interface NamespaceRequest {
  readonly name: Namespace;
  readonly labels: Readonly<Record<string, string>>;
  readonly isDryRun?: true;
}

async function postNamespace(send: Send, { name, labels, isDryRun }: NamespaceRequest, call: Call) {
  const where = { kind: 'Namespace' } as const;
  const body = { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } };
  const activity = `creating the namespace ${name}`;
  await send({ ...creation(isDryRun), where, path: pathOf(where), body, activity }, call);
}

function creation(isDryRun: true | undefined) {
  const query = { fieldManager: 'chatelaine', ...(isDryRun && { dryRun: 'All' }) };
  return { method: 'POST', verb: 'create', query, isReadOnly: isDryRun } as const;
}

const reasons: Readonly<Record<string, string>> = {
  'kubernetes-conflict': 'someone else created the Secret in the meantime, so init didn’t overwrite it',
  'kubernetes-denied': 'this kubeconfig doesn’t have permission',
};

/**
 * Rewords an error for the person who runs `init`. The original text assumes that the request came from the bot's
 * ServiceAccount.
 */
function rewordForUser({ code, activity, problem, state }: ChatelaineError): ChatelaineError {
  return new ChatelaineError({
    code,
    activity,
    problem: reasons[code] ?? problem,
    state,
    next: 'Run init again.',
  });
}
