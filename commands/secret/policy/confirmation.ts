/** Decides which question `--confirm` answers. */

import { findHashKeys } from '../../../src/changes/holders/hashes.ts';
import type { KeyName } from '../../../src/core/names/names.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { answersAt, type KeysOfPath } from '../../../src/keys/answer/read.ts';
import {
  isConfirmedRotatable,
  isFullyConfirmed,
  type Location,
  readLocations,
} from '../../../src/keys/metadata/locations.ts';
import { findFirstStartKeys } from '../../../src/keys/selection/names-in-use.ts';
import { mayProtectData, recogniseKeys } from '../../../src/keys/selection/recognise.ts';

type Context = Pick<CommandContext, 'secretSync' | 'workloads' | 'worker'>;

interface Request extends KeysOfPath {
  readonly keys: readonly KeyName[];
  readonly location?: Location | undefined;
  readonly confirm?: boolean | undefined;
}

export interface Confirmation {
  /** The keys about which the user is asked whether they encrypt stored data. */
  readonly asked: readonly KeyName[];
  readonly isMarked: boolean;
  /** The keys that have no open question left. */
  readonly confirmed: readonly KeyName[];
  /** The keys with a second question, for which only the question about encryption is answered. */
  readonly notEncryptionKeys: readonly KeyName[];
  /** The admin passwords that now count as reset by their app at every start. */
  readonly resets: ReturnType<typeof findFirstStartKeys>;
  /** The keys whose own question is still open, because `--confirm` may have been meant for another one. */
  readonly unanswered: {
    readonly passwords: ReturnType<typeof findFirstStartKeys>;
    readonly hashes: readonly KeyName[];
  };
}

function planEncryptionQuestion(context: Context, { path, metadata, keys, location, confirm }: Request) {
  const stored = readLocations(metadata, keys);
  const marked = keys.filter((key) => stored.get(key) === 'encryption-key');
  // Any other key that may protect data needs no confirmation here, because its rotation asks.
  const suspected = [...recogniseKeys(context, path, keys)].flatMap(([key, each]) =>
    each.hasRefusedName || (confirm === true && mayProtectData(each)) ? key : [],
  );
  const isMarked = marked.length > 0;
  const mayAsk = location !== 'encryption-key' && (location === 'vault-only' || confirm === true || isMarked);
  const open = suspected.filter((key) => !isConfirmedRotatable(metadata, key));
  return { asked: mayAsk ? [...new Set([...marked, ...open])] : [], isMarked, suspected };
}

export function planConfirmation(context: Context, request: Request): Confirmation {
  const { path, metadata, keys, location, confirm } = request;
  const { asked, isMarked, suspected } = planEncryptionQuestion(context, request);
  const answered = confirm === true ? keys : [];
  const passwords = findFirstStartKeys(context, path, answered);
  const hashes = findHashKeys(context, path, answered);
  const isPassword = (key: KeyName): boolean => passwords.some((each) => each.key === key);
  const cautioned = answersAt(context, request, answered).flatMap(({ key, objections }) =>
    objections.some(({ protection }) => ['table', 'file', 'beside-hash'].includes(protection)) ? key : [],
  );
  const hasOwnQuestion = (key: KeyName): boolean =>
    hashes.includes(key) || isPassword(key) || cautioned.includes(key);
  // Any other key counts even once it is confirmed, so that repeating a command doesn't answer the next question.
  const isAboutEncryption =
    isMarked ||
    keys.some((key) =>
      hasOwnQuestion(key)
        ? suspected.includes(key) && !isConfirmedRotatable(metadata, key)
        : suspected.includes(key) || isConfirmedRotatable(metadata, key),
    );
  const isAboutApp = location === 'vault-only' && !isAboutEncryption;
  const isAboutResets = isAboutApp && passwords.length === keys.length;
  const confirmed = [
    ...asked.filter((key) => !hasOwnQuestion(key)),
    ...(isAboutEncryption ? [] : hashes.filter((key) => !isPassword(key))),
    ...(isAboutResets ? keys : []),
    ...(isAboutApp && keys.length === 1 ? cautioned : []),
  ];
  const isUnanswered = (key: KeyName): boolean =>
    location === 'vault-only' && !isFullyConfirmed(metadata, key) && !confirmed.includes(key);
  return {
    asked,
    isMarked,
    confirmed,
    notEncryptionKeys: asked.filter(hasOwnQuestion),
    resets: location === 'vault-only' ? passwords.filter(({ key }) => confirmed.includes(key)) : [],
    unanswered: {
      passwords: passwords.filter(({ key }) => isUnanswered(key)),
      hashes: hashes.filter(isUnanswered),
    },
  };
}
