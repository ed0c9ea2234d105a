/** What an owner does outside the bot to close an app's items. Each step needs a cue in what the bot has said. */

import { pathOf } from '../generate/secret.ts';
import type { App } from '../generate/variants.ts';
import { jobNameOf, workloadNamesOf } from '../generate/workloads.ts';
import type { Holder } from '../judge/holders.ts';
import { isReady } from '../judge/truth.ts';
import { markVersion, newValue, patch, replaceValue } from './by-hand.ts';
import { correctManifests, endJob, refresh } from './deploy.ts';
import { passSeconds } from './time.ts';
import type { Mocks } from './world.ts';

export interface Situation {
  readonly mocks: Mocks;
  readonly namespace: string;
  readonly app: App;
  /** What the list says about the app, and the answers that it has led to. */
  readonly said: string;
  readonly holders: readonly Holder[];
}

interface ManualStep {
  readonly name: string;
  isAsked(situation: Situation): boolean;
  take(situation: Situation): unknown;
}

/** The list may show what the bot read from Vault this long ago. */
const cacheSeconds = 62;

/** The mock kubelet's longest back-off. */
const backOffSeconds = 45;

const asksToConfirm = /--unused|I replaced|Nothing uses|nothing (accepts|still has)/;

export const manualSteps: readonly ManualStep[] = [
  {
    name: 'wait for the check',
    isAsked: ({ said }) => said.includes('is still being checked'),
    take: () => passSeconds(cacheSeconds),
  },
  {
    name: 'undelete the version',
    isAsked: (now) => isDeleted(now) && now.said.includes('kv undelete'),
    take: inVault(({ mocks }, path) => markVersion(mocks, 'undelete', path, mocks.historyOf(path).length)),
  },
  {
    name: 'put the missing keys back',
    isAsked: (now) =>
      isDeleted(now) ||
      missingKeys(now).some((key) => now.said.includes(key) || now.said.includes('can’t be synced')),
    take: inVault((now, path) => {
      const { mocks, said } = now;
      // Nothing else would make the owner enter a leaked value again.
      const old = /cop(y|ied) .*back/i.test(said) ? mocks.historyOf(path) : [];
      const valueFor = (key: string): string =>
        old.findLast((each) => key in each)?.[key] ?? newValue(mocks, path, key);
      patch(mocks, path, Object.fromEntries(missingKeys(now).map((key) => [key, valueFor(key)])));
    }),
  },
  {
    name: 'replace the value at its source',
    // With a mistyped path, only the owner knows where the value came from.
    isAsked: ({ said, app }) =>
      /from (other sources|dataFrom\.find)/.test(said) ||
      (app.mistake === 'path typo' && asksToConfirm.test(said)),
    take: inVault(({ mocks, app }, path) => replaceValue(mocks, path, app)),
  },
  {
    name: 'wait for the Job',
    isAsked: ({ app, said }) => said.includes(jobNameOf(app)),
    take: ({ mocks, namespace, app }) => endJob(mocks, namespace, app),
  },
  {
    name: 'fix the crash',
    isAsked: ({ app, said }) =>
      /crash|fail/.test(said) && (app.newValue === 'bad' || app.event === 'bad release'),
    take({ mocks, namespace, app }) {
      for (const name of workloadNamesOf(app)) mocks.kubernetes.setBehavior(`${namespace}/${name}`, {});
      return passSeconds(backOffSeconds);
    },
  },
  {
    name: 'remove the pods that have the value',
    isAsked: ({ said, holders }) =>
      (asksToConfirm.test(said) || said.includes('replace it yourself')) && holders.some(({ pod }) => pod),
    take: (now) =>
      removePods(
        now,
        now.holders.flatMap(({ pod }) => pod ?? []),
      ),
  },
  {
    name: 'correct the manifests',
    isAsked: ({ app }) => app.mistake !== 'none' && app.mistake !== 'kv put',
    take: ({ mocks, namespace, app }) => correctManifests(mocks, namespace, app),
  },
  {
    // Kubernetes doesn't replace it, even after its template was corrected.
    name: 'delete the StatefulSet’s stuck pod',
    isAsked: (now) => now.app.workload === 'StatefulSet' && stuckPods(now).length > 0,
    take: (now) => removePods(now, stuckPods(now)),
  },
  {
    // A Job keeps the template that it started with, so it never finishes.
    name: 'delete the Jobs with a stuck pod',
    isAsked: (now) => stuckJobs(now).some((name) => now.said.includes(name)),
    take(now) {
      for (const name of stuckJobs(now)) now.mocks.kubernetes.remove('Job', now.namespace, name);
      removePods(now, stuckPods(now));
    },
  },
];

function inVault(change: (situation: Situation, path: string) => unknown): ManualStep['take'] {
  return async (situation) => {
    const { mocks, namespace, app } = situation;
    await change(situation, pathOf(namespace, app));
    await refresh(mocks, namespace, app.name);
    await passSeconds(cacheSeconds);
  };
}

function stuckPods({ mocks, namespace, app }: Situation): readonly string[] {
  return mocks.kubernetes
    .objects('Pod', namespace)
    .filter((pod) => workloadNamesOf(app).includes(pod.metadata.labels?.app) && !isReady(pod))
    .map(({ metadata }) => metadata.name);
}

function stuckJobs(now: Situation): readonly string[] {
  const pods = stuckPods(now);
  return now.mocks.kubernetes
    .objects('Job', now.namespace)
    .map(({ metadata }) => metadata.name)
    .filter((job) => pods.some((pod) => pod.startsWith(`${job}-`)));
}

function removePods({ mocks, namespace }: Situation, pods: readonly string[]): void {
  for (const pod of new Set(pods)) mocks.kubernetes.remove('Pod', namespace, pod);
}

function isDeleted({ mocks, namespace, app }: Situation): boolean {
  return mocks.vault.read(pathOf(namespace, app))?.deleted === true;
}

/** After the mistake `kv put`, a path may never have had `WEBHOOK_SECRET`. */
function missingKeys({ mocks, namespace, app }: Situation): readonly string[] {
  const path = pathOf(namespace, app);
  const expected = new Set([...Object.keys(mocks.historyOf(path)[0]), 'WEBHOOK_SECRET']);
  return [...expected].filter((key) => !(key in (mocks.vault.read(path)?.data ?? {})));
}
