import { describe, expect, onTestFinished, test } from 'vitest';
import { scheduledBatchState } from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, objectName, workload } from '../../../../support/fake-cluster.ts';
import { admin, canary, grant, openHarness, shell } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const path = 'media/flows';
const rotate = `secret rotate ${path} token`;
const ready = { status: 'False', reason: 'SecretSyncedError', message: 'no data' } as const;

function open() {
  const all = ['read', 'rotate', 'set', 'sync', 'policy'];
  const harness = openHarness({ grants: [grant(8, shell.id, all, ['*']), grant(9, admin.id, all, ['*'])] });
  onTestFinished(() => harness.operations.close());
  harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' });
  harness.cluster.add(externalSecret(path, [`${path}#token`]));
  harness.cluster.run(workload(path));
  return {
    harness,
    async inSlack(typed) {
      const { command, rawArgs } = harness.read(typed.line ?? typed, admin);
      const answer = await harness.dispatcher.run({
        command,
        rawArgs,
        actor: admin,
        replyTo: { surface: 'slack' },
        deliveryId: crypto.randomUUID(),
        signal: new AbortController().signal,
      });
      return answer.card ?? answer.operationCard;
    },
    isWritten: () => harness.vault.store.entry(path).versions.has(8),
    stop(code = 'controller-down') {
      harness.cluster.outages = [{ problem: { code }, secrets: [objectName(path)] }];
    },
    fail(reads: string[], more = {}) {
      harness.cluster.add(externalSecret(path, [`${path}#token`, ...reads], { ready }));
      harness.cluster.failed = [
        { ...objectName(path), group: 'any', description: 'permission denied', hasReadyStore: true, ...more },
      ];
    },
  };
}

type Arrange = (world: ReturnType<typeof open>) => void;

describe.each<[string, Arrange]>([
  ['controller isn’t running', ({ stop }) => stop()],
  ['kv/media/retired, which is missing', ({ fail }) => fail(['media/retired#account'])],
  ['has no value for “account”', ({ fail }) => fail([`${path}#account`], { mayRejectValue: true })],
  ['failing to sync (permission denied)', ({ fail }) => fail([])],
  [
    '(its template failed)',
    ({ fail }) => fail([], { description: 'its template failed', mayRejectValue: true }),
  ],
  [
    '(last reported error: Vault is sealed)',
    ({ fail }) => fail([], { description: 'Vault is sealed', bySeal: true }),
  ],
])('a value that can’t arrive: %s', (cause, arrange) => {
  function broken() {
    const world = open();
    arrange(world);
    return world;
  }

  test('the dry run says why', async () => {
    expect(wordsOf(await broken().inSlack(`${rotate} --dry-run`))).toContain(cause);
  });

  test('Slack asks first', async () => {
    const { inSlack, isWritten } = broken();
    const question = await inSlack(rotate);
    expect(wordsOf(question)).toContain(cause);
    expect(isWritten()).toBe(false);
    await inSlack(question.actions.at(-1).command);
    expect(isWritten()).toBe(true);
  });

  test('the schedule waits', async () => {
    const { harness, isWritten } = broken();
    const settings = {
      rotationsPerDay: 5,
      pauseSeconds: 0,
      syncSeconds: 5,
      rolloutSeconds: 5,
      settleSeconds: 0,
      watchSeconds: 0,
    };
    const since = new Date().toISOString();
    const state = scheduledBatchState([{ target: path, path, key: 'token' }], { since, settings }, {});
    const request = {
      id: 'night',
      requestId: 'night',
      actor: admin,
      replyTo: { surface: 'test' },
      locks: [],
    };
    expect(wordsOf(await harness.operations.start({ ...request, kind: 'rotate-many', state }))).toContain(
      cause,
    );
    expect(isWritten()).toBe(false);
  });
});

test.each<[string, Arrange, string]>([
  ['a leak', ({ stop }) => stop(), `secret leaked ${path} --confirm`],
  ['a late refresh', ({ stop }) => stop('overdue'), rotate],
  [
    'a missing value',
    ({ fail }) => fail([`${path}#session`]),
    `secret rotate ${path} session --location vault-only`,
  ],
])('Slack doesn’t ask about %s', async (_what, arrange, line) => {
  const world = open();
  arrange(world);
  await world.inSlack(line);
  expect(world.isWritten()).toBe(true);
});
