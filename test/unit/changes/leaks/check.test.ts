/** What keeps a replaced leak open, whichever command delivers its replacement. Pods' start times are in scenarios/bot/leak-closing. */

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { unverifiableHolder } from '../../../../src/changes/delivery/state.ts';
import { syncCard } from '../../../../src/changes/operations/sync/cards.ts';
import { recordVerifiedVersion } from '../../../../src/changes/write/record-version.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { exitCodeOf, reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { keyStateOf } from '../../../../src/keys/state/read.ts';
import { externalSecret, fluxUser, workload } from '../../../support/fake-cluster.ts';
import { enterValue } from '../../../support/fake-logins.ts';
import { fault } from '../../../support/fake-vault.ts';
import { canary, openHarness, syncPerson } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/shop';

const call = { signal: new AbortController().signal, requestId: 'test' };

/** During a freeze, a leak is only recorded. */
async function reportOnly(harness, keys = ''): Promise<void> {
  await harness.ask('secret freeze media --reason incident');
  await harness.ask(`secret leaked ${path} ${keys} --confirm`);
  await harness.ask('secret thaw media');
}

function openShop(keys: readonly string[], workloads = [workload(path)]) {
  const harness = openHarness({ page: true });
  onTestFinished(() => harness.operations.close());
  const locations = keys.filter((key) => !key.endsWith('URL')).map((key) => `${key}=vault-only`);
  const values = Object.fromEntries(keys.map((key) => [key, canary]));
  harness.vault.put(path, values, { 'chatelaine-locations': locations.join() }, 1);
  harness.cluster.add(
    externalSecret(
      path,
      keys.map((key) => `${path}#${key}`),
    ),
  );
  for (const each of workloads) harness.cluster.run(each);
  async function report(line: string) {
    const parsed = harness.read(line);
    const answer = reportAnswer(parsed.command, await harness.run(parsed));
    return { ...answer, code: exitCodeOf(answer) };
  }
  async function leaks() {
    const { todo } = (await report('secret todo')).result;
    return todo.filter((each) => each.path === path && each.kind === 'leaked');
  }
  const steps = async () => (await leaks()).map(({ key, next }) => `${key} ${next}`);
  const isReadable = () => harness.vault.store.read(path, 1).deleted !== true;
  return { harness, report, leaks, steps, isReadable };
}

