/** Describes the login checks of a delivery. */

import { type Step, type StepState, sentence, type Text } from '../../../core/cards/card.ts';
import { describeLoginDoubt } from '../../../core/reasons/login-checks.ts';
import { describeReason, type Reason } from '../../../core/reasons/reason.ts';
import { listInProse } from '../../../core/text.ts';
import type { HolderState } from '../../verdict/inventory.ts';
import { isSuccess } from '../../verdict/verdict.ts';
import { loginHolder, nameServer, refusedLogins } from './holders.ts';
import type { LoginCheckProgress, WithLoginChecks } from './state.ts';

const stepStates: Readonly<Partial<Record<HolderState, StepState>>> = {
  verified: 'done',
  failing: 'failed',
  stale: 'failed',
};

export function loginSteps({ loginChecks = [] }: WithLoginChecks): readonly Step[] {
  return loginChecks.map((check): Step => {
    const { state, key, app } = check;
    const server = nameServer(check);
    if (state === 'waiting') return { state, text: `log in to ${server} with the new ${key}` };
    if (state === 'working') return { state, text: `logging in to ${server} with the new ${key}` };
    // A finished step also gives the address, which the lines above it leave out.
    const holder = loginHolder({ ...check, app: app && `${app} at ${check.server}` });
    return {
      state: state === 'skipped' ? state : (stepStates[holder.state] ?? 'unverifiable'),
      text: describeReason(holder.reason),
    };
  });
}

export function describeLogins(checks: readonly LoginCheckProgress[] = []): readonly string[] {
  return checks.slice(0, 3).map((each) => sentence(describeReason(loginHolder(each).reason)));
}

/** For a value that Vault already had, so that there is no old one to ask about. */
export function describeRetestedLogins(checks: readonly LoginCheckProgress[] = []): readonly string[] {
  return checks
    .slice(0, 3)
    .flatMap((each) =>
      each.answer === 'accepted' && each.old === undefined
        ? `${each.app ?? `The server at ${each.server}`} accepted ${each.key}.`
        : describeLogins([each]),
    );
}

/** `why` only has what the title doesn't say. */
interface LoginProblem {
  readonly title: string;
  readonly why: string;
}

function withOthers({ title, why }: LoginProblem, others: readonly LoginCheckProgress[]): LoginProblem {
  return { title, why: [why, ...describeLogins(others.slice(0, 2))].filter(Boolean).join(' ') };
}

/** Whether the server kept the old value although the value was generated or entered for it. */
function keepsOwnCopy({ old, isExternal, testsFirst, isEntered }: LoginCheckProgress): boolean {
  return old === 'accepted' && !(isExternal ?? testsFirst ?? isEntered);
}

/** Follows a sentence that says that the server refused the new value. */
export function explainRefusal(check: LoginCheckProgress): string {
  if (keepsOwnCopy(check)) return 'The server still accepts the old one, so it probably keeps its own copy.';
  if (check.old === 'accepted') return 'The server still accepts the old one.';
  return check.old === 'refused' ? 'The server refuses the old one too.' : '';
}

export function describeRefusedLogins(state: WithLoginChecks): LoginProblem | undefined {
  const [first, ...others] = refusedLogins(state);
  if (first === undefined) return undefined;
  const title = `${nameServer(first)} refused the new ${first.key}`;
  return withOthers({ title, why: explainRefusal(first) }, others);
}

/** For the checks that prevent success without blaming the new value. */
export function describeOpenLogins({ loginChecks = [] }: WithLoginChecks): LoginProblem | undefined {
  const open = loginChecks.filter((each) => !isSuccess([loginHolder(each)]));
  const first = open.find((each) => loginHolder(each).state === 'stale') ?? open[0];
  if (first === undefined) return undefined;
  const { title, why } = describeOpenLogin(first);
  const { same = [], other = [] } = Object.groupBy(
    open.filter((each) => each !== first),
    (each) =>
      each.answer === first.answer && each.old === first.old && each.answer !== 'refused' ? 'same' : 'other',
  );
  const names = listInProse(same.map((each) => `${each.key} at ${nameServer(each)}`));
  return withOthers({ title, why: same.length === 0 ? why : `${why} That also applies to ${names}.` }, other);
}

function describeOpenLogin(check: LoginCheckProgress): LoginProblem {
  const { state, reason } = loginHolder(check);
  const [server, { key }] = [nameServer(check), check];
  if (state === 'stale')
    return { title: `${server} still accepts the old ${key}`, why: 'The server accepts the new one too.' };
  if (reason.code === 'login-unknown')
    return {
      title: `The login check can’t tell whether ${server} accepts the new ${key}`,
      why: sentence(describeLoginDoubt(reason.doubt)),
    };
  return {
    title: `The login check can’t tell whether the change of ${key} worked`,
    why: sentence(describeReason(reason)),
  };
}

/** Says how to get a check for a password which its app may have ignored. */
export function missingCheckLines(reasons: readonly (Reason | undefined)[]): readonly Text[] {
  const reason = reasons.find((each) => each?.code === 'first-start-password');
  return reason === undefined
    ? []
    : [[`To have ${reason.key} tested with a login, run `, { code: 'chatelaine init' }, '.']];
}

export function unrecordedLoginLines({ loginChecks = [] }: WithLoginChecks): readonly string[] {
  const paths = new Set(loginChecks.flatMap(({ path, isMetadataFull }) => (isMetadataFull ? path : [])));
  return [...paths].map(
    (path) =>
      `The results of the login checks don’t fit in the custom metadata of ${path}, so they weren’t saved, and can’t close a leak or a to-do item. Remove custom metadata that you no longer need, or split the secret into several paths.`,
  );
}
