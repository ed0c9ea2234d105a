/** Tests at once a value that a person says they have revoked. */

import { type Call, withDeadline } from '../../core/async/call.ts';
import { VaultPath } from '../../core/names/names.ts';
import { type LoginCheck, LoginStatus } from '../../core/ports/login-checks.ts';
import { lockoutOf } from '../../core/presets/presets.ts';
import type { Context } from '../../engine/operation.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import type { ValueRecord } from '../../keys/metadata/values/records.ts';
import { loginChecksAt } from '../../keys/selection/login-checks.ts';
import { keyStateOf, setupOf } from '../../keys/state/read.ts';
import { recordLoginTests, type TestedLogin } from '../../keys/state/record.ts';
import { runLoginJob } from './job.ts';
import { recentRefusals } from './lockout.ts';

export interface RevocationTest {
  readonly check: LoginCheck;
  readonly record: ValueRecord;
  /** The version from which the worker reads the value. */
  readonly version: number;
  readonly currentVersion: number;
}

/** Leaves out the values that are on record as revoked, those that no check can judge, and those whose test could lock an account. */
export function planRevocationTests(
  context: Pick<Context, 'worker' | 'clock'>,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: Dated },
  records: readonly ValueRecord[],
): readonly RevocationTest[] {
  return records
    .filter(({ revoked }) => revoked === undefined)
    .flatMap((record) =>
      loginChecksAt(context, path, [record.key]).flatMap((check) => {
        const key = keyStateOf(setupOf(context, path), metadata, check.key);
        const version = key.versionToTest(record.last);
        return version === undefined || recentRefusals(check, key, context.clock.now()) > 0
          ? []
          : { check, record, version, currentVersion: metadata.currentVersion };
      }),
    );
}

/** Returns undefined if the answers don't show whether the value works. */
export async function testRevocation(
  context: Pick<Context, 'worker' | 'vault' | 'clock' | 'call'>,
  test: RevocationTest,
): Promise<'accepted' | 'refused' | undefined> {
  const { check, version, currentVersion } = test;
  const { path, key } = check;
  const { call, clock } = context;
  const within = (milliseconds: number): Call => ({
    ...call,
    signal: withDeadline(call.signal, milliseconds, 'testing a login').signal,
  });
  const control = version === currentVersion ? 'made-up' : version;
  const id = `${call.requestId} revoked`;
  const request = { id, action: 'test', path, key, version: currentVersion, control } as const;
  const { answer, old } = (await runLoginJob({ ...context, within }, request)).results[0] ?? {};
  if (answer === 'accepted' || answer === 'refused')
    await recordLoginTests(context, path, [testedLogin(test, { answer, old }, clock.now())]);
  return judge(answer, control === 'made-up' ? answer : old);
}

/** `own` is the answer to the revoked value, which may be the current one. */
function judge(
  answer: LoginStatus | undefined,
  own: LoginStatus | undefined,
): 'accepted' | 'refused' | undefined {
  if (answer === 'accepts-anything') return undefined;
  // A refusal counts only beside an accepted login, because a locked account refuses everything.
  if (own === 'refused' && answer === 'accepted') return own;
  return own === 'accepted' ? own : undefined;
}

function testedLogin(
  { check, version, currentVersion }: RevocationTest,
  { answer, old }: Pick<TestedLogin, 'answer' | 'old'>,
  now: number,
): TestedLogin {
  const mayBeLocked = lockoutOf(check.type) !== undefined && answer === 'refused' && old !== 'accepted';
  return {
    check,
    version: currentVersion,
    answer: mayBeLocked ? 'locked' : answer,
    old,
    oldVersion: version === currentVersion ? undefined : version,
    // An accepted value is always followed by one that is refused, if only a made-up one.
    refusals: answer === 'refused' && old === 'refused' ? 2 : 1,
    at: new Date(now).toISOString(),
  };
}
