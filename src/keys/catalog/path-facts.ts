/** Reads what Vault tells the bot about a KV path and each of its keys. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { ChatelaineError } from '../../core/errors.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { KeyPath, SecretMetadata, Vault } from '../../core/ports/vault.ts';
import { historyOf, type Value } from '../metadata/history.ts';
import { type PackedMetadata, packMetadata, unpackMetadata } from '../metadata/packed.ts';
import type { RotationPolicy } from '../metadata/rotation-policy.ts';
import { previewHistory } from '../metadata/update.ts';
import { openLeaksPatch, type PastLeak } from '../metadata/values/past-leaks.ts';
import { existingKeys } from '../selection/existing.ts';
import { findLeaves } from '../selection/nested.ts';
import { comparesAlike, type FormerKey, readFormerKeys, takesWhole } from '../selection/removed.ts';

export interface PathFacts {
  readonly metadata: SecretMetadata;
  readonly policies: readonly RotationPolicy[];
  /** The keys of the current version. Empty if that version was deleted, or if there is a `keysProblem`. */
  readonly keys: readonly Value[];
  /** The other keys of that version, whose names Chatelaine doesn't accept. */
  readonly unsupportedKeys?: readonly string[] | undefined;
  /** Only known if an ExternalSecret takes the whole path. One that names a removed key fails to sync instead. */
  readonly formerKeys?: readonly FormerKey[] | undefined;
  /** Why an older version couldn't be compared, so that `formerKeys` may lack a key. */
  readonly comparisonProblem?: string | undefined;
  /** Why the names of the keys couldn't be read. */
  readonly keysProblem?: string | undefined;
  /** Set if the cause of either problem isn't a denial, which may be deliberate. */
  readonly hasReadFailure?: boolean | undefined;
}

interface UsedPath {
  readonly path: VaultPath;
  readonly readers: readonly SyncedSecret[];
}

/**
 * Makes one request. It lists the keys only if there is a new version, and those of older versions only if the last
 * comparison is out of date. Throws the errors of `Vault.metadata`.
 */
export async function readPathFacts(
  vault: Pick<Vault, 'metadata' | 'versionKeys'>,
  { path, readers }: UsedPath,
  previous: PathFacts | undefined,
  call: Call,
): Promise<PathFacts> {
  const metadata = await vault.metadata(path, call);
  const same =
    previous && previous.keysProblem === undefined && isSameVersion(previous.metadata, metadata)
      ? previous
      : undefined;
  const lister = listingCurrentOnce(vault, metadata);
  return attempt(call, async () => {
    const keys = same
      ? { names: same.keys.map(({ key }) => key), unsupported: same.unsupportedKeys }
      : findLeaves(await existingKeys(lister, path, call));
    // Each user sees other readers, so an earlier caller may still need the comparison.
    if (previous?.formerKeys === undefined && !isTakenWhole({ path, readers }))
      return new CompactFacts(metadata, keys);
    if (same?.formerKeys && same.comparisonProblem === undefined && comparesAlike(same.metadata, metadata))
      return new CompactFacts(metadata, { ...keys, former: same.formerKeys });
    const refusals: ChatelaineError[] = [];
    const former = await readFormerKeys({ vault: lister, call }, { path, metadata }, (error) =>
      refusals.push(error),
    );
    return new CompactFacts(metadata, {
      ...keys,
      former,
      comparisonProblem: refusals[0]?.problem,
      hasReadFailure: refusals.some(isFailure),
    });
  }).recover(
    (error) =>
      new CompactFacts(metadata, { names: [], problem: error.problem, hasReadFailure: isFailure(error) }),
  );
}

function isFailure({ code }: ChatelaineError): boolean {
  return code !== 'vault-denied';
}

/** Whether the facts were read for other ExternalSecrets, which needed no comparison of versions. */
export function lacksComparison({ formerKeys, keysProblem }: PathFacts, used: UsedPath): boolean {
  return formerKeys === undefined && keysProblem === undefined && isTakenWhole(used);
}

