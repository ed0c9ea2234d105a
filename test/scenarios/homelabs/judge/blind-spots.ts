/** Where the bot can't know, so that the judge accepts silence. The manual has the same sentences. */

import type { App } from '../generate/variants.ts';
import type { Lack, StaleContainer, Truth } from './truth.ts';

/** Something that the judge would expect the bot to know. */
export interface Fact {
  readonly app: App;
  readonly truth: Truth;
  readonly lack?: Lack;
  readonly stale?: StaleContainer;
  /** A key whose value a template leaves out. */
  readonly omitted?: string;
  /** A key that a command changes. */
  readonly written?: string;
}

interface BlindSpot {
  readonly sentence: string;
  readonly hides: (fact: Fact) => boolean;
}

const isNotGenerated = (): boolean => false;

/** Whether only the Secret itself shows which keys it has. */
function hasUnnamedKeys({ policy, reads, template }: App): boolean {
  const passesKeysOn = template === 'none' || template === 'merge policy';
  return policy === 'Merge' || policy === 'Orphan' || (passesKeysOn && reads === 'second store');
}

/** A template that uses no value at all is clear. */
function hasUnclearGap({ mistake, reads, template, takes }: App): boolean {
  const isLongFile = template.startsWith('file') && takes === 'over 100 references';
  return mistake !== 'consumed template' && (reads !== 'data' || isLongFile || template === 'url');
}

export const blindSpots: readonly BlindSpot[] = [
  {
    sentence:
      "Clusters that aren't configured, anything outside Kubernetes, and apps that call the Vault or Kubernetes API themselves",
    hides: isNotGenerated,
  },
  {
    sentence: 'A namespace where no ExternalSecret names a Vault path',
    hides: ({ truth }) => !truth.namesPath,
  },
  {
    sentence: "A Secret that no ExternalSecret makes, until a container's status names it",
    hides: ({ lack, truth }) => lack?.isStuck === false && !truth.targets.includes(lack.secret),
  },
  {
    sentence: 'Keys that come from `find`, another store or another writer, until a pod is stuck on one',
    hides: ({ lack, app }) =>
      lack?.isStuck !== true && (app.reads === 'find' || (lack?.key !== undefined && hasUnnamedKeys(app))),
  },
  {
    sentence:
      'A key that a manifest has dropped or renamed, unless a workload requires it. Also a template line that Helm consumed in a URL or a long file, or for an extracted key in any file or under another name. A running pod may still have the old value.',
    hides: ({ omitted, app, truth }) =>
      omitted !== undefined &&
      (hasUnclearGap(app) ||
        (['dropped key', 'renamed key'].includes(app.mistake) && truth.lacks.length === 0)),
  },
  {
    sentence:
      'Whether an app rereads a file, keeps its own copy, or can use the value, unless its readiness probe tests that',
    hides: ({ stale, app }) => stale?.isUpdated === true && app.files === 'read again',
  },
  {
    sentence: "A CronJob's pods, and failures after the watch",
    hides: ({ stale, app }) => stale !== undefined && app.workload === 'CronJob',
  },
  {
    sentence:
      'Pods that get the value through Helm values, Flux substitution, a ClusterGenerator, the `webhook` provider, a Vault Agent in an unsupported workload, or Reflector or kubernetes-replicator annotations that are only on the Secret',
    hides: isNotGenerated,
  },
  {
    sentence: 'Which of two paths supplies a key despite a `rewrite`. The bot asks you.',
    hides: ({ written, app }) =>
      written === 'SESSION_SECRET' &&
      app.reads === 'several paths' &&
      app.mistake === 'renamed key' &&
      app.template === 'none',
  },
  { sentence: 'A node whose clock is wrong', hides: isNotGenerated },
];

export function canKnow(fact: Fact): boolean {
  return !blindSpots.some(({ hides }) => hides(fact));
}
