/**
 * Lists what may keep an old value, or be unable to use a new one, whatever the pods show. A write, a sync and `status`
 * all take their doubts from this table, so that a later command can't settle what the write left open.
 */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import type { KvWrite } from '../checks/change.ts';
import { findUnverifiedParsing } from '../checks/substitution.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { OtherHolder } from '../delivery/state.ts';
import { findWorkloadsWithoutId } from '../issuers/dependents.ts';
import { findAmbiguousPaths, findUnverifiedAmbiguousPaths } from './ambiguous-paths.ts';
import { findCopiesAfterChange, findLastingCopies } from './copies.ts';
import { findFirstStartHolders, findUnverifiedFirstStart } from './first-start.ts';
import { findReplacedHashes, findUnverifiedHashes, type ReplacedKeys } from './hashes.ts';
import { findUnreadAddedKeys } from './unread-keys.ts';

type Context = Omit<PlanContext, 'settings'>;

type Write = KvWrite & { readonly target: string };

interface WrittenPath {
  readonly target: string;
  readonly path: VaultPath;
  readonly metadata: SecretMetadata;
  /** The keys of the current version, if the caller has read them. */
  readonly existing?: readonly KeyName[];
}

type Found = readonly OtherHolder[] | Promise<readonly OtherHolder[]>;

interface Doubt {
  ofWrite(context: Context, write: Write): Found;
  afterwards(context: Context, written: WrittenPath): Found;
}

const doubts: readonly Doubt[] = [
  {
    ofWrite: (context, { target, path, metadata, keys, existing, databases, issuers = [] }) => {
      const unchanged = existing.filter((key) => !keys.includes(key));
      return findCopiesAfterChange(context, { target, path, metadata, keys, unchanged, databases, issuers });
    },
    afterwards: findLastingCopies,
  },
  {
    ofWrite: (context, { issuers = [] }) => findWorkloadsWithoutId(context, issuers),
    // Such a workload has no old value. It only holds up the revocation, which looks for it again.
    afterwards: () => [],
  },
  { ofWrite: findAmbiguousPaths, afterwards: findUnverifiedAmbiguousPaths },
  {
    ofWrite: (context, write) => findFirstStartHolders(context, replacedBy(write)),
    afterwards: (context, written) => findUnverifiedFirstStart(context, written.target, written),
  },
  {
    ofWrite: (context, write) =>
      write.action === 'rotate' ? findReplacedHashes(context, replacedBy(write)) : [],
    afterwards: (context, written) => findUnverifiedHashes(context, written.target, written),
  },
  {
    // Only the value shows whether Helm changes it, so `set` adds these once it has been entered.
    ofWrite: () => [],
    afterwards: findUnverifiedParsing,
  },
  // A write of another key is complete without it. `wasDeliveredToo` keeps its version unverified.
  { ofWrite: () => [], afterwards: findUnreadAddedKeys },
];

function replacedBy({ target, path, keys, existing, metadata }: Write): ReplacedKeys {
  return { target, path, metadata, keys: keys.filter((key) => existing.includes(key)) };
}

export async function findDoubtsOfWrite(context: Context, write: Write): Promise<readonly OtherHolder[]> {
  return (await Promise.all(doubts.map(async (each) => await each.ofWrite(context, write)))).flat();
}

/** The doubts that the path's earlier writes have left. */
export async function findLastingDoubts(
  context: Context,
  written: WrittenPath,
): Promise<readonly OtherHolder[]> {
  return (await Promise.all(doubts.map(async (each) => await each.afterwards(context, written)))).flat();
}
