/**
 * Creates or extends the bot's own Secret with the user's kubeconfig, for `chatelaine init`.
 *
 * This is the only file in the Kubernetes client that opens secret values, and only `init` may import it. It can't
 * read or replace a value. The API server's response repeats the values, so only the names of its keys are used.
 */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { attempt, isRecoverable } from '../../../core/async/interruption.ts';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { Namespace, PlainObjectName } from '../../../core/names/names.ts';
import type { SecretCreator, SecretToCreate } from '../../../core/ports/survey.ts';
import type { Send } from './request.ts';
import { pathOf } from './resources.ts';

const Outline = z.object({
  metadata: z.object({ resourceVersion: z.string() }),
  data: z
    .record(z.string(), z.unknown())
    .nullish()
    .transform((data) => Object.keys(data ?? {})),
});

export function openSecretCreator(send: Send): SecretCreator {
  return {
    async probe(secret, call) {
      return attempt(call, async () => {
        await postSecret(send, { ...secret, data: {}, isDryRun: true }, call).catch(
          async (error: unknown) => {
            if (!isKnownError(error, 'kubernetes-missing')) throw error;
            await postNamespace(send, { name: secret.namespace, labels: {}, isDryRun: true }, call);
          },
        );
        return 'free';
      }).recover((error) => {
        if (error.code === 'kubernetes-conflict') return 'exists';
        return error.code === 'kubernetes-denied' ? 'denied' : 'unknown';
      });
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
        activity: `updating the Secret ${name}`,
      } as const;
      try {
        // An empty patch shows which keys exist, and needs no other permission.
        const query = { ...request.query, dryRun: 'All' };
        const { metadata, data } = Outline.parse(
          await send({ ...request, query, body: {}, isReadOnly: true }, call),
        );
        const added = new Map([...values].filter(([key]) => !data.includes(key)));
        // The resource version makes the patch fail if someone has added a key since.
        if (added.size > 0) await send({ ...request, body: { metadata, data: encode(added) } }, call);
        return [...values.keys()].filter((key) => !added.has(key));
      } catch (error) {
        throw isRecoverable(error, call) ? rewordForUser(error) : error;
      }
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
  'kubernetes-conflict':
    'someone else created or changed the Secret in the meantime, so init didn’t overwrite it',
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
