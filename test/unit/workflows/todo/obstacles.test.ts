/** An overdue key's button is one that the bot accepts. */

import { expect, test } from 'vitest';
import { reminderCard } from '../../../../src/features/overview/reminder/cards.ts';
import { byUrgency } from '../../../../src/workflows/todo/order.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { admin, canary, openHarness, shownText } from '../../../support/harness.ts';

function withOverdue(custom: Record<string, string>, version?: string) {
  const harness = openHarness({ page: true });
  harness.vault.put(
    'apps/web',
    { a: canary, b: canary },
    {
      'chatelaine-locations': 'a=vault-only,b=vault-only',
      'chatelaine-every': 'a=30d',
      'chatelaine-rotated':
        'a=2020-01-01T00:00:00Z|U1,b=2019-01-01T00:00:00Z|U1,gone=2020-01-01T00:00:00Z|U1',
      ...custom,
    },
  );
  const secret = externalSecret('apps/web', ['apps/web']);
  harness.cluster.add({ ...secret, reads: secret.reads.map((read) => ({ ...read, version })) });
  return harness;
}

test.each([
  ['rotate apps/web a', {}],
  ['set apps/web a', { 'chatelaine-locations': 'a=shared' }],
  ['status apps/web', { 'managed-by': 'terraform' }],
  ['policy apps/web gone --every never', { 'chatelaine-every': 'gone=30d' }],
  ['rotate apps/web b', { 'chatelaine-every': '*=30d|each-key' }],
  [
    'rotate apps/web b',
    {
      'chatelaine-every': `a=30d|${admin.id},b=30d|${admin.id}`,
      'chatelaine-locations': 'a=shared,b=vault-only',
    },
  ],
])('the step is secret %s for %o', async (line, custom) => {
  const harness = withOverdue(custom);
  const { command } = (await harness.ask('secret todo apps')).actions![0]!;
  expect(command.line).toBe(`secret ${line}`);
  expect((await harness.ask(command)).state).not.toBe('failure');
});

test.each([
  ['2', 'secret status'],
  ['0', 'secret rotate'],
])('the step for remoteRef.version %s is %s', async (version, name) => {
  const card = await withOverdue({}, version).ask('secret todo apps');
  expect(card.actions![0]!.command.name).toBe(name);
  expect(shownText(card).includes('pinned')).toBe(version !== '0');
});

test('the status of an overdue, pinned key names the pin, and offers to stop the reminder', async () => {
  const card = await withOverdue({ 'chatelaine-every': `a=30d|${admin.id}` }, '2').ask(
    'secret status apps/web',
  );
  expect(shownText(card)).toContain('remoteRef.version');
  expect(shownText(card)).not.toContain('automatically');
  // A warning would change the result of `--exit-code`.
  expect(card.title).not.toContain('needs attention');
  expect(card.actions![0]!.command.line).toBe('secret policy apps/web a --every never');
});

test('an overdue key that can’t be rotated comes after a paused schedule', () => {
  const item = { target: 'apps/web', path: 'apps/web', readers: [], occurrence: '' };
  const obstacle = { code: 'no-reader-updates', readers: [], hidden: 0 } as const;
  expect(
    byUrgency(
      { ...item, kind: 'overdue', next: 'rotate', obstacle },
      { ...item, kind: 'paused', next: 'resume' },
    ),
  ).toBeGreaterThan(0);
});

test('an encryption key’s button stops the reminder', async () => {
  const harness = withOverdue({});
  await harness.ask('secret policy apps/web a --location encryption-key');
  const card = await harness.ask('secret todo apps');
  expect(shownText(card)).toContain('encryption');
  await harness.ask(card.actions![0]!.command);
  expect(shownText(await harness.ask('secret todo apps'))).not.toContain('apps/web');
});

test('a suspected encryption key with two policies has one button, which stops the reminder', async () => {
  const harness = withOverdue({});
  harness.vault.put(
    'apps/n8n',
    { 'encryption-key': canary },
    {
      'chatelaine-every': 'encryption-key=30d,*=30d|each-key',
      'chatelaine-rotated': 'encryption-key=2020-01-01T00:00:00Z|U1',
    },
  );
  harness.cluster.add(externalSecret('apps/n8n', ['apps/n8n']));
  const { actions = [] } = await harness.ask('secret todo apps/n8n');
  expect(actions.map(({ command }) => command.line)).toEqual([
    'secret policy apps/n8n encryption-key --every never',
  ]);
});

test('the reminder gives the schedule a day to rotate a key', () => {
  const due = '2030-01-01T06:00:00Z';
  const policy = { days: 30, last: '', due, autoBy: admin.id };
  const item = {
    kind: 'overdue',
    next: 'rotate',
    target: 'apps/web',
    path: 'apps/web',
    readers: [],
    occurrence: due,
    date: due,
    policy,
  } as const;
  expect(
    reminderCard([item], { now: Date.parse('2030-01-01T09:00:00Z'), freezeOf: () => undefined }),
  ).toBeUndefined();
  expect(
    reminderCard([item], { now: Date.parse('2030-01-02T09:00:00Z'), freezeOf: () => undefined }),
  ).toBeDefined();
});

test('marking a pinned key as Vault-only doesn’t offer to rotate it', async () => {
  const card = await withOverdue({}, '2').ask('secret policy apps/web a --location vault-only');
  expect(card).toMatchObject({ state: 'success', actions: [] });
});

test('removing a key’s policy offers to remove that of the whole secret, whose reminders go on', async () => {
  const harness = withOverdue({ 'chatelaine-every': '*=30d,a=10d' });
  const { actions } = await harness.ask('secret policy apps/web a --every never');
  expect(actions.map(({ command }) => command.line)).toEqual(['secret policy apps/web --every never']);
});
