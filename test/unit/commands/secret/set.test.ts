import { describe, expect, test, vi } from 'vitest';
import type { KeyName } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import type { ValueOutcome } from '../../../../src/keys/values/request.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { rejectNewValues } from '../../../support/fake-worker.ts';
import { type Harness, mediaPerson, openHarness, shownText } from '../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../support/read-card.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const brought = 'CANARY-brought-7d21';

function tokenIn(url: string): string {
  return url.split('/').at(-1) ?? '';
}

async function linkFor(harness: Harness, line: string): Promise<string> {
  const card = await harness.ask(line);
  const url = card.links?.[0]?.url;
  if (url === undefined) throw new Error(`no link: ${shownText(card)}`);
  return url;
}

/** Submits the page's form. */
async function bring(harness: Harness, url: string): Promise<ValueOutcome> {
  const found = await harness.store.find(tokenIn(url), call);
  if (found === undefined || !(await harness.store.spend(tokenIn(url), call)))
    throw new Error('the link is used');
  const values = new Map(found.request.fields.map((name) => [name, new SecretValue(`${brought}-${name}`)]));
  return harness.take({ request: found.request, values }, call);
}

describe('secret set with the one-time page', () => {
  test('sends a private link, and changes nothing yet', async () => {
    const harness = openHarness({ page: true });
    const card = await harness.ask('secret set home/paperless smtp-password --reason moved');
    const text = shownText(card)
      .replace(/[\w-]{43}/, 'TOKEN')
      .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/, 'TIME')
      .replace(/[A-Z2-9]{3}-[A-Z2-9]{3}/, 'CHE-CKK');
    expect(text).toMatchInlineSnapshot(`
      "· Enter smtp-password in home/paperless
        1. Get a new value from your mail provider.
        2. Open the one-time page to enter the value. Don’t share its link. It can only be used once, and expires TIME.
        Check that the page shows the code CHE-CKK. If it doesn’t, close the page.
        Keep the old value of smtp-password until you have seen the new one work.
        Never paste the value into a message.
        Written to   kv/home/paperless
        Read by      home/paperless, home/search
        Used by      no workloads found
        Reason       moved
        Open the one-time page: https://secrets.example.org/value/TOKEN
        Request ID
      "
    `);
    expect(harness.messages).toEqual([]);
    expectUntouched(harness);
    expect(
      [...harness.leases.stored.values()].map(({ annotations }) => JSON.stringify(annotations)).join(),
    ).not.toContain(tokenIn(card.links?.[0]?.url ?? ''));
  });

  test('writes and delivers the entered value, and leaves other keys unchanged', async () => {
    const harness = openHarness({ page: true });
    const outcome = await bring(harness, await linkFor(harness, 'secret set media/jellyfin api-key'));
    expect(outcome).toMatchObject({ state: 'written', title: 'api-key in media/jellyfin was written as v8' });
    await expect.poll(() => harness.messages[0]?.at(-1)?.state).toBe('success');
    const text = shownText(harness.messages[0]?.at(-1) ?? { state: 'info', title: '' });
    expect(text).toContain('Version 8 is live in home/homarr and media/jellyfin');
    expect(harness.vault.secrets.get('media/jellyfin')?.versions).toHaveLength(8);
    expect(
      JSON.stringify([harness.messages, harness.log, [...harness.leases.stored.values()]]),
    ).not.toContain(brought);
  });

  test('says that the other system needs the value of a shared key', async () => {
    const harness = openHarness({ page: true });
    const text = shownText(await harness.ask('secret set home/paperless db-password'));
    expect(text).toContain('db-password is also stored in another system.');
    expect(text).toContain('Unless that system has the new value');
  });

  test('writes nothing if the link was used before', async () => {
    const harness = openHarness({ page: true });
    const url = await linkFor(harness, 'secret set media/jellyfin api-key');
    await bring(harness, url);
    await expect(bring(harness, url)).rejects.toThrow('the link is used');
    expect(harness.vault.secrets.get('media/jellyfin')?.versions).toHaveLength(8);
  });

  test('the ID on the link button tells whether the link was used, but doesn’t open it', async () => {
    const harness = openHarness({ page: true });
    const { url = '', linkId = '' } =
      (await harness.ask('secret set media/jellyfin api-key')).links?.[0] ?? {};
    expect(await harness.dispatcher.linkState(linkId, call)).toBe('open');
    expect(await harness.store.find(linkId, call)).toBeUndefined();
    await bring(harness, url);
    expect(await harness.dispatcher.linkState(linkId, call)).toBe('used');
    expect(await harness.dispatcher.linkState('../other', call)).toBe('expired');
  });

  test('writes only to the path that the page showed', async () => {
    const harness = openHarness({ page: true });
    const url = await linkFor(harness, 'secret set media/sonarr token');
    harness.cluster.add(externalSecret('media/sonarr', ['security/dex#token']));
    await expect(bring(harness, url)).rejects.toMatchObject({
      problem:
        'the Vault path of media/sonarr changed from media/sonarr to security/dex after you started entering the value',
      state: 'Nothing was written.',
    });
    expectUntouched(harness);
  });

  test('says on the page why Vault refused, and that nothing changed', async () => {
    const harness = openHarness({ page: true });
    const url = await linkFor(harness, 'secret set media/jellyfin api-key');
    harness.vault.fails.set('patch', fault('vault-sealed'));
    const outcome = await bring(harness, url);
    expect(outcome.state).toBe('refused');
    await expect.poll(() => harness.messages[0]?.at(-1)?.state).toBe('failure');
    expect(shownText(harness.messages[0]?.at(-1) ?? { state: 'info', title: '' })).toContain('was not set');
  });

  test('requires its own permission', async () => {
    const harness = openHarness({ page: true });
    expect((await harness.ask('secret set media/jellyfin api-key', mediaPerson)).title).toBe(
      'You don’t have permission to set secret values',
    );
    expectUntouched(harness);
  });

  test.each([
    ['OPENAI_KEY', /Did you mean OPENAI_API_KEY\?$/],
    ['password1', /If that was a value/],
    ['password OPENAI_KEY', /If that was a value/],
  ])('tells a mistyped key from a possible value: %s', async (typed, advice) => {
    const harness = openHarness();
    harness.vault.overwrite('media/jellyfin', { OPENAI_API_KEY: 'a', password: 'b' });
    expect(wordsOf(await harness.ask(`secret set media/jellyfin ${typed}`))).toMatch(advice);
  });

  test('accepts only existing keys', async () => {
    const harness = openHarness({ page: true });
    const card = await harness.ask('secret set media/jellyfin other');
    expect(card.state).toBe('failure');
    expect(shownText(card)).toContain('has no key with that name');
  });
});

