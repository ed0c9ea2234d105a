/** Reads what Vault tells the bot about a KV path and each of its keys. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata, Vault } from '../../core/ports/vault.ts';
import { historyOf, type Value } from '../metadata/history.ts';
import { markedEncryptionKeys } from '../metadata/locations.ts';
import { type PackedMetadata, packMetadata, unpackMetadata } from '../metadata/packed.ts';
import type { RotationPolicy } from '../metadata/rotation-policy.ts';
import { previewHistory } from '../metadata/update.ts';
import { openLeaksPatch, type PastLeak } from '../metadata/values/past-leaks.ts';
import { existingKeys } from '../selection/existing.ts';
import { findLeaves } from '../selection/nested.ts';
import { type FormerKey, readFormerKeys } from '../selection/removed.ts';
import { pathStateOf } from '../state/path.ts';

export interface PathFacts {
  readonly metadata: SecretMetadata;
  readonly policies: readonly RotationPolicy[];
  /** The keys of the current version. Empty if that version was deleted, or if there is a `keysProblem`. */
  readonly keys: readonly Value[];
  /** The other keys of that version, whose names Chatelaine doesn't accept. */
  readonly unsupportedKeys?: readonly string[] | undefined;
  /** Only known if the bot has delivered an earlier version, or a marked encryption key is missing. */
  readonly formerKeys?: readonly FormerKey[] | undefined;
  /** Why the names of the keys couldn't be read. */
  readonly keysProblem?: string | undefined;
}

/** Makes one request, and more for the keys if there is a new version. Throws the errors of `Vault.metadata`. */
export async function readPathFacts(
  vault: Pick<Vault, 'metadata' | 'versionKeys'>,
  path: VaultPath,
  previous: PathFacts | undefined,
  call: Call,
): Promise<PathFacts> {
  const metadata = await vault.metadata(path, call);
  const same =
    previous && previous.keysProblem === undefined && isSameVersion(previous.metadata, metadata)
      ? previous
      : undefined;
  return attempt(call, async () => {
    const keys = same
      ? { names: same.keys.map(({ key }) => key), unsupported: same.unsupportedKeys }
      : findLeaves(await existingKeys(vault, path, call));
    const baseline = baselineOf(metadata, keys.names);
    if (baseline === '') return new CompactFacts(metadata, keys);
    const isKnown = same && baselineOf(same.metadata, keys.names) === baseline;
    const former = isKnown ? same.formerKeys : await readFormerKeys({ vault, call }, { path, metadata });
    return new CompactFacts(metadata, { ...keys, former });
  }).recover((error) => new CompactFacts(metadata, { names: [], problem: error.problem }));
}

/** Identifies what a removal is judged by. Without it, the first scan would list every version of every path. */
function baselineOf(metadata: SecretMetadata, names: readonly KeyName[]): string {
  return [
    pathStateOf(metadata).delivered,
    ...markedEncryptionKeys(metadata).filter((key) => !names.includes(key)),
  ].join();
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
  readonly problem?: string;
}

/** The cache holds ten thousand of these. Lists need the values and policies, so only the metadata is packed. */
class CompactFacts implements PathFacts {
  /** Callers ask one path for its metadata several times in a row. */
  static #unpacked: { readonly of: CompactFacts; readonly metadata: SecretMetadata } | undefined;

  readonly policies: readonly RotationPolicy[];
  readonly keys: readonly Value[];
  readonly unsupportedKeys: readonly string[] | undefined;
  readonly keysProblem: string | undefined;
  readonly formerKeys: PathFacts['formerKeys'];
  readonly #packed: PackedMetadata;
  readonly #partlyVerified: SecretMetadata['partlyVerified'];

  constructor(metadata: SecretMetadata, { names, unsupported, former, problem }: Keys) {
    const history = historyOf(metadata);
    const share = sharing();
    this.policies = history.policies(names).map(share);
    this.keys = names.map((key) => {
      const value = history.value(key);
      return Object.assign(value, { changedAt: share(value.changedAt), policy: share(value.policy) });
    });
    this.unsupportedKeys = unsupported?.length === 0 ? undefined : unsupported;
    this.formerKeys = former?.length === 0 ? undefined : former;
    this.keysProblem = problem;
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
