/** Where the bot can't know, so that the judge accepts silence. The manual has the same sentences. */

import { suggestsCopy } from '../generate/copies.ts';
import type { App } from '../generate/variants.ts';
import type { Holder } from './holders.ts';
import type { Lack, StaleContainer, Truth } from './truth.ts';

/** Something that the judge would expect the bot to know. */
export interface Fact {
  readonly app: App;
  readonly truth: Truth;
  readonly lack?: Lack;
  readonly stale?: StaleContainer;
  /** Something that has a leaked value. */
  readonly holder?: Holder;
  /** How many of a vendor's leaked values still work. */
  readonly unrevoked?: number;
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

/** Nobody is asked about a write in Vault, and a leak trusts no answer. */
function isAssumedToReread({ action, files }: App): boolean {
  return action === 'write in Vault' || (files === 'read again' && action !== 'leaked');
}

export const blindSpots: readonly BlindSpot[] = [
  {
    sentence:
      "Clusters that aren't configured, anything outside Kubernetes, and apps that call the Vault or Kubernetes API themselves",
    hides: isNotGenerated,
  },
  {
    sentence:
      'A namespace where no ExternalSecret names a Vault path, unless an app there is down. Also a leak in a path that none names',
    hides: ({ truth, holder, unrevoked }) =>
      !((holder ?? unrevoked) === undefined ? truth.namesPath : truth.readsPath),
  },
  {
    sentence: "A Secret that no ExternalSecret makes, until a container's status names it or its app is down",
    hides: ({ lack, truth }) => lack?.isStuck === false && !truth.targets.includes(lack.secret),
  },
  {
    sentence: 'Keys that come from `find`, another store or another writer, until a pod is stuck on one',
    hides: ({ lack, app, holder, unrevoked }) =>
      holder === undefined &&
      unrevoked === undefined &&
      lack?.isStuck !== true &&
      (app.reads === 'find' || (lack?.key !== undefined && hasUnnamedKeys(app))),
  },
  {
    sentence:
      'A key that a manifest has dropped or renamed, unless a workload requires it. Also a template line that Helm consumed in a URL or a long file, or for an extracted key in any file or under another name. A running pod may still have the old value. After a leak, the bot restarts such pods.',
    hides: ({ omitted, app, truth, stale }) =>
      omitted !== undefined &&
      (stale === undefined || app.action !== 'leaked') &&
      (hasUnclearGap(app) ||
        (['dropped key', 'renamed key'].includes(app.mistake) && truth.lacks.length === 0)),
  },
  {
    sentence:
      'Whether an app rereads a file, keeps its own copy, or can use the value, unless its readiness probe tests that',
    hides: ({ stale, app }) => stale?.isUpdated === true && isAssumedToReread(app),
  },
  {
    sentence: "A CronJob's pods, except after a leak or before a revocation, and failures after the watch",
    hides: ({ stale, app }) => stale !== undefined && app.workload === 'CronJob' && app.action !== 'leaked',
  },
  {
    sentence:
      "A copy in a key whose name doesn't suggest one, and pods that get the value through Helm values, Flux substitution, a ClusterGenerator, the `webhook` provider, a Vault Agent in an unsupported workload, or Reflector or kubernetes-replicator annotations that are only on the Secret",
    hides: ({ stale, holder, app }) => (stale ?? holder)?.isInCopy === true && !suggestsCopy(app),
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

/** The page about leaks has these in bold. */
export const leakLimits: readonly BlindSpot[] = [
  { sentence: 'You enter the leaked value again', hides: isNotGenerated },
  { sentence: 'Terraform writes it back', hides: isNotGenerated },
  { sentence: 'A workload stays on an orphaned Secret', hides: ({ holder }) => holder?.isOrphaned === true },
  {
    sentence: "You replaced a vendor's token directly in Vault",
    hides: ({ unrevoked, app }) => unrevoked === 1 && app.earlier === 'write in Vault',
  },
];

export function canKnow(fact: Fact): boolean {
  return ![...blindSpots, ...leakLimits].some(({ hides }) => hides(fact));
}
