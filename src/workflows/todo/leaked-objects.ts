/** Lists the leaked values that only a person can declare replaced, because the bot can't see them change. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Text } from '../../core/cards/card.ts';
import { listKeys } from '../../core/text.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import {
  type LeakedObject,
  type LeakedObjectName,
  LeakedObjects,
  type LeakedPathRecord,
} from '../../keys/leaks/leaked-objects.ts';
import { type FileSource, withProgress } from '../bootstrap/leak-progress.ts';
import { describeLeakedAgeKey, describeLeakedFile } from '../bootstrap/leak-wording.ts';
import type { LocatedFinding } from './item.ts';

type LeakItem = LocatedFinding & { readonly kind: 'leaked' };

export interface ObjectWork {
  readonly items: readonly LeakItem[];
  /** Says why the list may be incomplete. */
  readonly gaps: readonly string[];
  /** The wanted records of KV paths, for `readOrphanedWork`. */
  readonly paths: readonly LeakedPathRecord[];
  /** The wanted records of static roles. */
  readonly roles: readonly LeakedObject[];
}

/** A static role isn't among these. The catalog has its leak, and sees when Vault replaces the password. */
export async function readObjectWork(
  records: RecordStore,
  isWanted: (leak: LeakedObject | LeakedPathRecord) => boolean,
  call: Call,
  files: FileSource = {},
): Promise<ObjectWork> {
  const { leaks, paths, problem } = await attempt(call, () => new LeakedObjects(records).list(call)).recover(
    (error) => ({ leaks: [], paths: [], problem: error.problem }),
  );
  const wanted = leaks.filter((leak) => leak.kind !== 'static-role' && isWanted(leak));
  return {
    items: (await withProgress(files, wanted, call)).map(itemOfObject),
    paths: paths.filter(isWanted),
    roles: leaks.filter((leak) => leak.kind === 'static-role' && isWanted(leak)),
    gaps: problem === undefined ? [] : [`Couldn’t check for leaked certificates and files: ${problem}.`],
  };
}

export function itemOfObject(object: LeakedObject): LeakItem {
  const { target, reportedAt: date } = object;
  return {
    kind: 'leaked',
    object,
    target,
    path: undefined,
    readers: [],
    occurrence: date,
    date,
    next: 'confirm',
  };
}

export function nameLeakedObject({ kind, target, role }: LeakedObjectName): string {
  const names = {
    'static-role': `the database password for ${target}`,
    'dynamic-role': `the dynamic credentials for ${target} (role ${role})`,
    certificate: `the private key of Certificate ${target}`,
    'sops-file': `the SOPS file of Secret ${target}`,
    'encrypted-file': `the values in ${target}`,
    'age-key': `the age key ${target}`,
    manifest: `the manifest of Secret ${target}`,
    'other-store': `the values that ${target} gets from other sources`,
    'lost-values': `the values that ${target} had from the path ${role}`,
    'find-query': `the values that ${target} gets from dataFrom.find`,
    'unsupported-path': `the values that ${target} gets from paths with unsupported names`,
    'unsupported-keys': `the keys with unsupported names that ${target} gets from the path ${role}`,
    'unrecorded-keys': `the values that ${target} gets from the path ${role}`,
    'password-hash': `the password hash ${role} in ${target}`,
  };
  return names[kind];
}

export function describeLeakedObject(object: LeakedObject): Text {
  const { kind, target, role } = object;
  const leaked = `Replace ${nameLeakedObject(object)} after a leak`;
  if (kind === 'static-role')
    return `${leaked}, or drop its user. No ExternalSecret reads ${role} any more, but the password may still work.`;
  if (kind === 'certificate')
    return [
      `${leaked}: check that its rotationPolicy is Always, then run `,
      botCommand('secret rotate', { target }),
      '.',
    ];
  if (kind === 'dynamic-role')
    return [
      `${leaked}: run `,
      botCommand('secret rotate', { target, properties: role === undefined ? [] : [role] }),
      ', and ask a Vault admin to revoke the old lease.',
    ];
  if (kind === 'unrecorded-keys')
    return `${leaked}${object.keys ? ` (${listKeys(object.keys)})` : ''}, then confirm that you have. The path’s metadata has no room to track each key.`;
  if (kind === 'age-key') return describeLeakedAgeKey(object);
  return object.file === undefined ? `${leaked}, then restart its workloads.` : describeLeakedFile(object);
}
