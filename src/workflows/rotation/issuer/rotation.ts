/** Rotates a credential at its issuer: a key that the worker issues, or a password that it sets in a database or an app. */

import { randomBytes } from 'node:crypto';
import { timeToVerifyMs } from '../../../changes/delivery/inventory.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { syncReaders } from '../../../changes/delivery/steps/sync.ts';
import { applyPasswords } from '../../../changes/issuers/apply.ts';
import { finishAtIssuers } from '../../../changes/issuers/finish.ts';
import { issueCredential } from '../../../changes/issuers/issue.ts';
import { stepsWithCredentials } from '../../../changes/issuers/plan-steps.ts';
import { annotateIfPossible, writeWithCredentials } from '../../../changes/issuers/prepare.ts';
import { replaceInApp } from '../../../changes/issuers/replace.ts';
import { revokeReplaced } from '../../../changes/issuers/revoke.ts';
import { credentialFacts, openCredentials } from '../../../changes/issuers/state.ts';
import type { RestoreState } from '../../../changes/operations/restore/state.ts';
import { writeRestored } from '../../../changes/operations/restore/write.ts';
import { versionDelivery } from '../../../changes/operations/version/deliveries.ts';
import { generatedKey, writeStep } from '../../../changes/operations/version/plan-steps.ts';
import { afterVersion, versionSteps, writeVersion } from '../../../changes/operations/version/steps.ts';
import { recordVersion } from '../../../changes/write/record.ts';
import { recordAuthor } from '../../../changes/write/record-version.ts';
import { changeOfVersion, touchedByVersion, versionFacts } from '../../../changes/write/state.ts';
import { trackValues } from '../../../changes/write/track-values.ts';
import { fallBackTo, isRecoverable, isRecoverableOrFrozen } from '../../../core/async/interruption.ts';
import type { KeyName } from '../../../core/names/names.ts';
import { narrowContext } from '../../../engine/child.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { credentialRecordsPatch } from '../../../keys/metadata/credentials.ts';
import { recipesPatch } from '../../../keys/metadata/recipes.ts';
import { issuerEntriesAt } from '../../../keys/selection/issuer-entries.ts';
import { type Cleared, generate, type Recipe } from '../../../keys/values/generate.ts';
import { describeCredentials } from '../kinds/batch-reasons.ts';
import { type BatchResult, defineRotation, unverifiedResult, withReasons } from '../kinds/definition.ts';
import { checkRotatePermission, finishVersionInBatch, keysRotatedAt } from '../kinds/kv.ts';
import { planCredentialRotation } from './plan.ts';
import { CredentialRotationState } from './state.ts';

type Context = StepContext<CredentialRotationState>;

export const credentialRotation = defineRotation({
  applies: ({ secret: { paths }, keys }, ports) =>
    paths.length === 1 && issuerEntriesAt(ports, paths[0], keys).length > 0,
  plan: planCredentialRotation,
  locks: ({ path }) => [path],
  rotatedAt: keysRotatedAt,
  kvState: (state) => state,
  sharedInBatch: ({ credentials = [] }) => credentials.map(({ issuer }) => `Issuer ${issuer}`),
  finishInBatch,
  operation: {
    kind: 'rotate-credential',
    state: CredentialRotationState,
    facts: (state) => ({
      ...versionFacts(state),
      ...credentialFacts(state.write.state === 'written' ? state : { ...state, expiries: undefined }),
    }),
    check: checkRotatePermission,
    deliveries: (state) => [versionDelivery(state, 'generated')],
    planSteps: (state, viewer) =>
      stepsWithCredentials(state, viewer, {
        ...writeStep(state, viewer),
        keys: state.properties.map(({ name, recipe }) =>
          recipe ? generatedKey({ name, recipe }) : { name },
        ),
      }),
    // A password that its server refuses is reverted with a second write.
    change: (state) => changeOfVersion('rotate', state, [`write ${state.path}`]),
    touches: touchedByVersion,
    timeToVerifyMs,
    isPending: ({ write }) => write.state === 'waiting',
    ...afterVersion,
    steps: [
      ...versionSteps<CredentialRotationState>(
        { name: 'write', action: 'rotate', run: replace },
        (state, metadata) =>
          recipesPatch(metadata, recipesOf(state), state.isFormatChosen && [...recipesOf(state).keys()]),
      ),
      finishAtIssuers,
    ],
  },
});

