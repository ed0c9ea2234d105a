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

/** The bot takes the owner's word, except after a leak. */
function isSaidToReread({ action, files }: App): boolean {
  return files === 'read again' && action !== 'leaked';
}

export const blindSpots: readonly BlindSpot[] = [
  {
    sentence:
      "**Users outside the bot's view:** clusters that aren't configured, anything outside Kubernetes, and apps that call the Vault or Kubernetes API themselves.",
    hides: isNotGenerated,
  },
  {
    sentence:
      '**Namespaces in which no ExternalSecret names a Vault path.** The bot only looks there if an app is down. It also misses a leak at a path that no ExternalSecret names.',
    hides: ({ truth, holder, unrevoked }) =>
      !((holder ?? unrevoked) === undefined ? truth.namesPath : truth.readsPath),
  },
  {
    sentence:
      "**Secrets that don't come from an ExternalSecret.** The bot only notices a problem with one if a container's status names it, or its app is down.",
    hides: ({ lack, truth }) => lack?.isStuck === false && !truth.targets.includes(lack.secret),
  },
  {
    sentence:
      '**Missing keys that should come from `dataFrom.find`, another store, or another tool that writes to the Secret.** The bot only notices once a pod is stuck on one.',
    hides: ({ lack, app, holder, unrevoked }) =>
      holder === undefined &&
      unrevoked === undefined &&
      lack?.isStuck !== true &&
      (app.reads === 'find' || (lack?.key !== undefined && hasUnnamedKeys(app))),
  },
  {
    sentence:
      '**A key that was removed or renamed in the ExternalSecret,** unless a workload requires it by name. A running pod may still have the old value. After a leak, the bot restarts such pods. **Some [values that Helm emptied in a template](#an-empty-value-in-a-template).** The bot can miss a gap in the middle of a URL or a long file. For a key that is read with `dataFrom.extract`, it misses a gap in any file, and an empty value that has a different name from the key. Here too, a running pod may still have the old value.',
    hides: ({ omitted, app, truth, stale }) =>
      omitted !== undefined &&
      (stale === undefined || app.action !== 'leaked') &&
      (hasUnclearGap(app) ||
        (['dropped key', 'renamed key'].includes(app.mistake) && truth.lacks.length === 0)),
  },
  {
    sentence:
      "**What an app does with the value.** The bot can't tell whether the app rereads a file or keeps its own copy. It only knows that the app can use the value if the readiness probe tests that.",
    hides: ({ stale, app }) => stale?.isUpdated === true && isSaidToReread(app),
  },
  {
    sentence:
      "**A CronJob's pods.** The bot only checks them after a leak, or before it revokes a credential. It also misses any failure after [it has stopped watching](#the-settle-time).",
    hides: ({ stale, app }) => stale !== undefined && app.workload === 'CronJob' && app.action !== 'leaked',
  },
  {
    sentence:
      "**A copy of the value in another key,** unless that key's name suggests one. **Pods that get the value indirectly:** through Helm values, Flux substitution, a ClusterGenerator, the `webhook` provider, or a Vault Agent in an unsupported kind of workload. The same goes for copies made by Reflector or kubernetes-replicator if their annotations are only on the Secret, which the bot can't read.",
    hides: ({ stale, holder, app }) => (stale ?? holder)?.isInCopy === true && !suggestsCopy(app),
  },
  {
    sentence:
      '**Which path supplies a key,** if an ExternalSecret reads two paths and renames their keys with `rewrite`. The bot asks you.',
    hides: ({ written, app }) =>
      written === 'SESSION_SECRET' &&
      app.reads === 'several paths' &&
      app.mistake === 'renamed key' &&
      app.template === 'none',
  },
  {
    sentence:
      '**A node whose clock is wrong,** because the bot compares the times at which containers started.',
    hides: isNotGenerated,
  },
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
