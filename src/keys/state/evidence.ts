/** Decides what a write or a login shows about the values of one key. */

import { LoginStatus } from '../../core/ports/login-checks.ts';
import type { Evidence, ValueEvidence } from '../metadata/values/evidence.ts';
import type { FirstVersionOf } from '../metadata/values/first-versions.ts';

export interface LoginObservation {
  readonly version: number;
  readonly answer: LoginStatus;
  /** The older version that was tried next to it, and its answer. */
  readonly control?: { readonly version: number; readonly answer: LoginStatus } | undefined;
  /** Whether the test showed that the server has switched to this value. */
  readonly isConfirmed?: boolean;
}

/**
 * Lists the values in the `replaced` versions, because the server may go on accepting them. The first one becomes the
 * last confirmed value, unless an earlier write is still unconfirmed.
 */
export function afterWrite(
  evidence: Evidence,
  firstVersionOf: FirstVersionOf,
  replaced: readonly number[],
): Evidence {
  const isUnconfirmed = evidence.some(({ isLastConfirmed }) => isLastConfirmed);
  return replaced.reduce<Evidence>(
    (all, version, index) =>
      withValue(all, firstVersionOf, version, index === 0 && !isUnconfirmed ? { isLastConfirmed: true } : {}),
    evidence,
  );
}

/** A vendor may have revoked a token before its first test, so its refusal always counts. */
export function afterLogin(
  evidence: Evidence,
  firstVersionOf: FirstVersionOf,
  observation: LoginObservation,
  isVendor: boolean,
): Evidence {
  const { version, answer, control } = observation;
  if (answer === 'accepts-anything')
    return withValue(evidence, firstVersionOf, version, { login: 'untested' });
  if (answer === 'accepted') return afterAcceptance(evidence, firstVersionOf, observation);
  if (answer !== 'refused') return evidence;
  if (control?.answer === 'accepted') {
    const all = withValue(evidence, firstVersionOf, control.version, { login: 'accepted' });
    return withValue(all, firstVersionOf, version, { login: 'refused' });
  }
  const login = findValue(evidence, firstVersionOf, version)?.login;
  const isRecognised = isVendor || login === 'accepted' || login === 'refused';
  return withValue(evidence, firstVersionOf, version, { login: isRecognised ? 'refused' : 'unrecognised' });
}

function afterAcceptance(
  evidence: Evidence,
  firstVersionOf: FirstVersionOf,
  { version, control, isConfirmed }: LoginObservation,
): Evidence {
  const all = control === undefined ? evidence : afterControl(evidence, firstVersionOf, control);
  return withValue(isConfirmed ? confirmed(all, version) : all, firstVersionOf, version, {
    login: 'accepted',
  });
}

/** A refusal counts only beside an accepted login, because a locked account refuses everything. */
function afterControl(
  evidence: Evidence,
  firstVersionOf: FirstVersionOf,
  { version, answer }: NonNullable<LoginObservation['control']>,
): Evidence {
  if (answer === 'accepted') return withValue(evidence, firstVersionOf, version, { login: 'accepted' });
  // The check can't send that value, or the version has none.
  if (answer === 'no-value') return withValue(evidence, firstVersionOf, version, { login: 'unrecognised' });
  const isGone =
    answer === 'refused' && findValue(evidence, firstVersionOf, version)?.login !== 'unrecognised';
  return isGone
    ? evidence.filter((each) => firstVersionOf(each.version) !== firstVersionOf(version))
    : evidence;
}

/** Marks the writes up to and including `version` as confirmed. */
export function confirmed(evidence: Evidence, version: number): Evidence {
  return evidence.map((each) => (each.version < version ? { ...each, isLastConfirmed: false } : each));
}

export function findValue(
  evidence: Evidence,
  firstVersionOf: FirstVersionOf,
  version: number,
): ValueEvidence | undefined {
  return evidence.find((each) => firstVersionOf(each.version) === firstVersionOf(version));
}

function withValue(
  evidence: Evidence,
  firstVersionOf: FirstVersionOf,
  version: number,
  change: Partial<ValueEvidence>,
): Evidence {
  const known = findValue(evidence, firstVersionOf, version);
  const value = {
    login: 'untested',
    ...known,
    ...change,
    version: Math.max(version, known?.version ?? 0),
  } as const;
  return [...evidence.filter((each) => each !== known), value].toSorted((a, b) => a.version - b.version);
}
