import { describe, expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { openWithApp } from '../../../support/fake-app-issuer.ts';
import { rejectNewValues } from '../../../support/fake-worker.ts';
import { canary } from '../../../support/harness.ts';

function open() {
  const opened = openWithApp();
  const ask = async (line: string) => {
    const card = await opened.harness.ask(line);
    const text = [card.title, ...(card.lines ?? [])].map(plainText).join('\n');
    return { ...card, text };
  };
  return { ...opened, ask };
}

const rotate = 'secret rotate media/jellyfin api-key';

test('a rotation asks nothing, proves both halves, and costs one more refused login', async () => {
  const { ask, app, logins, isInStep } = open();
  const { state, text } = await ask(rotate);
  expect([state, isInStep(), app.jobs.size]).toEqual(['success', true, 1]);
  expect(text).toContain('and refused the old one');
  expect(text).toContain('Logins may have failed for up to');
  expect(logins.answers).toEqual(['accepted', 'refused']);
});

test('the plan says that logins will fail, and that there is no undo', async () => {
  const { harness, app } = open();
  const plan = JSON.stringify(await harness.ask(`${rotate} --dry-run`));
  expect(plan).toContain('until its clients have restarted');
  expect(plan).toContain('can’t be undone');
  expect(app.jobs.size).toBe(0);
});

test.each([
  ['gitea', 'admin', [false, false]],
  ['elasticsearch', 'kibana_system', [true, false]],
  ['elasticsearch', 'elastic', [true, true]],
])(
  'the plan for %s and %s warns of an untested preset and of the probe: %j',
  async (preset, identity, expected) => {
    const { ask, app } = open();
    Object.assign(app.entries[0]!, { preset, identity });
    const { text } = await ask(`${rotate} --dry-run`);
    expect([text.includes('never been tested'), text.includes('pods will be unready')]).toEqual(expected);
  },
);

test('a change with a side effect is delivered, and isn’t green', async () => {
  const { ask, app, isInStep } = open();
  app.faults.push(['set', 'settings-changed']);
  const { state, text } = await ask(rotate);
  expect([state, isInStep(), app.jobs.size], text).toEqual(['warning', true, 1]);
  expect(text).toContain('other settings of this user or client differ');
});

test('if the old secret stays in the app, the message says which one to delete', async () => {
  const { ask, app, isInStep } = open();
  app.faults.push(['set', 'old-secret-kept']);
  const { text } = await ask(rotate);
  expect([isInStep(), app.jobs.size], text).toEqual([true, 1]);
  expect(text).toContain('delete the older of the client’s two secrets');
});

test.each([[[]], [['stored', 'killed']], [['set', 'killed']]] as const)(
  'a leak is green and deletes the old version, also after a Job that ended with %j',
  async (fault) => {
    const { ask, app, harness, isInStep } = open();
    if (fault.length === 2) app.faults.push(fault);
    const { state, text } = await ask('secret leaked media/jellyfin --confirm');
    expect([state, isInStep()], text).toEqual(['success', true]);
    expect(harness.vault.store.read('media/jellyfin', 7)?.deleted).toBeTruthy();
  },
);

test('undo rotates again, after a question', async () => {
  const { ask, app, isInStep, logins } = open();
  await ask(rotate);
  const { title, text } = await ask('secret undo media/jellyfin --version 7');
  expect(title, text).toBe('Rotate media/jellyfin again?');
  expect(app.jobs.size).toBe(1);
  expect([
    (await ask('secret undo media/jellyfin --version 7 --confirm')).state,
    isInStep(),
    app.jobs.size,
  ]).toEqual(['success', true, 2]);
  expect(logins.valid).not.toContain(canary);
});

test('an undo that would also revert another key is refused', async () => {
  const { ask, harness, app } = open();
  await ask(rotate);
  harness.vault.overwrite('media/jellyfin', {
    ...harness.vault.store.read('media/jellyfin', 8)?.data,
    added: 'by hand',
  });
  const card = await harness.ask('secret undo media/jellyfin --version 7 --from 9 --confirm');
  expect(JSON.stringify(card)).toContain('can’t go back to v7');
  expect([harness.vault.store.entry('media/jellyfin')?.current, app.jobs.size]).toEqual([9, 1]);
});

test('an app that crashes isn’t given the old password back', async () => {
  const { ask, harness, isInStep } = open();
  rejectNewValues(harness, 'media/jellyfin', 'api-key');
  const { state, text } = await ask(rotate);
  expect([state, isInStep()]).toEqual(['failure', true]);
  expect(text).toContain('only gives this login a password that it has just generated');
});

describe('if the worker fails', () => {
  test('before it writes, nothing was changed', async () => {
    const { ask, app } = open();
    app.faults.push(['nothing', 'accepts-anything']);
    expect((await ask(rotate)).text).toMatch(/accepts a made-up value.*Nothing was changed/s);
    expect((await ask(rotate)).state).toBe('success');
  });

  test('because the app refuses the change, Vault has the old password, and nothing is left open', async () => {
    const { ask, app, isInStep, harness } = open();
    app.faults.push(['reverted', 'change-reverted']);
    const { state, text } = await ask(rotate);
    expect([state, isInStep()]).toEqual(['failure', true]);
    expect(text).toContain('The app still has the old password');
    expect(JSON.stringify(await harness.ask('secret todo'))).not.toContain('may not accept');
  });

  test('twice after a write, nothing is delivered until another rotation has repaired it', async () => {
    const { ask, app, isInStep, harness } = open();
    app.faults.push(['stored', 'apply-unconfirmed'], ['nothing', 'issuer-unreachable']);
    const { text } = await ask(rotate);
    expect(text).toMatch(/may have different passwords.*secret rotate/s);
    expect(JSON.stringify(await harness.ask('secret sync media/jellyfin'))).toContain(
      'may not have been set in its app',
    );
    expect(JSON.stringify(await harness.ask('secret todo'))).toMatch(/may not accept.*secret rotate/);
    const repaired = await ask(rotate);
    expect([repaired.state, isInStep()], repaired.text).toEqual(['success', true]);
  });
});

const stages = ['nothing', 'stored', 'set', 'reverted'] as const;

test.each(stages.flatMap((first) => [...stages, undefined].map((second) => [first, second] as const)))(
  'if one Job is killed at the stage %s and the next at %s, a recent version logs in, and the message is true',
  async (first, second) => {
    const { ask, app, logins, harness, isInStep } = open();
    app.faults.push([first, 'killed'], ...(second === undefined ? [] : [[second, 'killed'] as const]));
    const { state, text } = await ask(rotate);
    const current = harness.vault.store.entry('media/jellyfin')?.current ?? 0;
    const answers = [current, current - 1].map((each) => logins.logIn('media/jellyfin', 'api-key', each));
    expect(answers).toContain('accepted');
    if (first === 'nothing')
      expect([current, text]).toEqual([7, expect.stringContaining('Nothing was changed')]);
    else if (second === undefined) expect([state, isInStep()], text).toEqual(['success', true]);
    else expect([state, text]).toEqual(['failure', expect.stringContaining('may have different passwords')]);
  },
);

test('a batch rotates the key without a question', async () => {
  const { ask, app, isInStep } = open();
  const { text } = await ask('secret rotate media/* --confirm');
  expect([app.jobs.size, isInStep()], text).toEqual([1, true]);
});

test('a path that keeps only one version is refused', async () => {
  const { harness, app } = open();
  harness.vault.mountLimit = 1;
  expect(JSON.stringify(await harness.ask(rotate))).toContain('could be lost');
  expect(app.jobs.size).toBe(0);
});
