import { describe, expect, onTestFinished, test } from 'vitest';
import { hasLostValue } from '../../../../src/changes/lost/find.ts';
import { scheduledBatchState } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { admin, canary, grant, openHarness, shell } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { wordsOf, writesBesideLeakRecords } from '../../../support/read-card.ts';
import { runOnFakes } from '../../../support/run-line.ts';

const path = 'media/flows';
const call = { signal: new AbortController().signal, requestId: 'test' };
const ready = { status: 'False', reason: 'SecretSyncedError', message: 'no data' } as const;

const losses = {
  'a deleted path': (vault) => vault.store.remove(path, 'somebody'),
  'a removed key': (vault) => vault.overwrite(path, { other: canary }),
  'a deleted version': (vault) => Object.assign(vault.store.entry(path).versions.get(7), { deletedAt: 1 }),
  'a destroyed version': (vault) =>
    Object.assign(vault.store.entry(path).versions.get(7), { destroyed: true }),
};

function open(loss: keyof typeof losses, key = 'token', more = {}) {
  const all = ['read', 'rotate', 'set', 'sync', 'policy'];
  const harness = openHarness({ grants: [grant(8, shell.id, all, ['*']), grant(9, admin.id, all, ['*'])] });
  onTestFinished(() => harness.operations.close());
  harness.vault.put(path, { [key]: canary, other: canary }, { 'chatelaine-locations': `${key}=vault-only` });
  const synced = { ready, syncedResourceVersion: '1-abc', isPlain: true as const, ...more };
  const secret = externalSecret(path, [`${path}#${key}`], synced);
  harness.cluster.add(secret);
  harness.cluster.run(workload(path));
  const failure = { group: 'missing', bySeal: false, description: 'no path', noSecret: false };
  harness.cluster.failed = [{ ...objectName(path), ...failure, lacksValue: true }];
  losses[loss](harness.vault);
  const isWritten = () => harness.vault.store.read(path)?.data?.[key] !== undefined;
  return { harness, secret, isWritten };
}

const lastCopy = 'Vault has lost “token”, and the Secret media/flows has the last copy';

describe.each<[keyof typeof losses, number]>([
  ['a deleted path', 0],
  ['a removed key', 8],
  ['a deleted version', 7],
  ['a destroyed version', 7],
])('after %s', (loss, after) => {
  test('status gives the command that copies the value back, and generates nothing', async () => {
    const { harness } = open(loss);
    const card = await harness.ask(`secret status ${path}`);
    expect(wordsOf(card)).toContain(lastCopy);
    expect(wordsOf(card)).toContain(
      `chatelaine write kv/${path} token --after ${after} --from-secret flows --for ${path} --repair --fingerprint `,
    );
    expect(wordsOf(card).includes('bao kv undelete')).toBe(loss === 'a deleted version');
    expect(JSON.stringify(card)).not.toContain('secret rotate');
    const secrets = { [path]: { token: 'kept', unrelated: 'x' } };
    expect(await runOnFakes(harness, wordsOf(card), { secrets })).toMatchObject({ code: 0 });
    expect(harness.vault.store.read(path).data).toEqual({
      token: 'kept',
      ...(after === 8 && { other: canary }),
    });
  });

  test('the to-do list leads to the status', async () => {
    const card = await open(loss).harness.ask('secret todo');
    expect(wordsOf(card)).toContain(lastCopy);
    expect(card.actions.map(({ label }) => label)).toContain(`Show how to recover ${path}`);
    expect(JSON.stringify(card.actions)).not.toContain('Generate');
  });

  test('alerts call it lost', async () => {
    const { harness, secret } = open(loss);
    expect(await hasLostValue({ vault: harness.vault, call }, secret)).toBe(true);
  });

  test.each([
    `secret rotate ${path} token`,
    `secret rotate ${path}* --confirm`,
    `secret leaked ${path} --confirm`,
  ])('%s writes no value', async (line) => {
    const { harness } = open(loss);
    await inSlack(harness, line);
    expect(writesBesideLeakRecords(harness).filter((each) => !each.startsWith('annotate'))).toEqual([]);
  });

  test('the schedule writes no value', async () => {
    const { harness } = open(loss);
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
    const card = await harness.operations.start({ ...request, kind: 'rotate-many', state });
    expect(card.state).not.toBe('success');
    expect(harness.vault.writes).toEqual([]);
  });
});