describe('a connection string that may contain a password', () => {
  const keys = ['REDIS_PASSWORD', 'REDIS_URL'];
  const setUrl = (harness) => enterValue(harness, 'new', undefined, { path, key: 'REDIS_URL' });

  test.each([
    ['written', setUrl],
    ['marked as independent', (harness) => harness.ask(`secret policy ${path} REDIS_URL --independent`)],
  ])('keeps its leak open until it is %s', async (_how, settle) => {
    const { harness, report, leaks, isReadable } = openShop(keys);
    await harness.ask(`secret leaked ${path} REDIS_PASSWORD --confirm`);
    expect((await report(`secret sync ${path}`)).code).toBe(3);
    expect(await leaks()).toMatchObject([{ next: 'set', waitsFor: 'copy', copyKey: 'REDIS_URL' }]);
    const { actions } = await harness.ask(`secret todo ${path}`);
    expect(actions.map(({ command }) => command.line)).toEqual([`secret set ${path} REDIS_URL`]);
    expect(isReadable()).toBe(true);
    await settle(harness);
    expect(await leaks()).not.toMatchObject([{ next: 'set' }]);
    expect((await harness.ask(`secret sync ${path}`)).state).toBe('success');
    expect(await leaks()).toEqual([]);
  });

  test('inherits the report when it is written, so that its old version is on the list and an undo warns', async () => {
    const { harness, report } = openShop(keys);
    await harness.ask(`secret leaked ${path} REDIS_PASSWORD --confirm`);
    await setUrl(harness);
    const { todo } = (await report(`secret todo ${path}`)).result;
    expect(todo).toMatchObject([{ kind: 'leaked-versions', version: 2 }]);
    expect(wordsOf(await harness.ask(`secret undo ${path} --version 2 --dry-run`))).toContain('leaked');
  });

  test('has a leak of its own until its new value is delivered', async () => {
    const { harness, steps } = openShop(keys);
    await harness.ask(`secret leaked ${path} REDIS_PASSWORD --confirm`);
    await enterValue(harness, 'new', undefined, { path, key: 'REDIS_URL', flags: '--no-restart' });
    expect(await steps()).toContain('REDIS_URL sync');
  });

  test('without a leak, makes a sync and the status neutral, and leaves their exit code and upToDate', async () => {
    const { harness, report } = openShop(keys);
    await harness.ask(`secret rotate ${path} REDIS_PASSWORD`);
    for (const command of ['sync', 'status']) {
      const answer = await report(`secret ${command} ${path}`);
      expect(answer).toMatchObject({ state: 'info', code: 0, result: { upToDate: true } });
      expect(wordsOf(answer)).toContain('REDIS_URL may contain an old value');
    }
    await setUrl(harness);
    expect((await harness.ask(`secret status ${path}`)).state).toBe('success');
  });

  test('is no doubt after someone else’s write, which may have changed it', async () => {
    const { harness } = openShop(keys);
    await harness.ask(`secret rotate ${path} REDIS_PASSWORD`);
    harness.vault.store.write(path, { cas: 2, data: { REDIS_PASSWORD: canary, REDIS_URL: canary } });
    expect(wordsOf(await harness.ask(`secret status ${path}`))).not.toContain('may contain');
  });
});

describe('a leak whose users the bot can’t see', () => {
  const confirm = `secret mark-revoked ${path} TOKEN --unused`;

  test.each([
    ['no workload', []],
    ['a Flux object', [workload(path), fluxUser('Kustomization', path)]],
  ])('with %s, outlasts a sync and a rotation, until a person confirms it', async (_what, workloads) => {
    const { harness, steps, isReadable } = openShop(['TOKEN'], workloads);
    await harness.ask(`secret leaked ${path} --confirm`);
    for (const line of [`secret sync ${path}`, `secret rotate ${path} TOKEN`]) {
      expect((await harness.ask(line)).state).toBe('warning');
      expect(await steps()).toEqual(['TOKEN confirm']);
    }
    expect((await harness.ask(confirm, syncPerson)).state).toBe('failure');
    expect((await harness.ask(confirm)).state).toBe('success');
    expect([await steps(), isReadable()]).toEqual([[], true]);
  });

  test('only holds back its own key, and isn’t closed by another key’s rotation', async () => {
    const user = workload(path, { references: [{ use: 'env', keys: ['SESSION'] }] });
    const { harness, steps } = openShop(['SESSION', 'TOKEN'], [user]);
    await harness.ask(`secret leaked ${path} --confirm`);
    expect(await steps()).toEqual(['TOKEN confirm']);
    expect((await harness.ask(`secret rotate ${path} SESSION`)).state).toBe('success');
    expect(await steps()).toEqual(['TOKEN confirm']);
  });

  test('stays open if no ExternalSecret reads its key', async () => {
    const { harness, steps } = openShop(['SESSION', 'TOKEN']);
    harness.cluster.add(externalSecret(path, [`${path}#SESSION`]));
    expect(wordsOf(await harness.ask(`secret leaked ${path} TOKEN --confirm`))).toContain(
      'isn’t delivered to any Secret',
    );
    expect(await steps()).toEqual(['TOKEN confirm']);
  });

  test('isn’t proven to work by the confirmation', async () => {
    const { harness } = openShop(['TOKEN'], []);
    await harness.ask(`secret leaked ${path} --confirm`);
    await harness.ask(confirm);
    expect(keyStateOf({}, await harness.vault.metadata(path, call), 'TOKEN').stage).toBe('delivered');
  });

  test('doesn’t pass its question on to a later leak, whose replacement hasn’t synced', async () => {
    const { harness, steps } = openShop(['TOKEN'], []);
    await harness.ask(`secret leaked ${path} --confirm`);
    const { custom } = harness.vault.store.entry(path);
    const hold = custom['chatelaine-leak-holds'];
    vi.spyOn(harness.cluster, 'forceSync').mockRejectedValue(fault('kubernetes-denied', 'it is denied'));
    await harness.ask(`secret leaked ${path} --confirm`);
    // Release 0.9.0 would leave the hold in place.
    harness.vault.store.entry(path).custom['chatelaine-leak-holds'] = hold;
    expect(await steps()).toContain('TOKEN sync');
  });

  test('isn’t offered for confirmation while the list has another step', async () => {
    const { harness, steps } = openShop(['TOKEN'], []);
    await harness.ask(`secret leaked ${path} --confirm`);
    harness.vault.overwrite(path, { TOKEN: 'other' });
    expect(wordsOf(await harness.ask(`secret sync ${path}`))).not.toContain('--unused');
    expect(await steps()).toEqual(['TOKEN rotate']);
  });

  test('can’t be confirmed before it is replaced, or while its Secret lacks the replacement', async () => {
    const { harness, steps } = openShop(['TOKEN'], []);
    expect((await harness.ask(confirm)).state).toBe('failure');
    vi.spyOn(harness.cluster, 'forceSync').mockRejectedValue(fault('kubernetes-denied', 'it is denied'));
    await harness.ask(`secret leaked ${path} --confirm`);
    expect((await harness.ask(confirm)).state).toBe('failure');
    expect(await steps()).toEqual(['TOKEN sync']);
  });
});

