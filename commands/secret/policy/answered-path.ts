/** Finds the path for which `secret policy` records or removes an answer. */

import { say, suggest } from '../../../src/core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange, isKnownError } from '../../../src/core/errors.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import { type Secret, singlePath } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { findSecretToChange } from '../../../src/keys/selection/choose-path.ts';
import { existingKeys } from '../../../src/keys/selection/existing.ts';
import { findVaultKeys } from '../../../src/keys/selection/key-names.ts';
import { hasKey } from '../../../src/keys/selection/nested.ts';
import { keysNamedByReaders, keysUsedByTemplates } from '../../../src/keys/selection/select.ts';

export interface AnswerTarget {
  readonly target: string;
  /** They only select the path. */
  readonly keys: readonly KeyName[];
  readonly path?: VaultPath | undefined;
}

type AnswerFlag = 'rereads' | 'own-value' | 'forget-answers';

/**
 * Throws no-such-property for a word that isn't one of the secret's keys. The flags take no value, so `--rereads no`
 * would otherwise record the opposite of what was meant.
 */
export async function findAnsweredPath(
  context: CommandContext,
  request: AnswerTarget,
  flag: AnswerFlag,
): Promise<{ readonly secret: Secret; readonly path: VaultPath }> {
  const { target, keys } = request;
  const secret = await findSecretToChange(context, { ...request, permission: 'policy' }).catch(
    (error: unknown) => {
      throw isKnownError(error, 'no-such-property') ? notAKey(target, flag) : error;
    },
  );
  const path = singlePath(secret, context.vault.mount);
  if (!(await areKeys(context, secret, path, keys))) throw notAKey(secret.name, flag);
  return { secret, path };
}

/** A key also counts under its name in the Kubernetes Secret, and if it is still waiting for its first value. */
async function areKeys(
  { vault, call }: CommandContext,
  { target, readers }: Secret,
  path: VaultPath,
  words: readonly KeyName[],
): Promise<boolean> {
  const named = [...keysNamedByReaders(readers, path, []), ...keysUsedByTemplates(readers, path)];
  const others = words.filter(
    (word) =>
      !named.includes(word) &&
      findVaultKeys(target, word).length === 0 &&
      !target.templateKeys?.includes(word),
  );
  if (others.length === 0) return true;
  const tree = await existingKeys(vault, path, call);
  return others.every((word) => hasKey(tree, word));
}

/** The word isn't repeated, because it may be a value. */
function notAKey(target: string, flag: AnswerFlag): ChatelaineError {
  return errorBeforeChange({
    code: 'no-such-property',
    activity: `changing the policy of ${target}`,
    problem: `one of the arguments is not a key of this secret, and \`--${flag}\` takes no value`,
    next: say`${flag === 'forget-answers' ? '' : `Use \`--${flag}\` for yes, or \`--no-${flag}\` for no. `}To list the keys, run ${suggest('secret status', { target })}.`,
    argument: 'properties',
  });
}