describe('secret set without a page', () => {
  test('shows the command, waits for the version without a lock, and verifies it', async () => {
    const harness = openHarness();
    const asked = harness.ask('secret set media/jellyfin api-key');
    await expect.poll(() => harness.messages[0]?.at(-1)?.state).toBe('working');
    const waiting = shownText(harness.messages[0]?.at(-1) ?? { state: 'info', title: '' });
    expect(waiting).toContain('chatelaine write kv/media/jellyfin api-key --after 7 --request ');
    expect([...harness.leases.stored.keys()].filter((name) => name.startsWith('lock-'))).toEqual([]);
    const known = await harness.vault.metadata('media/jellyfin' as never);
    await harness.vault.patch(
      'media/jellyfin' as never,
      new Map([['api-key' as KeyName, new SecretValue(brought)]]),
      known.currentVersion,
    );
    leaveReceipt(harness, 'media/jellyfin');
    const card = await asked;
    expect(shownText(card)).toContain('detected v8 in Vault, replacing v7');
    expect(card.state).toBe('success');
    const { custom } = await harness.vault.metadata('media/jellyfin' as never);
    expect(custom['chatelaine-versions']).toMatch(/^v8=\?\|/);
    expect(shownText(await harness.ask('secret history media/jellyfin'))).toMatch(
      /an unconfirmed author apparently set .*\n.*Requested by U0ADMIN/,
    );
  }, 20_000);

  test('writes several keys with one command, and continues with the resulting version', async () => {
    const harness = openHarness();
    const asked = harness.ask('secret set home/paperless smtp-password secret-key');
    await expect.poll(() => harness.messages[0]?.at(-1)?.state).toBe('working');
    const waiting = shownText(harness.messages[0]?.at(-1) ?? { state: 'info', title: '' });
    expect(waiting).toContain('chatelaine write kv/home/paperless smtp-password secret-key --after 7 ');
    const { currentVersion } = await harness.vault.metadata('home/paperless' as never);
    const values = ['smtp-password', 'secret-key'].map(
      (name) => [name as KeyName, new SecretValue(brought)] as const,
    );
    await harness.vault.patch('home/paperless' as never, new Map(values), currentVersion);
    leaveReceipt(harness, 'home/paperless');
    expect(shownText(await asked)).toContain(`detected v${currentVersion + 1} in Vault, replacing`);
  }, 20_000);

  test('counts restarts by Reloader from before the version was detected', async () => {
    const harness = openHarness({ settings: { rolloutSeconds: 0.1 } });
    const sonarr = workload('media/sonarr', { restartedBy: { who: 'reloader' } });
    harness.cluster.run(sonarr);
    const asked = harness.ask('secret set media/sonarr token');
    await expect.poll(() => harness.messages[0]?.at(-1)?.state).toBe('working');
    // Someone else's rollout doesn't count as verification.
    harness.cluster.rollOut(sonarr);
    const looks = vi.spyOn(harness.vault, 'metadata');
    await expect.poll(() => looks.mock.calls.length).toBeGreaterThan(1);
    // External Secrets has already synced the value, so the bot's sync triggers no restart by Reloader.
    harness.cluster.isReloaderAway = true;
    const values = new Map([['token' as KeyName, new SecretValue(brought)]]);
    const written = harness.vault.patch('media/sonarr' as never, values, 7);
    harness.cluster.rollOut(sonarr);
    await written;
    leaveReceipt(harness, 'media/sonarr');
    const card = await asked;
    expect(shownText(card)).toContain('Deployment media/sonarr was restarted by Reloader and is ready');
    expect(harness.cluster.restarted).toEqual([]);
  }, 20_000);

  test('doesn’t mistake the bot’s rotation of another key for the user’s write', async () => {
    const harness = openHarness();
    harness.vault.put(
      'media/jellyfin',
      { 'api-key': 'a', smtp: 'b' },
      { 'chatelaine-locations': 'api-key=vault-only' },
    );
    const asked = harness.ask('secret set media/jellyfin smtp');
    await expect.poll(() => harness.messages[0]?.at(-1)?.state).toBe('working');
    expect((await harness.ask('secret rotate media/jellyfin api-key')).state).toBe('success');
    const shown = (): string => shownText(harness.messages[0]?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('chatelaine write kv/media/jellyfin smtp --after 8 ');
    expect(shown()).toContain('waiting for someone to write kv/media/jellyfin (currently v8)');
    expect((await harness.ask('secret rotate media/jellyfin api-key')).state).toBe('success');
    await expect.poll(shown).toContain('--after 9');
    const values = new Map([['smtp' as KeyName, new SecretValue(brought)]]);
    await harness.vault.patch('media/jellyfin' as never, values, 9);
    leaveReceipt(harness, 'media/jellyfin');
    expect(shownText(await asked)).toContain('detected v10 in Vault, replacing');
    const { custom } = await harness.vault.metadata('media/jellyfin' as never);
    expect(custom['chatelaine-versions']).toMatch(/v10=\?\|.*v9=U0ADMIN\|.*v8=U0ADMIN\|/);
  }, 20_000);
});

test.each([
  ['DB_PORT', 'secret set media/jellyfin DB_PORT'],
  ['api-key', 'secret undo media/jellyfin'],
])('an app that crashes with an entered %s only gets an undo that can sync', async (key, advice) => {
  const harness = openHarness({ page: true });
  harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key', `media/jellyfin#${key}`]));
  harness.cluster.run(workload('media/jellyfin'));
  rejectNewValues(harness, 'media/jellyfin', key);
  await bring(harness, await linkFor(harness, `secret set media/jellyfin ${key}`));
  await expect.poll(() => harness.messages[0]?.at(-1)?.state).toBe('failure');
  const commands = shownText(harness.messages[0].at(-1)).match(/secret (?:set \S+ \S+|undo \S+)/g);
  expect([...new Set(commands)]).toEqual([advice]);
});