test('a report that Vault refused to record is checked all the same', async () => {
  const { harness, isReadable } = openShop(['TOKEN'], []);
  harness.vault.fails.set('annotate', fault('vault-denied', 'it is denied'));
  const text = wordsOf(await harness.ask(`secret leaked ${path} --confirm`));
  expect([text, isReadable()]).toEqual([
    expect.stringContaining('Couldn’t verify the new value in Secret'),
    true,
  ]);
});

test('a search that fails keeps the leak open, and the next sync repeats it', async () => {
  const { harness, steps, isReadable } = openShop(['TOKEN']);
  const search = harness.cluster.otherHolders.bind(harness.cluster);
  const spy = vi
    .spyOn(harness.cluster, 'otherHolders')
    .mockImplementation((locations, call) =>
      locations.secrets.some(({ includesEndingPods }) => includesEndingPods)
        ? Promise.reject(fault('kubernetes-unreachable', 'the API server is down'))
        : search(locations, call),
    );
  expect(wordsOf(await harness.ask(`secret leaked ${path} --confirm`))).toContain('the API server is down');
  expect([await steps(), isReadable()]).toEqual([['TOKEN sync'], true]);
  spy.mockRestore();
  await harness.ask(`secret sync ${path}`);
  expect([await steps(), isReadable()]).toEqual([[], false]);
});

test.each([[undefined], [['TOKEN']]])('a record without a check closes no leak (keys: %j)', async (keys) => {
  const { harness, steps } = openShop(['TOKEN'], []);
  await harness.ask(`secret leaked ${path} --confirm`);
  const context = { vault: harness.vault, clock: systemClock, call, within: () => call };
  expect(await recordVerifiedVersion(context, path, 2, { keys })).toBeUndefined();
  expect(await steps()).toEqual(['TOKEN confirm']);
});

test('a doubt about another holder doesn’t hide a restart that may be needed', () => {
  const state = {
    target: path,
    readers: [{ namespace: 'media', name: 'shop', state: 'live' }],
    consumers: [],
    databaseUsers: [],
    versions: [],
    unknown: [`Deployment ${path}`],
    mayRestart: true,
    others: [unverifiableHolder({ kind: '', name: 'Key TOKEN', reason: { code: 'leaked-key-unread' } })],
  };
  const { actions } = syncCard(state, { phase: 'done', tookMs: 1 });
  expect(actions.map(({ command }) => command.line)).toEqual([`secret sync ${path} --restart`]);
});

