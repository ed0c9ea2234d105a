import { expect, onTestFinished, test } from 'vitest';
import { isWorthRetrying } from '../../../../../src/app/watchers/new-entries/results.ts';
import { testEntries } from '../../../../../src/app/watchers/new-entries/test-entries.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { permissionsFrom } from '../../../../../src/engine/permissions/check-permission.ts';
import { createFreezeChecks } from '../../../../../src/workflows/freeze/check.ts';
import { clusterPorts } from '../../../../support/fake-cluster.ts';
import { openWithIssuers } from '../../../../support/fake-issuers.ts';
import { openWithLogins } from '../../../../support/fake-logins.ts';
import { fastClock } from '../../../../support/fast-clock.ts';
import { onlyView } from '../../../../support/fleet-of-one.ts';

/** `end` is the result of every CronJob's own test. */
function tester({ harness, worker }, end: string, items: readonly object[]) {
  onTestFinished(() => harness.operations.close());
  const { vault, cluster, flux: deployer, freezes } = harness;
  const permissions = permissionsFrom([], { secretSync: cluster, deployer });
  worker.selfTest = async () => end;
  const view = onlyView({ ...clusterPorts(cluster), vault, worker, deployer, permissions });
  const clock = { ...fastClock(20), now: () => Date.now() + 86_400_000 };
  const createFreezeCheck = () => createFreezeChecks({ freezes, permissions, clock });
  const options = { fleet: view.fleet, createFreezeCheck, clock, log: silentLog };
  const call = { signal: new AbortController().signal, requestId: 'leader' };
  const entries = items.map((item) => ({ id: '', view, ...item }));
  return async (id: string) =>
    (await testEntries({ options, id, call }, entries)).map(([, result]) => result);
}

test('a check is tried again after an outage, but not after a refusal', async () => {
  const opened = openWithLogins('replaces');
  const { logins } = opened;
  const run = tester(opened, 'succeeded', [{ check: logins.checks[0] }]);
  logins.nextAnswers.push('unreachable', 'refused');
  const results = [...(await run('1')), ...(await run('2'))];
  expect(results.map(isWorthRetrying)).toEqual([true, false]);
  expect(logins.answers).toEqual(['unreachable', 'refused']);
});

test('an earlier answer isn’t reported as a new one', async () => {
  const opened = openWithLogins('replaces');
  const run = tester(opened, 'succeeded', [{ check: opened.logins.checks[0] }]);
  await run('1');
  opened.logins.nextAnswers.push('tls');
  expect(await run('2')).toEqual([{ code: 'login', answer: 'tls' }]);
});

test.each(['stored-invalid', 'succeeded'])(
  'each entry gets its own result if the issuer’s test ends as %s',
  async (end) => {
    const opened = openWithIssuers();
    const { issuers } = opened;
    const [backups, wiki] = issuers.entries;
    const items = [{ entry: { ...backups, issuer: 'postgres' } }, { entry: wiki }];
    expect(await tester(opened, end, items)('1')).toEqual([
      { code: 'worker', reason: 'stored-invalid' },
      { code: 'works' },
    ]);
    expect(issuers.actions).toEqual(['check', 'check']);
  },
);
