/** Plans the rotation of a credential that an issuer manages. */

import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { withPlannedVersions } from '../../../changes/issuers/replaced.ts';
import { plannedCredential } from '../../../changes/issuers/state.ts';
import { planVersion } from '../../../changes/operations/version/plan.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { utcDate } from '../../../core/expiry-date.ts';
import type { IssuerEntry } from '../../../core/ports/issuers.ts';
import { singlePath } from '../../../engine/permissions/visible-secrets.ts';
import { secretKeysAmong } from '../../../keys/metadata/locations.ts';
import { assertNoRefusal, RefusalError } from '../../../keys/refusals/refusal-error.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import { issuerEntriesAt, keysOfEntry } from '../../../keys/selection/issuer-entries.ts';
import { chooseKey } from '../../../keys/selection/nested.ts';
import { chooseKeys } from '../../../keys/selection/select.ts';
import { keyStateOf, setupOf } from '../../../keys/state/read.ts';
import type { RotationRequest } from '../kinds/definition.ts';
import { checkRotatePermission } from '../kinds/kv.ts';
import { choosesFormat, keysToGenerate } from '../kinds/kv-recipes.ts';
import type { CredentialRotationState } from './state.ts';

/** Throws if the rotation is refused. Changes nothing. */
export async function planCredentialRotation(
  context: PlanContext,
  request: RotationRequest,
): Promise<CredentialRotationState> {
  const { secret, recipeOptions = {}, isLeak, rollback } = request;
  const entry = await chooseEntry(context, request);
  const { path, method } = entry;
  assertOptionsApply(entry, request);
  const plan = await planVersion(context, {
    ...request,
    path,
    keys: keysOfEntry(entry),
    action: 'rotate',
    issuers: [entry],
  });
  if (method === 'replace' && plan.state.destroysPrevious) throw keepsOneVersionError(secret.name, entry);
  const { metadata, tree } = plan;
  const keys = plan.keys.map((name) => chooseKey(tree, name));
  const generated = method === 'apply' ? keysToGenerate(context, request, plan) : undefined;
  const { before } = plan.state;
  const { unrevoked, fallback, hasLeakedIn } = keyStateOf(setupOf(context, path), metadata, entry.secretKey);
  const oldest = Math.min(before, ...unrevoked);
  const credential = plannedCredential(entry, isLeak || hasLeakedIn(oldest));
  const state: CredentialRotationState = {
    ...plan.state,
    properties: generated ?? keys,
    rollback,
    ...(choosesFormat(recipeOptions) && { isFormatChosen: true }),
    credentials: [
      method === 'replace'
        ? { ...credential, fallback }
        : withPlannedVersions(context, { path, metadata }, credential),
    ],
    // Only a person can confirm `secret leaked`.
    isConfirmed: isLeak,
    ...(request.revokeFirst && { revokesFirst: true, ignoresRolloutOrder: true }),
    expiries: expiriesOf(entry, context.clock.now()),
  };
  checkRotatePermission({ ...context, state });
  return state;
}

function keepsOneVersionError(target: string, { issuer }: IssuerEntry): ChatelaineError {
  return errorBeforeChange({
    code: 'not-rotatable',
    activity: `rotating ${target}`,
    problem: `Vault keeps only one version of this path, so the working password could be lost before ${issuer} has the new one`,
    next: 'Raise `max_versions` for the path, then try again.',
  });
}

function expiriesOf(
  { secretKey, lifetimeMs }: IssuerEntry,
  now: number,
): CredentialRotationState['expiries'] {
  return lifetimeMs === undefined ? undefined : [{ key: secretKey, date: utcDate(now + lifetimeMs) }];
}

/** A request needn't name a key if the path has no other secret. */
async function chooseEntry(context: PlanContext, { secret, keys }: RotationRequest): Promise<IssuerEntry> {
  const { vault, call, actor } = context;
  const target = secret.name;
  const path = singlePath(secret, vault.mount);
  const [entry] = issuerEntriesAt(context, path, keys);
  if (entry === undefined) throw new Error(`no issuer manages ${path}`);
  const { issuer, secretKey } = entry;
  const own = keysOfEntry(entry);
  const existing = await existingKeyNames(vault, path, call);
  const missing = own.find((key) => !existing.includes(key));
  assertNoRefusal(
    [missing && { code: 'no-first-credential', target, key: missing, issuer }],
    `rotating ${target}`,
  );
  const wanted = keys.length > 0 ? keys : secretKeysAmong(await vault.metadata(path, call), existing);
  if (wanted.every((key) => own.includes(key))) return entry;
  // This throws if the request names no key, or an unknown one.
  const { mount } = vault;
  chooseKeys({ secret, keys, existing, where: `${mount}/${path}`, mount, action: 'rotate', actor });
  throw new RefusalError({ code: 'managed-by-issuer', target, key: secretKey, issuer }, `rotating ${target}`);
}

function assertOptionsApply(
  { method, issuer }: IssuerEntry,
  { secret, recipeOptions = {}, location }: RotationRequest,
): void {
  const flags = [
    ...(method !== 'apply' ? Object.keys(recipeOptions) : []),
    ...(location === undefined ? [] : ['location']),
  ];
  if (flags.length === 0) return;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `rotating ${secret.name}`,
    problem: `this credential is rotated at its issuer, ${issuer}, so you can’t specify ${flags.map((flag) => `\`--${flag}\``).join(', ')}`,
    next: 'Run the command again without it.',
  });
}
