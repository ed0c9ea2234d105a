import { expect, onTestFinished, test, vi } from 'vitest';
import { CommandResult } from '../../../../src/core/result/schema.ts';
import { findUnreadPaths } from '../../../../src/features/unread-paths/find.ts';
import { isFailing } from '../../../../src/interfaces/terminal/exit-code-flag.ts';
import { reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { proposalRecords } from '../../../../src/workflows/proposals/proposal.ts';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import { canary, nightContext } from '../../../support/harness.ts';
import { recordsIn } from '../../../support/records.ts';
import { call } from '../first-values/new-app.ts';
import { flat, old, openDeletedApp, person } from './deleted-app.ts';

const list = 'secret list --unread';

const queries = [
  list,
  `secret list shop --unread`,
  'secret list kv/apps/* --unread',
  'secret list store --unread',
  'secret status store/shop',
  `secret status kv/${old}`,
  `secret history ${old}`,
];

test.each(queries)('%s shows the path only to someone whose grant covers it', async (line) => {
  const { ask, vault } = await openDeletedApp();
  expect((await ask(line, person('owner'))).title).toBe(`No ExternalSecret reads kv/${old}`);
  const askOthers = () =>
    Promise.all(
      ['no-paths', 'other-paths', 'other-namespace'].map(async (id) => flat(await ask(line, person(id)))),
    );
  const hidden = await askOthers();
  vault.store.remove(old, 'somebody');
  expect(hidden).toEqual(await askOthers());
});

test('the list names a workload that uses the old Secret, until another ExternalSecret makes that', async () => {
  const { ask, cluster } = await openDeletedApp();
  cluster.run(workload('store/web'), 'shop');
  expect(flat(await ask(list))).toContain('Deployment store/web still uses the Secret shop');
  cluster.add(externalSecret('store/shop', ['store/shop']));
  expect(flat(await ask(list))).not.toContain('still uses');
});

test('while the last readers can’t be read, only a grant for every namespace shows a path', async () => {
  const { ask, leases } = await openDeletedApp();
  vi.spyOn(leases, 'get').mockRejectedValue(fault('kubernetes-denied'));
  expect(flat(await ask(list))).toContain(old);
  expect((await ask(list, person('other-namespace'))).title).toBe('Can’t tell whether every path is read');
});

test.each([
  [list, false],
  [`secret status ${old}`, true],
])('%s exports the keys, and fails --exit-code: %s', async (line, fails) => {
  const { read, run } = await openDeletedApp();
  const report = reportAnswer(read(line).command, await run(read(line)));
  expect(CommandResult.parse(report.result).keys).toMatchObject([
    { path: old, key: 'SESSION_SECRET', ageDays: 0 },
    { key: 'STRIPE_API_KEY' },
  ]);
  expect(isFailing(report)).toBe(fails);
});

test('a path that was never read is found, also with capitals', async () => {
  const { ask, vault } = await openDeletedApp();
  vault.put('ci/Deploy/x', { token: canary });
  expect(flat(await ask(list))).toMatch(/kv\/ci\/Deploy\/x token ~2 h/);
  expect((await ask('secret status kv/ci/Deploy/x')).state).toBe('info');
});

async function propose({ leases }) {
  const proposer = openGitHarness();
  onTestFinished(() => proposer.operations.close());
  await proposer.ask('secret new media/jellyseerr api-key');
  const [{ record }] = await proposer.proposals.list(call);
  await proposalRecords(recordsIn(leases)).keep({ ...record, path: old }, call);
}

const holdersFor = (field) => async (places) =>
  places[field].includes(old) ? [{ reason: { code: 'agent-reads' } }] : [];

test.each([
  ['a search', ({ cluster }) => cluster.add(externalSecret('home/all', ['find:apps']))],
  [
    'an unknown store',
    ({ cluster }) => (cluster.possibleReadersOf = (path) => (path === old ? [objectName('a/b')] : [])),
  ],
  ['another operator', ({ cluster }) => (cluster.otherHolders = holdersFor('paths'))],
  ['a PushSecret', ({ cluster }) => (cluster.otherHolders = holdersFor('writtenPaths'))],
  ['a login check', ({ view }) => (view.worker = { logins: { checks: [{ path: old }] } })],
  ['an issuer', ({ view }) => (view.worker = { issuers: { entries: [{ path: old }] } })],
  ['a pull request', propose],
  ['a soft delete', ({ vault }) => vault.deleteVersions(old, [2])],
])('%s takes only its own path off the list', async (_what, arrange) => {
  const world = await openDeletedApp();
  world.vault.put('other', { token: canary });
  await arrange(world);
  const { found } = await findUnreadPaths(nightContext(world), { found: ['other'], gaps: [] }, () => true);
  expect(found.map(({ path }) => path)).toEqual(['other']);
});

test.each([
  ['denies the “list”', ({ vault }) => vault.fails.set('list', fault('vault-denied'))],
  ['doesn’t allow reading', ({ vault }) => vault.fails.set('metadata', fault('vault-denied'))],
  ['request to Vault failed', ({ vault }) => vault.fails.set('metadata', fault('vault-sealed'))],
  ['cluster isn’t loaded', ({ cluster }) => cluster.problems.push('down')],
  ['whether a PushSecret', ({ cluster }) => (cluster.unverifiable = [{ reason: { code: 'kind-unlisted' } }])],
  ['first 200 paths', ({ vault }) => Array.from({ length: 200 }, (_, at) => vault.put(`n${at}`, {}, {}, 1))],
])('an incomplete list says “%s”', async (words, arrange) => {
  const world = await openDeletedApp();
  arrange(world);
  const card = await world.ask(list);
  expect([card.state, flat(card)]).toEqual(['warning', expect.stringContaining(words)]);
});
