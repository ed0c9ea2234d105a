/** `secret undo`: rolls back to an earlier version or database login. */

import { z } from 'zod';
import { ChatelaineError } from '../../src/core/errors.ts';
import type { Wording } from '../../src/core/message.ts';
import { commandExample, say, suggest } from '../../src/core/message.ts';
import { pathArgument, reasonArgument, secretTarget } from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { regenerateArgument } from '../../src/dispatcher/regenerate.ts';
import type { Secret } from '../../src/permissions/visible-secrets.ts';
import { singlePath } from '../../src/permissions/visible-secrets.ts';
import type { SecretMetadata } from '../../src/ports/vault.ts';
import { undeleteCommand } from '../../src/ports/vault.ts';
import { startRotation } from '../../src/rotation/start-rotation.ts';
import { findSecretToChange, pathQuestion } from '../../src/secrets/choose-path.ts';
import { restoreCommand } from '../../src/secrets/command-by-hand.ts';
import { planSet } from '../../src/secrets/plan-set.ts';
import { readPreviousVerifiedVersion, readVerifiedVersion } from '../../src/secrets/version-metadata.ts';
import { byHand } from './set.ts';

/** The bot can't read the old value, so the user restores it. The bot then delivers and verifies it. */
export const undo = defineCommand({
  name: 'secret undo',
  notDone: (target) => `${target} was not rolled back`,
  summary: 'Roll back to the last verified version',
  details:
    'Chatelaine can’t read values, so it shows a rollback command to run with your own Vault login, and then delivers the restored version. All keys at the path are rolled back. With dual login, it switches workloads back to the previous database user, and you don’t need to run anything.',
  examples: ['secret undo media/jellyfin', 'secret undo media/jellyfin --version 6'],
  permission: 'set',
  writes: true,
  needsPerson: () => true,
  args: z.object({
    target: secretTarget(),
    version: z.int().min(1).max(1_000_000).optional().meta({
      title: 'Version',
      description: 'Version to restore (default: the last one that was verified everywhere)',
    }),
    overlap: z.boolean().optional().meta({
      title: 'Overlap',
      description: 'Switch back to the previous database user (dual login only)',
      isAskedLater: true,
    }),
    reason: reasonArgument(),
    regenerate: regenerateArgument(),
    path: pathArgument(),
  }),
  positional: ['target'],
  async handler(context, { target, version, overlap, reason, regenerate, path: chosen }) {
    const { secrets, vault, call } = context;
    // An undo writes no first values, so it needs no approval.
    const planning = { ...context, approved: async () => [], assertApproved: async () => undefined };
    if (chosen === undefined && overlap !== true) assertPathIsClear(secrets.identify(target, 'set'), version);
    const secret = await findSecretToChange(context, {
      target,
      permission: 'set',
      properties: [],
      path: chosen,
    });
    const { paths, target: reader } = secret;
    if (overlap === true || (paths.length === 0 && reader.dualLogin !== undefined)) {
      if (version !== undefined) throw loginHasNoVersionsError(secret.name);
      return startRotation(planning, {
        secret,
        properties: [],
        overlap: true,
        mode: 'needed',
        reason,
        regenerate,
        isUndo: true,
      });
    }
    if (reader.dualLogin !== undefined && (version ?? chosen) === undefined)
      throw ambiguousUndoError(secret.name);
    const path = singlePath(secret, vault.mount);
    const [metadata, properties] = await Promise.all([
      vault.metadata(path, call),
      vault.properties(path, call),
    ]);
    const restores = findVersion(secret.name, `${vault.mount}/${path}`, metadata, version);
    const state = await planSet(planning, {
      target: secret.name,
      properties,
      mode: 'needed',
      reason,
      regenerate,
      path,
      isRestore: true,
    });
    return byHand(context, state, { restores, command: restoreCommand(state, restores) });
  },
});

/** An undo restores a whole path, so only the user can choose among several. */
function assertPathIsClear(secret: Secret, version: number | undefined): void {
  const { paths, namedPath, target, where } = secret;
  const mayMeanLogin = target.dualLogin !== undefined && version === undefined;
  if (paths.length < 2 || namedPath !== undefined || mayMeanLogin) return;
  throw pathQuestion(secret, paths, `it reads several paths (${where}), and an undo restores only one`);
}

function loginHasNoVersionsError(target: string): ChatelaineError {
  return noVersionError(
    target,
    'a database login has no versions',
    say`Without \`--version\`, apps get the user back that they had before: ${suggest(`/secret undo ${target} --overlap`)}.`,
  );
}

function ambiguousUndoError(target: string): ChatelaineError {
  return new ChatelaineError({
    code: 'ambiguous-secret',
    doing: `going back with ${target}`,
    wrong: 'it has values and a database login',
    state: 'Nothing changed.',
    next: say`Say which: ${suggest(`/secret undo ${target} --overlap`)} for the login, or \`--version N\` for the values.`,
  });
}

/** Returns the version to restore. Throws bad-argument, with advice, if Vault can't restore it. */
function findVersion(
  target: string,
  where: string,
  { versions, currentVersion, custom }: SecretMetadata,
  wanted: number | undefined,
): number {
  const earlier = versions.filter((each) => each.version < currentVersion);
  const proven = readVerifiedVersion(custom);
  const known = proven === currentVersion ? readPreviousVerifiedVersion(custom) : proven;
  const version = wanted ?? known;
  const found = earlier.find((each) => each.version === version);
  if (found?.state === 'live') return found.version;
  const history = say`See what there is with ${suggest(`/secret history ${target}`)}.`;
  if (found !== undefined) {
    const undelete = `Somebody who may can bring it back first: \`${undeleteCommand(where, found.version)}\`.`;
    const next = found.state === 'deleted' ? undelete : history;
    throw noVersionError(target, `v${found.version} of ${where} was ${found.state}`, next);
  }
  if (version !== undefined)
    throw noVersionError(target, `Vault has no v${version} of ${where} before the current one`, history);
  const next = say`Name one: ${commandExample(`/secret undo ${target} --version N`)}. ${history}`;
  throw noVersionError(target, 'it isn’t known which earlier version ran everywhere', next);
}

function noVersionError(target: string, wrong: string, next: Wording): ChatelaineError {
  const doing = `going back with ${target}`;
  return new ChatelaineError({ code: 'bad-argument', doing, wrong, state: 'Nothing changed.', next });
}
