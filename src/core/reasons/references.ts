/** Why a workload doesn't get a value that it asks for. `target` is the ExternalSecret. */

import { z } from 'zod';
import { commandExample } from '../cards/message.ts';
import { listSomeKeys, plural } from '../text.ts';
import { withParameters } from './table.ts';

const text = z.string();

const causes = {
  'not-in-vault': (target: string, it: string) =>
    `Vault has no value for ${it} at a path that ${target} reads`,
  'not-in-template': (target: string, it: string) =>
    `the template of ${target} leaves ${it} out. Add ${it} to the template in Git, or correct the workload`,
  'not-read': (target: string, it: string) =>
    `${target} doesn’t read ${it}. Add ${it} to the ExternalSecret in Git, or correct the workload`,
  renamed: (target: string, it: string) =>
    `no key from Vault has that name after the rewrite in ${target}. Correct the rewrite or the workload in Git, or add a key for ${it} to Vault`,
  'not-updated': (target: string, it: string) =>
    `${target} never updates that Secret, so a sync can’t add ${it}. Check its refreshPolicy, refreshInterval and target in Git`,
  'not-synced': (target: string, it: string) => `${target} hasn’t synced ${it} yet`,
  'not-in-items': (_target: string, it: string) =>
    `the volume’s items have no such path. Correct the subPath, or add ${it} to the items in Git`,
  emptied: (target: string, it: string) =>
    `the template of ${target} leaves a value from Vault out of ${it}. If a Helm chart renders the template, escape its braces`,
  unknown: (target: string, it: string) =>
    `the Secret lacks ${it}. Check ${target}, and anything else that writes to the Secret`,
};

export type MissingKeyCause = keyof typeof causes;

const cause = z.enum(Object.keys(causes) as [MissingKeyCause, ...MissingKeyCause[]]);

/** A StatefulSet doesn't replace a pod that never got ready, and a Job keeps the template that it started with. */
const oldPodSteps: Readonly<Record<string, string>> = {
  StatefulSet: 'delete it, because Kubernetes won’t replace it',
  CronJob: 'delete its Job, which can’t finish',
};

export const referenceReasons = {
  /** With `unused`, `keys` may be empty on purpose, or may have been meant to hold those Vault keys. */
  'key-not-delivered': withParameters(
    {
      secret: text,
      target: text,
      keys: z.array(text),
      cause,
      isSubPath: z.literal(true).optional(),
      unused: z.array(text).optional(),
    },
    ({ secret, target, keys, cause: why, isSubPath, unused }) => {
      if (unused !== undefined) {
        const it = plural(unused.length, 'it', 'them');
        return {
          it: `may be missing ${listSomeKeys(unused)}: ${target} reads ${it} from Vault, but its template doesn’t use ${it}, and has an empty value in ${listSomeKeys(keys)}. If a Helm chart renders the template, escape its braces. If the empty value is intended, remove ${listSomeKeys(unused)} from the ExternalSecret`,
        };
      }
      const what = `${listSomeKeys(keys)} from Secret ${secret}`;
      const need = why === 'emptied' ? `takes ${what}, but` : `needs ${what} to start a pod, but`;
      const mount = `mounts ${what} by subPath. A new pod gets an empty directory instead, because`;
      return { it: `${isSubPath ? mount : need} ${causes[why](target, plural(keys.length, 'it', 'them'))}` };
    },
  ),
  /** `target` is the ExternalSecret that should make the Secret. With `key`, the Secret exists. */
  'secret-awaited': withParameters(
    { secret: text, key: text.optional(), target: text.optional() },
    ({ secret, key, target }) => ({
      it: `is waiting for ${key === undefined ? `Secret ${secret}, which doesn’t exist` : `${listSomeKeys([key])}, which Secret ${secret} lacks`}. ${target === undefined ? `No ExternalSecret makes that Secret. Add the ${key === undefined ? 'Secret' : 'key'}, or correct the workload in Git` : `Check why the ExternalSecret ${target} hasn’t created it`}`,
    }),
  ),
  /** `target` is the ExternalSecret that made the Secret. With `isKept`, Kubernetes hasn't deleted the Secret. */
  'secret-orphaned': withParameters(
    { secret: text, target: text, isKept: z.literal(true).optional() },
    ({ secret, target, isKept }) => ({
      it: isKept
        ? `uses Secret ${secret}, which ExternalSecret ${target} no longer syncs, so the Secret keeps its old values. Restore the ExternalSecret in Git, or give the workload another Secret. If the Secret has values of its own now, run ${commandExample('secret dismiss', { target, reason: 'moved' })}`
        : `uses Secret ${secret}, which ExternalSecret ${target} no longer syncs. The Secret has probably been deleted, so running pods keep their old values, and a new pod may not start. Restore the ExternalSecret in Git. If something else makes the Secret now, restart the workload yourself`,
    }),
  ),
  /** `kind` is the workload's. The pod may also have got the reference from an admission webhook. */
  'old-pod-stuck': withParameters(
    { secret: text, key: text.optional(), pod: text, kind: text },
    ({ secret, key, pod, kind }) => ({
      it: `doesn’t require ${key === undefined ? '' : `${listSomeKeys([key])} from `}Secret ${secret}, but its pod ${pod} is waiting for it. If that pod is from an earlier template, ${oldPodSteps[kind] ?? 'check why the rollout hasn’t replaced it'}`,
    }),
  ),
  /** A pod's status doesn't say which volume it waits for, if any. `keys` are those that the volume names. */
  'mount-pending': withParameters({ secret: text, keys: z.array(text) }, ({ secret, keys }) => ({
    it: `hasn’t started, and may be waiting to mount ${keys.length > 0 ? `${listSomeKeys(keys)} from ` : ''}Secret ${secret}. Chatelaine can’t tell whether ${plural(keys.length || 1, 'that exists', 'those exist')}, so check the pod’s events`,
  })),
  /** With `isGuess`, the Secret is mounted, so no container's status names it. */
  'secret-misnamed': withParameters(
    { secret: text, target: text, similar: text, isGuess: z.literal(true).optional() },
    ({ secret, target, similar, isGuess }) => ({
      it: `${isGuess ? `may be waiting to mount Secret ${secret}` : `is waiting for Secret ${secret}, which doesn’t exist`}. The ExternalSecret ${target} makes Secret ${similar}. If that is the one, correct the name in Git`,
    }),
  ),
  /** The object is the key. */
  'added-key-unread': withParameters(
    { key: text },
    () =>
      'added by a pull request, but the ExternalSecret in the cluster doesn’t read it. Find out why the merged change wasn’t applied, and then sync the secret. If you no longer need the value, remove it from Vault',
  ),
  'template-ignores-values': {
    it: 'has a template that uses none of the keys that it reads, so no value from Vault reaches its Secret. If a Helm chart renders it, escape the template’s braces',
  },
};
