/** A vendor's token on the to-do list, from its first warning until it is revoked. */

import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import type { Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { fault } from '../../../support/fake-vault.ts';
import { FakeWorker } from '../../../support/fake-worker.ts';
import {
  admin,
  type Harness,
  mediaPerson,
  openHarness,
  shownText,
  syncPerson,
} from '../../../support/harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const target = 'media/jellyfin';
const expiring = { 'chatelaine-values': 'api-key=1-7|expires:2030-03-01' };
const realNow = Date.now;

function moveTo(date: string): void {
  const offset = Date.parse(date) - realNow();
  vi.spyOn(Date, 'now').mockImplementation(() => realNow() + offset);
}

beforeEach(() => moveTo('2030-01-01'));
afterEach(() => void vi.restoreAllMocks());

function open(custom: Record<string, string> = {}): Harness {
  const harness = openHarness({ page: true, worker: new FakeWorker() });
  const known = { 'chatelaine-locations': 'api-key=external', 'chatelaine-proven': 'v7' };
  harness.vault.put(target, { 'api-key': 'old' }, { ...known, ...custom });
  return harness;
}

async function set(harness: Harness, flags = ''): Promise<Card> {
  const { links } = await harness.ask(`secret set ${target} api-key ${flags}`);
  const { request } = (await harness.store.find(links![0]!.url.split('/').at(-1)!, call))!;
  const at = harness.messages.length;
  await harness.take({ request, values: new Map([[request.fields[0]!, new SecretValue('new')]]) }, call);
  await expect.poll(() => JSON.stringify(harness.messages[at]?.at(-1)?.details)).toMatch(/Took/);
  return harness.messages[at]!.at(-1)!;
}

async function work(harness: Harness, actor = admin, line = 'secret todo'): Promise<readonly string[]> {
  const parsed = harness.read(line, actor);
  if (parsed.kind !== 'ready') throw new Error(shownText(parsed.card));
  return (await harness.run(parsed, actor)).facts!().todo!.map(({ kind, next }) => `${kind}: ${next}`);
}

const said = async (harness: Harness, line: string, actor = admin) =>
  shownText(await harness.ask(line, actor));

const home = async ({ dispatcher }: Harness, actor = admin) =>
  (await dispatcher.homes.cards(actor, call)).map(shownText).join('');

describe('a vendor’s token', () => {
  test('is one item in a message if it has leaked and is expiring', async () => {
    const harness = open(expiring);
    moveTo('2030-02-20');
    await harness.ask(`secret leaked ${target} --confirm`);
    expect(await work(harness, admin, 'secret todo media')).toEqual(['leaked: revoke', 'expiring: set']);
    expect((await harness.ask('secret todo media')).title).toBe('1 item needs attention');
  });

  test('goes through warning, replacement, verification and revocation', async () => {
    const harness = open({ ...expiring, 'chatelaine-renew': 'api-key=https://vendor.example/tokens' });
    moveTo('2030-01-29');
    expect(await work(harness)).toEqual([]);
    moveTo('2030-01-30');
    expect(await home(harness)).toMatch(/expires in 30 days, on 2030-03-01.*Open vendor\.example/s);
    moveTo('2030-03-01');
    expect(await work(harness)).toEqual(['expired: set']);
    const done = await set(harness, '--expires 90d');
    expect(shownText(done)).toMatch(/Nothing has tested the new api-key.*expires on 2030-05-30/s);
    expect(await work(harness)).toEqual(['revocation: revoke']);
    expect(await said(harness, `secret undo ${target}`)).toContain('api-key in v7 expired on 2030-03-01');
    expect(await said(harness, done.actions!.at(-1)!.command.line)).toMatch(
      /✓ Recorded that @robin revoked.*can’t verify/s,
    );
    expect(await home(harness)).toContain('Nothing needs your attention');
    expect(await said(harness, `secret status ${target}`)).toContain(
      'revoked on 2030-03-01, according to U0ADMIN',
    );
    expect(await said(harness, `secret undo ${target}`)).toContain('was reported as revoked');
    await harness.runAnyway(`secret undo ${target} --confirm`);
    expect(await work(harness)).toEqual(['revoked: set']);
  });

  test('must not be revoked until its replacement is verified', async () => {
    const harness = open(expiring);
    const text = shownText(await set(harness, '--no-restart'));
    expect(text).toMatch(/Keep the old value.*expiry date of api-key is now unknown/s);
    expect(text).not.toMatch(/can now revoke|secret revoked/);
    expect(await work(harness)).toEqual(['revocation: sync', 'undelivered: sync']);
    await harness.ask(`secret sync ${target} --restart`);
    expect(await work(harness)).toEqual(['revocation: revoke']);
  });

  test('needs no revocation after an undo, but an old button still reports one', async () => {
    const harness = open();
    const done = await set(harness);
    await harness.ask(`secret undo ${target} --confirm`);
    expect(await work(harness)).toEqual([]);
    expect((await harness.ask(done.actions!.at(-1)!.command)).state).toBe('warning');
    expect(await work(harness)).toEqual(['revoked: set']);
  });

  test.each([
    ['external', 'status', 'revocation: inspect'],
    ['shared', 'leaked --confirm', 'leaked: set'],
  ])('may be back in use after a write outside the bot (%s)', async (location, first, expected) => {
    const harness = open({ 'chatelaine-locations': `api-key=${location}` });
    await harness.ask(`secret ${first} ${target}`);
    // The old version has to stay readable.
    harness.vault.deleteVersions = async () => undefined;
    await set(harness);
    harness.vault.overwrite(target, { 'api-key': 'old' });
    expect(await work(harness, admin, `secret status ${target}`)).toEqual([expected]);
  });

  test('is confirmed as revoked one value at a time, and only with the set permission', async () => {
    const harness = open();
    await set(harness);
    await set(harness);
    expect(await said(harness, `secret revoked ${target}`)).toContain('api-key (v7) and api-key (v8)');
    await harness.ask(`secret revoked ${target} --version 7`, mediaPerson);
    await harness.ask(`secret revoked ${target} --version 8`);
    expect(await work(harness)).toEqual(['revocation: revoke']);
  });

  test.each(['2029-12-31', '2030-02-30', '01/02/2031', 'soon', '5m'])(
    'can’t be set to expire at %s',
    async (date) => {
      expect(await open().ask(`secret set ${target} api-key --expires ${date}`)).toMatchObject({
        state: 'failure',
      });
    },
  );

  test('is replaced even if the metadata is full, and the card says what wasn’t recorded', async () => {
    const harness = open(Object.fromEntries(Array.from({ length: 54 }, (_, at) => [`theirs-${at}`, 'x'])));
    await harness.ask(`secret leaked ${target} --confirm`);
    expect(await said(harness, 'secret todo')).toContain('after a leak');
    const text = shownText(await set(harness, '--expires 90d'));
    expect(text).toMatch(/✓.*weren’t recorded, because the secret’s custom metadata in Vault is full/s);
    expect(text).not.toContain('expires on');
  });
});

describe('a leaked token', () => {
  async function expectLeaked(harness: Harness, next: string): Promise<void> {
    expect(await work(harness)).toContain(`leaked: ${next}`);
    expect(await home(harness, syncPerson)).toMatch(/^▲.*leaked/s);
    expect(await said(harness, `secret status ${target}`)).toMatch(/^▲.*leaked/s);
    expect(await said(harness, 'secret list media')).toContain('leaked');
  }

  test('stays listed until it is revoked, replaced and verified', async () => {
    const harness = open();
    const preview = await harness.ask(`secret leaked ${target}`);
    expect(shownText(preview)).toContain('Revoke it at Jellyfin now');
    expect(await work(harness)).toEqual([]);
    await harness.ask(preview.actions![0]!.command);
    await expectLeaked(harness, 'revoke');
    await harness.ask(`secret revoked ${target} api-key`);
    await expectLeaked(harness, 'set');
    await set(harness, '--no-restart');
    await expectLeaked(harness, 'sync');
    await harness.ask(`secret sync ${target} --restart`);
    expect(await work(harness)).toEqual([]);
    expect((await harness.ask(`secret status ${target}`)).state).toBe('success');
  });

  test('stays listed if it is only replaced, and a continued batch doesn’t mark its replacement', async () => {
    const harness = open();
    await harness.ask(`secret leaked ${target} --confirm`);
    expect(shownText(await set(harness))).toContain('has leaked. Revoke it now');
    await harness.ask(`secret leaked ${target} --before 2030-01-01 --confirm`);
    await expectLeaked(harness, 'revoke');
    await harness.ask(`secret revoked ${target}`);
    await harness.ask(`secret sync ${target}`);
    expect(await work(harness)).toEqual([]);
  });

  test('stays listed after a write outside the bot, and is hidden from users without access', async () => {
    const harness = open();
    await harness.ask('secret leaked home/sonarr --confirm');
    harness.vault.overwrite('home/sonarr', { token: 'maybe new' });
    expect(await said(harness, 'secret status home/sonarr')).toMatch(
      /has leaked.*changed outside Chatelaine/,
    );
    expect(await work(harness, mediaPerson)).toEqual([]);
  });

  test('isn’t listed if it is classified as not a secret', async () => {
    const harness = open();
    await harness.ask(`secret leaked ${target} --confirm`);
    await harness.ask(`secret policy ${target} api-key --location not-secret`);
    expect(await work(harness)).toEqual([]);
  });

  test('leaves nothing to do if the bot can rotate it', async () => {
    const harness = openHarness();
    expect((await harness.ask(`secret leaked ${target} --confirm`)).state).toBe('success');
    expect(await work(harness)).toEqual([]);
  });
});

describe('the list', () => {
  test('drops an item that is dismissed with a reason, until it gets worse', async () => {
    const harness = open({ ...expiring, 'chatelaine-every': 'api-key=30d' });
    moveTo('2030-02-20');
    const dismiss = `secret dismiss ${target} --kind expiring`;
    await harness.ask(dismiss);
    await harness.ask(`${dismiss} --reason mine`, mediaPerson);
    expect(await said(harness, `secret dismiss ${target} --reason both`)).toContain('--kind');
    expect(await work(harness)).toEqual(['expiring: set', 'overdue: set']);
    await harness.ask(`${dismiss} --reason closing,soon`);
    await harness.ask(`secret dismiss ${target} --reason later`);
    expect(await work(harness)).toEqual([]);
    await harness.ask(`secret dismiss ${target} --kind overdue --reopen`);
    expect(await said(harness, 'secret todo --dismissed')).toContain(
      'by U0ADMIN on 2030-02-20: “closing,soon”',
    );
    moveTo('2030-03-01');
    expect(await work(harness)).toEqual(['expired: set', 'overdue: set']);
  });

  test('has paused schedules and damaged records', async () => {
    const harness = open({
      'chatelaine-every': 'api-key=30d|U0ADMIN|paused',
      'chatelaine-values': 'api-key=7-7|leaked:?',
    });
    expect(await work(harness)).toEqual(['unreadable: inspect', 'paused: resume']);
  });

  test('isn’t called empty if Vault can’t be read', async () => {
    const harness = open();
    harness.vault.fails.set('metadata', fault('vault-denied'));
    expect(await said(harness, 'secret todo')).toContain('▲ Can’t tell');
    expect(await home(harness)).not.toContain('Nothing needs');
  });

  test('keeps Home from being green while a sync still reports a sealed Vault', async () => {
    const harness = open();
    const name = { namespace: 'security' as Namespace, name: 'dex' as ResourceName };
    harness.cluster.failed = [
      { ...name, group: 'sealed', bySeal: true, description: 'Vault is sealed', noSecret: false },
    ];
    expect(await work(harness)).toEqual(['sync-failing: inspect']);
    expect(await home(harness)).toContain('Last reported error: Vault is sealed');
    expect(await home(harness)).not.toContain('✓');
  });
});
