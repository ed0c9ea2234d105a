/** The doctor's findings about the last test of each login check. */

import type { Call } from '../../core/async/call.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { type Finding, findingsFor, listSome } from '../../core/ports/doctor.ts';
import type { LoginCheck, LoginStatus } from '../../core/ports/login-checks.ts';
import type { Vault } from '../../core/ports/vault.ts';
import { adviceForLogin } from '../../core/ports/worker-advice.ts';
import { describeLoginDoubt } from '../../core/reasons/login-checks.ts';
import { count } from '../../core/text.ts';
import { dayMs } from '../../core/time.ts';
import { keyStateOf } from '../../keys/state/read.ts';

const findings = findingsFor('Vault');

/** There may be hundreds of checks, so those with the same answer share one finding. */
export async function checkLastLogins(
  vault: Vault,
  checks: readonly LoginCheck[],
  { call, now }: { readonly call: Call; readonly now: number },
): Promise<readonly Finding[]> {
  const tested = await mapConcurrently(checks, 8, async (check) => {
    const { test } = keyStateOf({ loginChecks: [check] }, await vault.metadata(check.path, call), check.key);
    // The daily test doesn't repeat a refusal.
    const isCurrent = test?.answer === 'refused' || now - Date.parse(test?.at ?? '') < 2 * dayMs;
    return {
      name: `${check.key} in ${vault.mount}/${check.path}`,
      answer: isCurrent ? test?.answer : undefined,
    };
  });
  return [...Map.groupBy(tested, ({ answer }) => answer)].map(([answer, same]) =>
    findingFor(answer, count(same.length, 'login check'), listSome(same.map(({ name }) => name))),
  );
}

const testAgain = 'The daily test, and `secret sync`, run a check again.';

function findingFor(answer: LoginStatus | undefined, checks: string, names: string): Finding {
  if (answer === 'accepted') return findings.ok(`the last test succeeded for ${checks}`, names);
  const question = `whether the server accepts the value, for ${checks}`;
  if (answer === undefined)
    return findings.notRun(
      question,
      `no recent test of ${names}`,
      'The bot tests a new check when it starts, and a new value within two hours, unless the key is frozen.',
    );
  const advice = adviceForLogin(answer);
  if (answer === 'refused')
    return findings.warning(`the server refused the value, for ${checks}`, names, advice ?? '');
  return findings.notRun(
    question,
    `the last test of ${names} couldn’t tell, because ${describeLoginDoubt(answer)}`,
    [advice, testAgain].filter(Boolean).join(' '),
  );
}
