/** Keeps a to-do item from offering a step that the bot would refuse. */

import { KeyName, type VaultPath } from '../core/names/names.ts';
import { looksLikeEncryptionKey } from '../products/refused-names.ts';
import type { Refusal, RefusalCode } from '../refusals/refusal.ts';
import { findKnownRefusal, type KnownKey } from '../secrets/checks/known-refusals.ts';
import { keysOfEntry } from '../secrets/keys/issuer-entries.ts';
import { isConfirmedRotatable } from '../secrets/metadata/locations.ts';
import type { Subject, WorkFinding } from './item.ts';
import { targetOf } from './target.ts';

/** The other one of `rotate` and `set` may work. */
const ofOneCommand: readonly RefusalCode[] = [
  'stored-elsewhere',
  'issued-elsewhere',
  'value-parsed',
  'value-in-tls-secret',
  'managed-by-issuer',
];

/** No change in Git lifts these, so a reminder to rotate would never end. */
const permanent: readonly RefusalCode[] = ['encryption-key', 'half-of-key-pair', 'key-removed'];

/** `name` is the key that the step would change. */
export function withWorkingStep(subject: Subject, found: WorkFinding, name = found.key): WorkFinding {
  const { next, policy } = found;
  if (next !== 'rotate' && next !== 'set') return found;
  const known = knownKeyOf(subject, name);
  if (known === undefined) return found;
  const { target, key } = known;
  const first: Refusal | undefined =
    policy !== undefined && isGone(subject, key)
      ? { code: 'key-removed', target, keys: [key] }
      : findKnownRefusal(known, next);
  if (first !== undefined) return withRefusal(known, found, first);
  return policy && next === 'rotate' ? withSuspicion(known, found) : found;
}

function knownKeyOf(subject: Subject, name: string | undefined): KnownKey | undefined {
  const { facts, mount = '', readers, issuers = [] } = subject;
  const key = KeyName.safeParse(name).data;
  if (facts === undefined || key === undefined) return undefined;
  const [path, target] = [subject.path as VaultPath, targetOf(subject, key)];
  const existing = facts.keys.map((each) => each.key);
  return { mount, path, target, key, readers, issuers, existing, metadata: facts.metadata };
}

function withRefusal(known: KnownKey, found: WorkFinding, first: Refusal): WorkFinding {
  const { next, policy } = found;
  if (ofOneCommand.includes(first.code)) {
    const other = next === 'set' ? 'rotate' : 'set';
    const obstacle = findKnownRefusal(known, other);
    return { ...found, next: other, ...(obstacle && { obstacle }) };
  }
  return { ...found, obstacle: first, ...(policy && permanent.includes(first.code) && { next: 'inspect' }) };
}

/** Age alone is no reason to suggest replacing what may be an encryption key. */
function withSuspicion({ target, key, metadata, issuers }: KnownKey, found: WorkFinding): WorkFinding {
  const isSuspected =
    looksLikeEncryptionKey(key, []) &&
    !isConfirmedRotatable(metadata, key) &&
    !issuers.flatMap(keysOfEntry).includes(key);
  return isSuspected
    ? { ...found, next: 'inspect', obstacle: { code: 'suspected-encryption-key', target, key } }
    : found;
}

/** The bot can generate the first value of a key that an ExternalSecret asks for. */
function isGone({ facts, readers, path }: Subject, key: KeyName): boolean {
  return (
    facts !== undefined &&
    facts.keys.length > 0 &&
    facts.keys.every((each) => each.key !== key) &&
    !readers.some(({ reads }) => reads.some((read) => read.path === path && read.property === key))
  );
}

/** Whether the only sensible step is to remove the item's rotation policy. */
export function isFutilePolicy({ policy, next }: WorkFinding): boolean {
  return policy !== undefined && next === 'inspect';
}
