import { expect, test } from 'vitest';
import { commands } from '../../../../../commands/index.ts';
import type { Actor } from '../../../../../src/core/names/names.ts';
import type { DispatchRequest } from '../../../../../src/interfaces/dispatcher/dispatcher-interface.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import {
  admin,
  canary,
  grant,
  type Harness,
  mediaPerson,
  openHarness,
  shownText,
} from '../../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../../support/read-card.ts';
import { confirmationOf, runLine } from './run-line.ts';

function inSlack(harness: Harness, line: string): DispatchRequest {
  const parsed = harness.read(line);
  if (parsed.kind !== 'ready') throw new Error(`${line} is incomplete`);
  return {
    ...parsed,
    actor: admin,
    replyTo: { surface: 'slack' },
    deliveryId: line,
    signal: new AbortController().signal,
  };
}

function addStuckReaders({ cluster }: Harness, amount: number): void {
  for (let index = 0; index < amount; index += 1)
    cluster.add(
      externalSecret(`media/once${index}`, ['media/jellyfin'], { unsyncable: { code: 'created-once' } }),
    );
}

test('a dry run shows the keys, their format, each Secret and workload, and what is left out', async () => {
  const harness = openHarness();
  addStuckReaders(harness, 1);
  harness.cluster.add(externalSecret('media/unused', ['media/jellyfin']));
  const text = shownText(await harness.ask('secret rotate jellyfin --kind hex --length 64 --dry-run'));
  expect(text).toMatch(/Write +kv\/media\/jellyfin \(as v8\): api-key \(hex, 64 characters\)/);
  expect(text).toMatch(/Sync +ExternalSecret home\/homarr \(Secret homarr\)/);
  expect(text).toMatch(/Restart +Deployment media\/jellyfin/);
  expect(text).toMatch(/No action needed +Deployment home\/homarr/);
  expect(text).toMatch(/Won’t be updated:\n +• ExternalSecret media\/once0.*CreatedOnce/);
  expect(text).toMatch(/Can’t be verified:\n.*Secret media\/unused/s);
});

test('a plan shows what a batch would do if a freeze ended before its turn', async () => {
  const harness = openHarness();
  await harness.ask('secret freeze media/jellyfin --reason audit');
  const text = shownText(await harness.ask('secret leaked media --dry-run'));
  expect(text).toContain('kv/media/jellyfin (as v8, only if the freeze ends first)');
});

test('a freeze of everything doesn’t hide the plan of a batch, which still records a leak', async () => {
  const harness = openHarness();
  await harness.ask('secret freeze --reason audit');
  const text = shownText(await harness.ask('secret leaked media --confirm --dry-run'));
  expect(text).toContain('only if the freeze ends first');
});

test('a plan only counts the objects that the requester may not see', async () => {
  const report = await runLine(openHarness(), 'secret rotate jellyfin --dry-run', mediaPerson);
  expect(report.result.plan?.hiddenSteps).toBe(2);
  expect(JSON.stringify(report)).not.toContain('home');
});

test.each<[string, string, (harness: Harness) => void]>([
  [
    'another secret',
    'kv/media/wiki',
    ({ vault, cluster }) => {
      vault.put('media/wiki', { token: canary }, { 'chatelaine-locations': 'token=vault-only' });
      cluster.add(externalSecret('media/wiki', ['media/wiki']));
    },
  ],
  ['another workload', 'media/worker', ({ cluster }) => cluster.run(workload('media/worker'), 'jellyfin')],
  ['a newer version', 'as v9', ({ vault }) => vault.overwrite('media/jellyfin', { 'api-key': canary })],
])('a confirmation doesn’t cover %s', async (_what, shown, change) => {
  const harness = openHarness();
  const preview = await harness.ask('secret leaked media');
  change(harness);
  const again = await harness.ask(confirmationOf(preview));
  expect(again.title).toContain('The plan has changed');
  expect(shownText(again)).toContain(shown);
  // Only the leak is recorded.
  expect(harness.vault.writes.filter((each) => !each.startsWith('annotate '))).toEqual([]);
  expect([harness.cluster.marks, harness.cluster.restarted]).toEqual([[], []]);
  await harness.ask(confirmationOf(again));
  expect(harness.vault.writes).toContain('patch media/jellyfin api-key');
});

test('the buttons of a question in a dry run start dry runs', async () => {
  const harness = openHarness();
  const { actions = [] } = await harness.ask('secret rotate media/sonarr --dry-run');
  expect(actions[1]?.label).toBe('Any new value works, even with old data (dry run)');
  for (const { command } of actions) await harness.ask(command);
  expectUntouched(harness);
});

test('--dry-run is never taken as the value of another flag', async () => {
  const harness = openHarness();
  expect(wordsOf(await harness.ask('secret rotate jellyfin --reason --dry-run'))).toContain(
    '--reason needs a value',
  );
  expectUntouched(harness);
});

test('an agent may plan what only a person may run, but not run it', async () => {
  const agent: Actor = { id: 'agent', name: 'agent', surface: 'terminal' };
  const harness = openHarness({ grants: [grant(9, agent.id, ['read', 'rotate'], ['*'], ['**'])] });
  const dry = await runLine(harness, 'secret leaked media --confirm --dry-run', agent);
  expect(dry.result.outcome).toBe('planned');
  expect((await runLine(harness, confirmationOf(dry), agent)).result.error?.code).toBe('not-permitted');
});

test('a pod of an earlier release can’t resume a dry run or a confirmation without its flag', async () => {
  const harness = openHarness();
  await harness.dispatcher.receive(inSlack(harness, 'secret rotate jellyfin --dry-run'));
  expect(harness.leases.stored.size).toBe(0);
  const request = inSlack(harness, 'secret rotate jellyfin --plan 0123456789ab');
  const stored = await harness.dispatcher.receive(request);
  if (stored === undefined) throw new Error('the request wasn’t stored');
  expect(commands.map(({ name }) => name)).not.toContain((stored.asked as { command: string }).command);
  expect((await harness.dispatcher.resume(stored, request.signal)).card?.title).toContain('has changed');
  await stored.close();
});

test('the plan only remarks that most ExternalSecrets can’t be synced, because the result is orange', async () => {
  const harness = openHarness();
  addStuckReaders(harness, 3);
  const plan = await harness.ask('secret rotate jellyfin --dry-run');
  expect(wordsOf(plan)).toContain('can’t sync 3 of the 5 ExternalSecrets');
  expect((await harness.ask('secret rotate jellyfin')).state).toBe('warning');
  expect(harness.cluster.restarted).toEqual(['media/jellyfin']);
});

test.each([
  ['half of them can', 2, '', 'slack'],
  ['the user typed --confirm', 3, '--confirm', 'slack'],
  ['the command comes from a terminal', 3, '', 'terminal'],
])('nobody is asked if %s', async (_when, stuck, flag, surface) => {
  const harness = openHarness();
  addStuckReaders(harness, stuck);
  await harness.dispatcher.run({
    ...inSlack(harness, `secret rotate jellyfin ${flag}`),
    replyTo: { surface },
  });
  expect(harness.cluster.restarted).toEqual(['media/jellyfin']);
});