/** Why a removed key that matters to these ExternalSecrets may have been missed. */
export function comparisonProblemOf(used: UsedPath & { readonly facts: PathFacts }): string | undefined {
  const problem = used.facts.keysProblem ?? used.facts.comparisonProblem;
  return problem !== undefined && isTakenWhole(used) ? problem : undefined;
}

function isTakenWhole({ path, readers }: UsedPath): boolean {
  return readers.some((each) => takesWhole(each, path));
}

/** The comparison includes the current version, whose keys have usually just been listed. */
function listingCurrentOnce(
  vault: Pick<Vault, 'versionKeys'>,
  { currentVersion }: SecretMetadata,
): Pick<Vault, 'versionKeys'> {
  let current: Promise<readonly KeyPath[]> | undefined;
  return {
    versionKeys: (path, version, call) =>
      version === 'current' || version === currentVersion
        ? (current ??= vault.versionKeys(path, version, call))
        : vault.versionKeys(path, version, call),
  };
}

export function withOpenLeaks(facts: PathFacts, open: readonly PastLeak[]): PathFacts {
  if (open.length === 0) return facts;
  return { ...facts, metadata: previewHistory(facts.metadata, (each) => openLeaksPatch(each, open)) };
}

function isSameVersion(one: SecretMetadata, other: SecretMetadata): boolean {
  const [a, b] = [one.versions.at(-1), other.versions.at(-1)];
  return a?.version === b?.version && a?.createdTime === b?.createdTime && a?.state === b?.state;
}

interface Keys {
  readonly names: readonly KeyName[];
  readonly unsupported?: readonly string[] | undefined;
  readonly former?: PathFacts['formerKeys'];
  readonly comparisonProblem?: string | undefined;
  readonly problem?: string;
  readonly hasReadFailure?: boolean;
}

const noFormerKeys: readonly FormerKey[] = [];

/** The cache holds ten thousand of these. Lists need the values and policies, so only the metadata is packed. */
class CompactFacts implements PathFacts {
  /** Callers ask one path for its metadata several times in a row. */
  static #unpacked: { readonly of: CompactFacts; readonly metadata: SecretMetadata } | undefined;

  readonly policies: readonly RotationPolicy[];
  readonly keys: readonly Value[];
  readonly unsupportedKeys: readonly string[] | undefined;
  readonly keysProblem: string | undefined;
  readonly formerKeys: PathFacts['formerKeys'];
  readonly comparisonProblem: string | undefined;
  readonly hasReadFailure: boolean | undefined;
  readonly #packed: PackedMetadata;
  readonly #partlyVerified: SecretMetadata['partlyVerified'];

  constructor(
    metadata: SecretMetadata,
    { names, unsupported, former, comparisonProblem, problem, hasReadFailure }: Keys,
  ) {
    const history = historyOf(metadata);
    const share = sharing();
    this.policies = history.policies(names).map(share);
    this.keys = names.map((key) => {
      const value = history.value(key);
      return Object.assign(value, { changedAt: share(value.changedAt), policy: share(value.policy) });
    });
    this.unsupportedKeys = unsupported?.length === 0 ? undefined : unsupported;
    this.formerKeys = former?.length === 0 ? noFormerKeys : former;
    this.comparisonProblem = comparisonProblem;
    this.keysProblem = problem;
    this.hasReadFailure = hasReadFailure;
    this.#packed = packMetadata(metadata);
    this.#partlyVerified = metadata.partlyVerified;
  }

  get metadata(): SecretMetadata {
    if (CompactFacts.#unpacked?.of !== this) {
      const partlyVerified = this.#partlyVerified;
      const metadata = unpackMetadata(this.#packed);
      CompactFacts.#unpacked = {
        of: this,
        metadata: partlyVerified ? { ...metadata, partlyVerified } : metadata,
      };
    }
    return CompactFacts.#unpacked.metadata;
  }
}

/** Returns a function that replaces its argument with the first equal one that it was given. */
function sharing(): <T>(item: T) => T {
  const seen = new Map<string, unknown>();
  return <T>(item: T): T => {
    const text = JSON.stringify(item);
    if (!seen.has(text)) seen.set(text, item);
    return seen.get(text) as T;
  };
}
