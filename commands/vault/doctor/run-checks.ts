/** Runs the doctor checks, each with its own timeout. */

import { type Call, within } from '../../../src/core/async/call.ts';
import { untilAborted } from '../../../src/core/async/promises.ts';
import { describeUnknown, isKnownError } from '../../../src/core/errors.ts';
import {
  areas,
  causedBy,
  type DoctorCheck,
  type Finding,
  findingsFor,
} from '../../../src/core/ports/doctor.ts';

/** The timeout of each check. The slowest case is a server that accepts connections but never responds. */
const defaultTimeoutMs = 30_000;

/**
 * Runs all checks in parallel, and sorts their findings by area. A check that fails or times out becomes a finding
 * itself. Throws only the call's abort reason.
 */
export async function runChecks(
  checks: readonly DoctorCheck[],
  call: Call,
  timeoutMs = defaultTimeoutMs,
): Promise<readonly Finding[]> {
  const found = await Promise.all(checks.map((check) => runCheck(check, call, timeoutMs)));
  call.signal.throwIfAborted();
  return found.flat().toSorted((a, b) => areas.indexOf(a.area) - areas.indexOf(b.area));
}

async function runCheck(check: DoctorCheck, call: Call, timeoutMs: number): Promise<readonly Finding[]> {
  const { area } = check;
  try {
    return await within(call, timeoutMs, `inspecting ${area}`, (limited) =>
      untilAborted(check.inspect(limited), limited.signal),
    );
  } catch (error) {
    const why = isKnownError(error) ? error.message : describeUnknown(error);
    return [causedBy([error], findingsFor(area).notRun('the check couldn’t be completed', why))];
  }
}
