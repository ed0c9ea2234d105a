/** Selects the keys of a KV path that a batch or a schedule may replace without asking. */

import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import type { DatabaseContext } from '../../../changes/delivery/plan/database-trust.ts';
import { findDatabaseUsage } from '../../../changes/delivery/plan/database-usage.ts';
import { noteAmbiguousPaths } from '../../../changes/holders/ambiguous-paths.ts';
import type { KeyName } from '../../../core/names/names.ts';
import { findObstruction, type KeyAnswer } from '../../../keys/answer/answer.ts';
import { locksOut } from '../../../keys/answer/password-usage.ts';
import type { ProtectionName } from '../../../keys/answer/protections.ts';
import { type AnswerPorts, answersAt, type KeysOfPath } from '../../../keys/answer/read.ts';
import type { Refusal } from '../../../keys/refusals/refusal.ts';
import { managedKeysAt } from '../../../keys/selection/issuer-entries.ts';

export interface Replaceable {
  /** Leaves out the keys that an issuer manages. */
  readonly answers: readonly KeyAnswer[];
  /** The keys that can be replaced with a generated or issued value, without any manual step. */
  readonly replaceable: readonly KeyName[];
  /** The keys whose database would keep the old value, even if a user declared that they are stored only in Vault. */
  readonly lockedOut: readonly KeyName[];
  /** The keys that are left out for another reason than their database or location, each with that reason. */
  readonly protections: ReadonlyMap<KeyName, Refusal>;
  /** The keys that are left out, although a command that names them would replace them. */
  readonly onlyByName: readonly KeyName[];
  /** The keys that are left out because the table says that they protect data. */
  readonly dataKeys: readonly KeyName[];
}

const aboutLocation: readonly ProtectionName[] = [
  'database',
  'elsewhere',
  'no-location',
  'vendor',
  'key-pair',
];

export async function findReplaceable(
  context: DatabaseContext & AnswerPorts & Pick<PlanContext, 'addNote'>,
  secret: KeysOfPath,
  all: readonly KeyName[],
): Promise<Replaceable> {
  const { path } = secret;
  // The plan of an issuer's rotation says whether it can run.
  const managed = managedKeysAt(context, path).filter((name) => all.includes(name));
  const keys = all.filter((name) => !managed.includes(name));
  const change = { readers: context.secretSync.readersOf(path), path, keys };
  const databases = await findDatabaseUsage(context, change, context.call);
  const lockedOut = keys.filter((name) => locksOut(name, databases));
  // Unattended work only replaces values, so a key that is still missing is judged as one that exists.
  const answers = answersAt(context, { ...secret, databases, isNew: false }, keys);
  const obstructions = new Map(
    answers.map((answer) => [answer.key, findObstruction([answer], 'unattended')]),
  );
  const replaceable = keys.filter(
    (name) => obstructions.get(name) === undefined && !lockedOut.includes(name),
  );
  noteAmbiguousPaths(context, { path, keys: keys.filter((name) => !replaceable.includes(name)) });
  const protections = [...obstructions].flatMap(([name, found]) =>
    found === undefined || aboutLocation.includes(found.protection) ? [] : [[name, found.refusal] as const],
  );
  return {
    answers,
    replaceable: [...managed, ...replaceable],
    lockedOut,
    protections: new Map(protections),
    onlyByName: answers
      .filter(
        (each) =>
          obstructions.get(each.key) !== undefined && findObstruction([each], 'command') === undefined,
      )
      .map(({ key }) => key),
    dataKeys: keys.filter((name) => obstructions.get(name)?.protection === 'data'),
  };
}