describe('an ExternalSecret that extracts a path, finds no data and stays Ready', () => {
  const retained = {
    reads: [{ path, how: 'extract' }],
    ready: { status: 'True', reason: 'SecretSynced', message: 'secret retained' },
    unverifiable: [{ code: 'target-retained' }],
  };

  test.each([
    ['a deleted version', true],
    ['a destroyed version', true],
    ['a removed key', false],
  ] as const)('after %s, has an item, which calls the path lost: %s', async (loss, isLost) => {
    const { harness } = open(loss, 'token', retained);
    harness.cluster.failed = [];
    const card = await harness.ask('secret todo');
    expect(wordsOf(card).includes(`Vault has lost the values at ${path}`)).toBe(isLost);
    expect(JSON.stringify(card)).toContain(`Show how to recover ${path}`);
  });
});

describe.each(['a deleted path', 'a removed key'] as const)('generating a value after %s', (loss) => {
  test('needs an answer in Slack', async () => {
    const { harness, isWritten } = open(loss);
    const card = await inSlack(harness, `secret rotate ${path} token --length 40`);
    expect(wordsOf(card)).toContain(lastCopy);
    expect(isWritten()).toBe(false);
    const { command } = card.actions.at(-1);
    expect(command.line).toContain('--length 40');
    await inSlack(harness, command.line);
    expect(isWritten()).toBe(true);
  });

  test('asks a script too, with a stronger warning if it may be an encryption key', async () => {
    const { harness, isWritten } = open(loss, 'N8N_ENCRYPTION_KEY');
    const line = `secret rotate ${path} N8N_ENCRYPTION_KEY --confirm`;
    expect(wordsOf(await harness.ask(line, shell))).toContain('It may be an encryption key');
    expect(isWritten()).toBe(false);
    await harness.runAnyway(line, shell);
    expect(isWritten()).toBe(true);
  });

  test('needs an answer too if the spec has changed', async () => {
    const { harness } = open(loss, 'token', { secretHolds: 'earlier-spec' });
    expect(wordsOf(await harness.ask(`secret rotate ${path} token`))).toContain('Vault may have lost');
  });

  test.each([{ syncedResourceVersion: undefined }, { secretHolds: 'nothing' }])(
    'needs none with %j',
    async (more) => {
      const { harness, isWritten } = open(loss, 'token', more);
      harness.cluster.containers.set(path, { runningSince: undefined });
      await inSlack(harness, `secret rotate ${path} token`);
      expect(isWritten()).toBe(true);
    },
  );
});

test('a key that was added to the spec, and that no version has, is new', async () => {
  const { harness, isWritten } = open('a removed key', 'token', { secretHolds: 'earlier-spec' });
  harness.vault.put(path, { other: canary });
  await inSlack(harness, `secret rotate ${path} token`);
  expect(isWritten()).toBe(true);
});

test('a path whose keys all have unsupported names has lost nothing', async () => {
  const { harness, secret } = open('a deleted path');
  harness.vault.put(path, { 'é?': canary });
  harness.cluster.add({ ...secret, reads: [{ path, how: 'extract' }] });
  expect(wordsOf(await harness.ask(`secret status ${path}`))).not.toContain('lost');
});

test.each([
  ['a deleted path', 'Show how to recover'],
  ['a removed key', 'Provide the values of'],
] as const)('after an edit of the spec and %s, the to-do list offers “%s”', async (loss, label) => {
  const { actions } = await open(loss, 'token', { secretHolds: 'earlier-spec' }).harness.ask('secret todo');
  expect(actions.map((each) => each.label)).toContain(`${label} ${path}`);
});