test('a workload that only a person can restart is a step on the list', async () => {
  const paused = workload(path, { restartedBy: { who: 'no', reason: { code: 'paused' } } });
  const { harness, leaks } = openShop(['TOKEN'], [paused]);
  await harness.ask(`secret leaked ${path} --confirm`);
  expect(await leaks()).toMatchObject([{ next: 'sync', waitsFor: 'pod' }]);
});

test('a sync doesn’t trust a mounted file if Reloader has missed the change', async () => {
  const mounting = workload(path, { uses: ['volume'], restartedBy: { who: 'reloader' } });
  const { harness } = openShop(['TOKEN'], [mounting]);
  const sync = vi
    .spyOn(harness.cluster, 'forceSync')
    .mockRejectedValue(fault('kubernetes-denied', 'it is denied'));
  await harness.ask(`secret leaked ${path} --confirm`);
  sync.mockRestore();
  const { facts } = await harness.run(harness.read(`secret sync ${path} --dry-run`));
  expect(facts().plan.steps.map(({ action }) => action)).toContain('restart');
});

describe('if Vault stops answering about the metadata after the write', () => {
  async function leakWithout(method: 'metadata' | 'annotate') {
    const { harness, isReadable } = openShop(['TOKEN'], []);
    harness.vault.store.onChange(({ what }) => {
      if (what === 'written') harness.vault.fails.set(method, fault('vault-denied', 'it is denied'));
    });
    return { text: wordsOf(await harness.ask(`secret leaked ${path} --confirm`)), isReadable };
  }

  test('the result says that it couldn’t check', async () => {
    expect((await leakWithout('metadata')).text).toContain('check what still has the leaked value');
  });

  test('an unrecorded replacement is checked all the same', async () => {
    const { text, isReadable } = await leakWithout('annotate');
    expect([text, isReadable()]).toEqual([
      expect.stringContaining('Couldn’t verify the new value in Secret'),
      true,
    ]);
  });
});

test('a key’s rotation is recorded, although someone else’s write may have restored another key’s leak', async () => {
  const users = ['SESSION', 'TOKEN'].map((key) =>
    workload(`${path}-${key.toLowerCase()}`, { references: [{ use: 'env', keys: [key] }] }),
  );
  const { harness, steps } = openShop(['SESSION', 'TOKEN'], []);
  for (const each of users) harness.cluster.run(each, 'shop');
  await reportOnly(harness, 'TOKEN');
  // This keeps the leaked version readable, so someone else's write may restore it.
  vi.spyOn(harness.vault, 'deleteVersions').mockResolvedValue(undefined);
  await harness.ask(`secret rotate ${path} TOKEN`);
  harness.vault.overwrite(path, { SESSION: canary, TOKEN: canary });
  expect((await harness.ask(`secret rotate ${path} SESSION`)).state).toBe('success');
  expect(await steps()).toEqual(['TOKEN rotate']);
  expect(keyStateOf({}, await harness.vault.metadata(path, call), 'SESSION').isDelivered).toBe(true);
});

test('a key that another path overrides can only be rotated once it has leaked', async () => {
  const { harness, steps } = openShop(['TOKEN']);
  harness.vault.put('media/own', { TOKEN: canary }, {}, 1);
  harness.cluster.add(externalSecret(path, [path, 'media/own'], { isPlain: true }));
  const rotate = `secret rotate ${path} TOKEN --path ${path}`;
  expect(wordsOf(await harness.ask(rotate))).toContain('not from kv/media/shop');
  await reportOnly(harness);
  await harness.ask(rotate);
  expect(await steps()).not.toContain('TOKEN rotate');
});
