import { expect, test } from 'vitest';
import { z } from 'zod';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { VaultPath } from '../../../../../src/core/names/names.ts';
import { type CommandContext, defineCommand } from '../../../../../src/interfaces/dispatcher/command.ts';
import { objectName } from '../../../../support/fake-cluster.ts';
import { FakeSnapshots } from '../../../../support/fake-snapshots.ts';
import { openHarness } from '../../../../support/harness.ts';
import { changesIn } from './run-line.ts';

const path = VaultPath.parse('media/jellyfin');

test.each<[string, (context: CommandContext) => unknown]>([
  ['Vault', ({ vault, call }) => vault.annotate(path, { a: 'b' }, call)],
  ['the cluster', ({ secretSync, call }) => secretSync.forceSync(objectName(path), 'mark', call)],
  ['another view', ({ inView, view, call }) => inView(view).vault.deleteVersions(path, [1], call)],
  ['the fleet', ({ fleet, view, call }) => fleet.viewOf(view).vault.deleteVersions(path, [1], call)],
  ['a port that a freeze leaves open', ({ snapshots, call }) => snapshots?.start('mark', call)],
  ['a record', ({ recovery, actor, call }) => recovery.confirmations.record('age-key', { by: actor }, call)],
  ['a journal', (context) => context.operations.claim({ ...context, id: 'abc', kind: 'cancel' })],
])('a handler that forgets its plan can’t change %s in a dry run', async (_what, write) => {
  const harness = openHarness({ snapshots: new FakeSnapshots() });
  const command = defineCommand({
    name: 'test run',
    notDone: () => 'Not run',
    summary: 'Write at once',
    examples: [],
    permission: 'rotate',
    writes: true,
    args: z.object({}),
    positional: [],
    async handler(context) {
      await write(context);
      return {};
    },
  });
  const before = changesIn(harness);
  const { card } = await harness.run({ kind: 'ready', command, rawArgs: { dryRun: true } });
  expect(card?.lines?.map(plainText).join()).toContain('tried to make a change during a dry run');
  expect(changesIn(harness)).toEqual(before);
});