function recipesOf({ properties: keys }: CredentialRotationState): Map<KeyName, Cleared<Recipe>> {
  return new Map(keys.flatMap(({ name, recipe }) => (recipe ? [[name, recipe]] : [])));
}

async function replace(context: Context): Promise<void> {
  if (context.state.credentials?.[0]?.method === 'replace') return replaceLogin(context);
  const key = context.state.credentials?.find(({ method }) => method === 'issue');
  if (key === undefined) return replacePassword(context);
  await writeWithCredentials(context, () => issueCredential(context, key));
  const { revokesFirst, write } = context.state;
  if (revokesFirst !== true || write.version === undefined) return;
  // The apps need the new credential in any case, and the last step tries again.
  await revokeReplaced(context, write.version, 'first').catch(fallBackTo(undefined, context.call));
}

function replaceLogin(context: Context): Promise<void> {
  return writeWithCredentials(context, async () => {
    for (const login of openCredentials(context.state, 'replace'))
      await replaceInApp(context, login, async (version) => {
        await context.save({ reverted: { state: 'written', version } });
        await recordRevert(context, login.secretKey);
      });
  });
}

/** Vault gets the password first, so that the database never has one that nobody knows. */
async function replacePassword(context: Context): Promise<void> {
  const values = new Map(
    [...recipesOf(context.state)].map(([name, recipe]) => [name, generate(recipe, randomBytes)]),
  );
  await writeWithCredentials(context, () => writeVersion(context, values));
  try {
    await applyPasswords(context);
  } catch (error) {
    if (isRecoverable(error, context.call))
      await revert(context).catch((cause: unknown) => {
        if (!isRecoverableOrFrozen(cause, context.call)) throw cause;
        context.log.warn({ operation: context.id, reason: cause.problem }, 'old password not restored');
      });
    throw error;
  }
}

/** Restores the previous version if the database certainly still has its password. */
async function revert(context: Context): Promise<void> {
  const { state, version } = context.state.write;
  const [password] = openCredentials(context.state, 'apply');
  if (password?.state !== 'failed' || state !== 'written' || version === undefined) return;
  await writeRestored(asRestore(context));
  await recordRevert(context, password.secretKey);
}

function asRestore(context: Context): StepContext<RestoreState> {
  return narrowContext<CredentialRotationState, RestoreState>(context, {
    read: (whole) => ({
      ...whole,
      before: whole.write.version ?? whole.before,
      restores: whole.before,
      write: whole.reverted ?? { state: 'waiting' },
      writer: 'worker',
      warnings: [],
      effects: { reverted: [], removed: [], paused: [] },
    }),
    write: (whole, { write = whole.reverted }) => ({ reverted: write }),
  });
}

async function recordRevert(context: Context, key: KeyName): Promise<void> {
  const { path, before } = context.state;
  const restore = asRestore(context);
  const { write } = restore.state;
  if (write.state !== 'written') return;
  await annotateIfPossible(context, credentialRecordsPatch(key, [before]));
  await recordVersion(context, 'rotate');
  await recordAuthor(context, {
    path,
    write,
    keys: context.state.properties.map(({ name }) => name),
    action: 'rollback',
    restores: before,
    moreMetadata: (metadata) => trackValues(restore, metadata, false),
  });
  // A periodic refresh may have picked up the password that doesn't work.
  await syncReaders(context);
}

async function finishInBatch(context: Context, isLeak: boolean, planning: PlanContext): Promise<BatchResult> {
  const atIssuer = { code: 'credentials', text: describeCredentials(context.state) } as const;
  if (openCredentials(context.state, 'issue').length === 0)
    return withReasons(await finishVersionInBatch(context, isLeak, planning), atIssuer);
  return withReasons(
    unverifiedResult(context, 'value') ?? { state: 'unverified' },
    atIssuer,
    isLeak ? { code: 'old-versions-readable' } : undefined,
  );
}
