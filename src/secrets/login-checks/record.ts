/** Saves the result of a login test with its secret. */

import type { Call } from '../../core/async/call.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { LoginCheck } from '../../ports/login-checks.ts';
import type { MetadataChange, MetadataPatch, Vault } from '../../ports/vault.ts';
import { type LoginTest, loginTestPatch } from '../metadata/login-tests.ts';
import { updateHistory } from '../metadata/update.ts';
import {
  isInVersion,
  readValueRecords,
  type ValueRecord,
  type Versioned,
} from '../metadata/values/records.ts';
import { awaitsRevocation } from '../metadata/values/revocation.ts';
import { revokedPatch } from '../metadata/values/revoked.ts';

/** The author of a revocation that a login check has seen. */
export const loginCheckAuthor = 'login-check';

export interface TestedLogin extends LoginTest {
  readonly check: LoginCheck;
  /** The version to which `old` is the answer. */
  readonly oldVersion?: number | undefined;
}

/** All tests are of one path. Safe to repeat. Throws Vault's errors and limit-reached. */
export function recordLoginTests(
  context: { readonly vault: Pick<Vault, 'annotate'>; readonly call: Call },
  path: VaultPath,
  tests: readonly TestedLogin[],
): Promise<void> {
  const changes = tests.flatMap((test): readonly MetadataChange[] => [
    (metadata) => loginTestPatch(metadata, test.check, test),
    (metadata) => seenRevocationPatch(metadata, test),
  ]);
  return updateHistory(context, path, ...changes);
}

/** A refusal counts only beside an accepted login, because a locked account refuses everything. */
function seenRevocationPatch(
  metadata: Versioned,
  { check, answer, old, oldVersion, at }: TestedLogin,
): MetadataPatch {
  if (answer !== 'accepted' || old !== 'refused' || oldVersion === undefined) return {};
  const revoked = valuesAwaitingRefusal(metadata, check).filter((each) => isInVersion(each, oldVersion));
  return revoked.length === 0
    ? {}
    : revokedPatch(metadata, revoked, { revoked: at.slice(0, 10), by: loginCheckAuthor });
}

/** The replaced values that are on the to-do list until the check sees them refused. Their versions must be kept. */
export function valuesAwaitingRefusal(metadata: Versioned, { key }: LoginCheck): readonly ValueRecord[] {
  return readValueRecords(metadata).filter(
    (each) => each.key === key && each.replacedIn !== undefined && awaitsRevocation(metadata, each),
  );
}
