/** Decides what the reminder may advise about a path that has lost its readers. */

import type { KeyName } from '../../core/names/names.ts';
import { writtenTime } from '../../core/ports/vault.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { answerForNewKey, answersAt } from '../../keys/answer/read.ts';
import { LeakedObjects } from '../../keys/leaks/leaked-objects.ts';
import { leakedPathsOf } from '../../keys/leaks/leaked-paths.ts';
import { markedEncryptionKeys, readLocations } from '../../keys/metadata/locations.ts';
import { readManager } from '../../keys/metadata/manager.ts';
import { findLeaves } from '../../keys/selection/nested.ts';
import { findUnreplacedLeaks } from '../../keys/state/leaks-in-use.ts';
import { findUnrevokedLeaks } from '../../keys/state/unrevoked-leaks.ts';
import type { ReasonToKeep } from './cards.ts';
import type { UnreadPath, UnreadSource } from './find.ts';
import { maxLastReaders } from './last-readers.ts';
import { resembles } from './same-app.ts';

/** `needed` means that stored data may depend on the key, or that the bot doesn't know it. */
function classifyKey(
  source: UnreadSource,
  unread: UnreadPath,
  key: KeyName,
): 'vendor' | 'replaceable' | 'needed' {
  const { path, metadata, readers } = unread;
  const named = [path, ...readers.map(({ name }) => name)].map((app) => answerForNewKey(app, key));
  const kinds = [...named, ...answersAt(source, { ...unread, target: path }, [key])].map(
    ({ appearance }) => appearance.kind,
  );
  const location = readLocations(metadata, [key]).get(key);
  if (kinds.includes('data') || ['encryption-key', 'unreadable', 'shared'].includes(location ?? ''))
    return 'needed';
  if (location === 'external' || named.some(({ how, reason }) => how === 'enter' && reason.kind === 'issued'))
    return 'vendor';
  const isKnown =
    location !== undefined || kinds.every((kind) => ['own', 'served', 'setting'].includes(kind));
  return isKnown ? 'replaceable' : 'needed';
}

export function vendorKeysOf(source: UnreadSource, unread: UnreadPath): readonly KeyName[] {
  return findLeaves(unread.tree).names.filter((key) => classifyKey(source, unread, key) === 'vendor');
}

/** Returns undefined only if a soft delete may be suggested. Throws if something can't be checked. */
export async function findReasonToKeep(
  source: UnreadSource,
  unread: UnreadPath,
): Promise<ReasonToKeep | undefined> {
  const { path, metadata, tree, readers } = unread;
  const { names, unsupported } = findLeaves(tree);
  const { paths, problem } = await new LeakedObjects(source.records).list(source.call);
  const recorded = leakedPathsOf(source, source.records)
    .among(paths)
    .filter((each) => each.path === path);
  if ([...recorded, ...findUnrevokedLeaks({}, metadata), ...findUnreplacedLeaks({}, metadata)].length > 0)
    return 'leak';
  const needed = names.filter((key) => classifyKey(source, unread, key) === 'needed');
  if ([...needed, ...unsupported, ...markedEncryptionKeys(metadata)].length > 0) return 'keys';
  if (readManager(metadata) !== undefined) return 'managed';
  if (isStillWritten(unread)) return 'written';
  if (isAwaited(source, unread)) return 'awaited';
  if (await isSecretInUse(source, unread)) return 'in-use';
  return problem !== undefined || readers.length >= maxLastReaders ? 'unchecked' : undefined;
}

function isStillWritten({ metadata, unreadSince = 0 }: UnreadPath): boolean {
  return metadata.versions.some((each) => Date.parse(writtenTime(each) ?? '') > unreadSince);
}

function isAwaited({ secretSync }: UnreadSource, unread: UnreadPath): boolean {
  return secretSync
    .externalSecrets()
    .filter(({ ready }) => ready.reason !== 'SecretSynced')
    .some((each) => pathsOf(each).some((path) => resembles(path, [each])(unread)));
}

async function isSecretInUse({ workloads, call }: UnreadSource, { readers }: UnreadPath): Promise<boolean> {
  const secrets = readers.map(({ namespace, targetSecret: name }) => ({ namespace, name, keys: undefined }));
  for (const { namespace, name } of secrets) {
    if (workloads.workloadsUsing(namespace, name).length > 0) return true;
    const containers = (await workloads.pods({ namespace }, call)).flatMap((pod) => pod.containers);
    if (containers.some(({ references }) => references.some(({ secret }) => secret === name))) return true;
  }
  return (await workloads.otherHolders({ secrets }, call)).length > 0;
}
