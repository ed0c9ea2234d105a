/** Describes the login checks of a delivery for JSON output and for plans. */

import type { PlanStep } from '../../../core/plan.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { loginHolder } from './holders.ts';
import type { LoginCheckProgress, WithLoginChecks } from './state.ts';

export function loginCheckFacts({ loginChecks }: WithLoginChecks): Pick<ResultFacts, 'loginChecks'> {
  if (loginChecks === undefined) return {};
  return {
    loginChecks: loginChecks.map((check) => {
      const { path, key, server, version, answer, old, testedAt } = check;
      const at = testedAt === undefined ? undefined : new Date(testedAt).toISOString();
      return { path, key, server, version, state: loginHolder(check).state, answer, old, testedAt: at };
    }),
  };
}

export function loginPlanSteps(checks: readonly LoginCheckProgress[]): readonly PlanStep[] {
  return checks.map(({ server, app, key, control, testsFirst, holdsClients }) => ({
    action: 'test-login',
    name: server,
    keys: [{ name: key }],
    message: [
      `${app === undefined ? 'the new value must be accepted' : `${app} must accept the new value`}${testsFirst ? ' before it is synced' : ''}`,
      ...(holdsClients ? ['the restarts wait for that'] : []),
      ...(typeof control === 'number' ? ['the old one is tested too'] : []),
    ].join(', and '),
  }));
}
