import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import type { ValueOutcome } from '../../../../src/keys/values/request.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { type GitHarness, openGitHarness } from '../../../support/git-harness.ts';
import { grant, mediaPerson, shownText } from '../../../support/harness.ts';

/* A value that only a person has: proposed without the value, which is requested after the merge. */

const call = { signal: new AbortController().signal, requestId: 'test' };
const brought = 'CANARY-brought-7d21';
const path = VaultPath.parse('media/jellyfin');
const ask = 'secret new media/jellyfin smtp --category application --kind typed';
const bring = 'secret set media/jellyfin smtp';

const cardOf = (harness: GitHarness): Card => harness.messages[0]?.at(-1) as Card;
const titles = (harness: GitHarness): readonly string[] =>
  harness.messages.map((each) => plainText(each.at(-1)?.title ?? ''));
const questions = ({ replies }: GitHarness): readonly Card[] =>
  [...replies].flatMap(([name, card]) => (name.endsWith('needs values') ? card : []));
const stepsOf = (card: Card): readonly string[] =>
  (card.steps ?? []).map(({ state, text }) => `${state} ${plainText(text)}`);

/** Simulates Flux applying the change. */
function applied(harness: GitHarness, ...names: readonly string[]): void {
  const reads = ['api-key', ...names].map((each) => `media/jellyfin#${each}`);
  harness.cluster.add(externalSecret('media/jellyfin', reads));
}

async function merged(harness: GitHarness, line = ask): Promise<void> {
  expect(plainText((await harness.ask(line)).title)).toContain('for approval');
  harness.gitHost.merge(1);
  await harness.follow(() => questions(harness).length === 1);
}

/** Simulates submitting the form on the page. */
async function giveByPage(harness: GitHarness, line = bring): Promise<ValueOutcome> {
  const card = await harness.ask(line);
  const found = await harness.store.find(card.links?.[0]?.url.split('/').at(-1) ?? '', call);
  if (found === undefined) throw new Error(`no link: ${shownText(card)}`);
  // The request itself has a journal, which ended with the link.
  await harness.operations.claim({ id: found.request.requestId, ...found.request });
  const values = new Map(found.request.fields.map((name) => [name, new SecretValue(brought)]));
  return harness.take({ request: found.request, values }, call);
}

function everywhere(harness: GitHarness): string {
  return JSON.stringify([
    harness.gitHost.texts,
    harness.messages,
    harness.log,
    [...harness.leases.stored.values()],
  ]);
}

describe('a user-supplied value for an existing secret', () => {
  test('is requested only once Flux lists its ExternalSecret, because permission to enter it may depend on that', async () => {
    const harness = openGitHarness({ page: true });
    await harness.ask(ask);
    harness.cluster.changedByHand.add('media/jellyfin');
    harness.gitHost.merge(1);
    await harness.follow(() => titles(harness)[0]?.includes('for approval') === false);
    expect(questions(harness)).toEqual([]);
    harness.cluster.changedByHand.clear();
    await harness.follow(() => questions(harness).length === 1);
    expect(questions(harness)[0]?.title).toBe('Enter the value for “smtp” in media/jellyfin');
  });

  test.each(['rotate media/jellyfin JWT_SECRET', 'set media/jellyfin JWT_SECRET DB_PORT'])(
    'comes before the keys that its pull request generates: %s',
    async (line) => {
      const harness = openGitHarness({ page: true });
      await merged(harness, 'secret new media/jellyfin JWT_SECRET DB_PORT');
      applied(harness, 'JWT_SECRET', 'DB_PORT');
      const text = shownText(await harness.ask(`secret ${line}`));
      expect(text).toContain('#1 generates JWT_SECRET once DB_PORT has been entered');
      expect(text).toContain('/secret set media/jellyfin DB_PORT');
      expect(harness.vault.writeCount(path)).toBe(0);
    },
  );

  test('is the only value to enter after a leak of a key that its pull request generates', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness, 'secret new media/jellyfin JWT_SECRET DB_PORT');
    const reads = ['api-key', 'JWT_SECRET', 'DB_PORT'].map((each) => `media/jellyfin#${each}`);
    harness.cluster.add(externalSecret('media/jellyfin', reads, { ready: { status: 'False' } }));
    const result = await harness.ask('secret leaked media/jellyfin JWT_SECRET --confirm');
    expect(shownText(result)).toContain('It gets a new one from a pull request');
    await harness.ask('secret mark-revoked media/jellyfin JWT_SECRET');
    for (const view of ['todo', 'status media/jellyfin']) {
      const card = await harness.ask(`secret ${view}`);
      expect(shownText(card)).toContain('Replace JWT_SECRET');
      expect((card.actions ?? []).map(({ command }) => command.line).join('\n')).not.toMatch(
        /secret (set|rotate) .*JWT_SECRET/,
      );
    }
  });

  test('holds the pull request while `set` asks about its version', async () => {
    const harness = openGitHarness();
    await merged(harness);
    applied(harness, 'smtp');
    const asked = harness.ask(bring);
    const isShown = (words: string) => () => JSON.stringify(harness.messages).includes(words);
    await harness.follow(isShown('chatelaine write'));
    harness.vault.overwrite(path, { 'api-key': 'old', smtp: brought });
    await harness.follow(isShown('appeared'));
    expect(stepsOf(cardOf(harness))).toContain('working waiting for someone to enter smtp');
    leaveReceipt(harness, path);
    await asked;
    await harness.follow(() => cardOf(harness).state === 'success');
  });

  test('holds the pull request after `set` was cancelled with an unconfirmed version', async () => {
    const harness = openGitHarness();
    await merged(harness);
    applied(harness, 'smtp');
    const asked = harness.ask(bring);
    const shown = () => JSON.stringify(harness.messages);
    await harness.follow(() => shown().includes('chatelaine write'));
    harness.vault.overwrite(path, { 'api-key': 'old', smtp: brought });
    await harness.follow(() => shown().includes('appeared'));
    await harness.ask(/secret set --answer \w+-cancel/.exec(shown())[0]);
    await asked;
    let polls = 0;
    await harness.follow(() => ++polls > 5);
    expect(stepsOf(cardOf(harness))).toContain('working waiting for someone to enter smtp');
  });

  test('is requested after the merge, and not before', async () => {
    const harness = openGitHarness({ page: true });
    const card = await harness.ask(ask);
    expect(stepsOf(card)).toContain('waiting ask you to enter smtp, then write smtp to kv/media/jellyfin');
    expect(harness.gitHost.texts.join()).toContain('entered manually');
    expect(shownText(await harness.ask(bring))).toContain('has no key with that name');
    harness.gitHost.merge(1);
    await harness.follow(() => questions(harness).length === 1);
    expect(titles(harness)).toEqual(['media/jellyfin needs a value for “smtp”']);
    expect(harness.messages.map((each) => each.at(-1)?.actions)).toMatchObject([[{ command: bring }]]);
    expect(questions(harness)).toMatchObject([{ state: 'info', actions: undefined }]);
    expect(stepsOf(cardOf(harness)).slice(2)).toEqual([
      expect.stringMatching(/^done merged by kim as [0-9a-f]{7}$/),
      'working waiting for someone to enter smtp',
      'waiting deploy to the cluster',
      'waiting verify media/jellyfin in the cluster',
    ]);
    expect(harness.vault.writes).toEqual([]);
  });

  test('is requested once, even if another pod becomes the leader', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness);
    const next = openGitHarness({ over: harness, page: true });
    const looked = harness.gitHost.did.length;
    const edits = (): number => harness.messages[0]?.length ?? 0;
    const before = edits();
    harness.replies.clear();
    await next.follow(() => edits() > before);
    expect(questions(harness)).toEqual([]);
    // The Git host isn't asked again after the merge.
    expect(harness.gitHost.did).toHaveLength(looked);
  });

  test('goes live after it was entered on the page, and never leaks', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness);
    applied(harness, 'smtp');
    expect(await giveByPage(harness)).toMatchObject({
      state: 'written',
      title: '“smtp” in media/jellyfin was written as v8',
    });
    await harness.follow(() => cardOf(harness).state === 'success');
    expect(stepsOf(cardOf(harness)).slice(3)).toEqual([
      'done smtp was entered, and kv/media/jellyfin is now at v8',
      expect.stringMatching(/^done Flux applied /),
      'done media/jellyfin has v8',
    ]);
    expect(harness.vault.secrets.get(path)?.versions.at(-1)?.get('smtp')).toBe(brought);
    // The author was recorded when the value was entered, and is not overwritten.
    expect(harness.vault.secrets.get(path)?.custom['chatelaine-versions']).toMatch(/v8=U0ADMIN/);
    expect(everywhere(harness)).not.toContain(brought);
    expect([...harness.leases.stored.keys()].filter((name) => name.startsWith('proposal-'))).toEqual([]);
  });

  test('isn’t green if it is entered before the cluster reads it', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness);
    await giveByPage(harness);
    await expect
      .poll(() => harness.messages[1]?.at(-1))
      .toMatchObject({
        state: 'warning',
        title: 'Saved “smtp” in media/jellyfin before any ExternalSecret read it',
      });
    applied(harness, 'smtp');
    await harness.follow(() => cardOf(harness).state === 'success');
  });

  test('goes live after someone wrote it with the Vault CLI', async () => {
    const harness = openGitHarness();
    await merged(harness);
    applied(harness, 'smtp');
    const values = new Map([[KeyName.parse('smtp'), new SecretValue(brought)]]);
    await harness.vault.patch(path, values, 7);
    await harness.follow(() => cardOf(harness).state === 'success');
    expect(plainText(cardOf(harness).title)).toContain('“smtp” in media/jellyfin has been added');
    expect(everywhere(harness)).not.toContain(brought);
  });

  test('notes what a template renders while it is missing', async () => {
    const harness = openGitHarness({ page: true });
    harness.vault.put('media/plex', { claim: 'x' });
    harness.cluster.add(externalSecret('media/plex', ['media/plex']));
    const asked = 'secret new media/plex token smtp-password --category application --kind typed';
    const note = 'smtp-password will be empty in the Secret until someone enters its value';
    expect(shownText(await harness.ask(asked))).toContain(note);
    expect(harness.gitHost.texts.join().replaceAll('\\', '')).toContain(note);
    harness.gitHost.merge(1);
    await harness.follow(() => questions(harness).length === 1);
    expect(shownText(cardOf(harness))).toContain(note);
    expect(shownText(cardOf(harness))).toContain('Running apps aren’t affected in the meantime');
  });

  test('can be combined with generated values', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness, 'secret new media/jellyfin token --category application --typed smtp');
    applied(harness, 'token', 'smtp');
    expect((await giveByPage(harness)).state).toBe('written');
    await harness.follow(() => cardOf(harness).state === 'success');
    expect([...(harness.vault.secrets.get(path)?.versions.at(-1)?.keys() ?? [])]).toEqual(
      expect.arrayContaining(['smtp', 'token']),
    );
    expect(stepsOf(cardOf(harness))).toContain('done wrote v9 of kv/media/jellyfin to Vault');
  });

  test('is not awaited forever', async () => {
    const harness = openGitHarness({ page: true, expiryDays: 0 });
    await harness.proposals.list(call);
    const card = await harness.ask(ask);
    expect(card.state).toBe('waiting');
    harness.gitHost.merge(1);
    await harness.follow(() => stepsOf(cardOf(harness)).includes('failed no value was entered for smtp'));
  });

  test('is still awaited while Vault is unavailable', async () => {
    const harness = openGitHarness({ page: true });
    await harness.ask(ask);
    harness.vault.fails.set('keys', fault('vault-sealed'));
    harness.gitHost.merge(1);
    let looks = 0;
    await harness.follow(() => {
      looks += 1;
      if (looks < 10) expect([harness.messages.length, questions(harness)]).toEqual([1, []]);
      else harness.vault.fails.clear();
      return questions(harness).length === 1;
    });
  });
});

describe('a user-supplied value for a new secret', () => {
  const askNew = 'secret new media/jellyseerr token --category application --kind typed';
  const bringNew = 'secret set media/jellyseerr token';
  const appliedNew = (harness: GitHarness): void =>
    harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#token']));

  test('is verified together with the generated values', async () => {
    const harness = openGitHarness({ page: true });
    await harness.ask('secret new media/jellyseerr api-key --category application --typed token');
    harness.gitHost.merge(1);
    harness.cluster.add(
      externalSecret('media/jellyseerr', ['media/jellyseerr#token', 'media/jellyseerr#api-key']),
    );
    await harness.follow(() => questions(harness).length === 1);
    await giveByPage(harness, bringNew);
    const custom = () => harness.vault.secrets.get('media/jellyseerr')!.custom;
    await harness.follow(() => cardOf(harness).state === 'success');
    expect(custom()['chatelaine-proven']).toBe('v2');
  });

  test('says who has to act while the ExternalSecret is not applied', async () => {
    const harness = openGitHarness({ page: true });
    harness.flux.delay = { what: 'someone must sync it', needsPerson: true };
    await harness.ask(askNew);
    harness.gitHost.merge(1);
    await harness.follow(() => titles(harness)[0]?.includes('not applied yet') === true);
    expect(shownText(cardOf(harness))).toContain('Someone must sync it.');
  });

  test('is requested once Flux has applied the ExternalSecret, and creates the path', async () => {
    const harness = openGitHarness({ page: true });
    await harness.ask(askNew);
    harness.gitHost.merge(1);
    await harness.follow(() => harness.flux.asked.length > 0);
    expect(titles(harness)).toEqual(['New secret media/jellyseerr: merged, waiting for Flux']);
    appliedNew(harness);
    await harness.follow(() => questions(harness).length === 1);
    expect(harness.vault.writes).toEqual([]);
    // Until then, it is not reported as a failure.
    const ready = {
      status: 'False',
      reason: 'SecretSyncedError',
      message: 'could not get secret data',
    } as const;
    harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#token'], { ready }));
    const status = shownText(await harness.ask('secret status media/jellyseerr'));
    expect(status).toContain('media/jellyseerr is waiting for its first value');
    expect(status).toContain('To provide it, run /secret set');
    expect(shownText(await harness.ask('secret list media'))).toContain('is waiting for a value');
    appliedNew(harness);
    expect((await giveByPage(harness, bringNew)).state).toBe('written');
    await harness.follow(() => cardOf(harness).state === 'success');
    expect(harness.vault.secrets.get('media/jellyseerr')?.versions.at(-1)?.get('token')).toBe(brought);
    expect(everywhere(harness)).not.toContain(brought);
  });

  test.each([
    ['the reason', ` --reason ${brought}`, () => undefined],
    [
      'the pull request',
      '',
      ({ gitHost }: GitHarness) => {
        const read = gitHost.proposal.bind(gitHost);
        gitHost.proposal = async (number) => ({ ...(await read(number)), body: `It is ${brought}` });
      },
    ],
    [
      'the merged file',
      '',
      (harness: GitHarness) => {
        const branch = harness.gitHost.proposals()[0]?.branch ?? expect.fail('no proposal');
        const file = 'kubernetes/apps/media/jellyseerr/app/externalsecret.yaml';
        harness.gitHost.pushTo(branch, file, `${harness.gitHost.fileAt(branch, file)}# ${brought}\n`);
        harness.gitHost.approve('kim');
      },
    ],
  ])('is refused if %s contains it, because it is then public', async (_where, more, change) => {
    const harness = openGitHarness({ page: true });
    await harness.ask(`${askNew}${more}`);
    change(harness);
    harness.gitHost.merge(1);
    appliedNew(harness);
    await harness.follow(() => questions(harness).length === 1);
    await expect(giveByPage(harness, bringNew)).rejects.toMatchObject({
      code: 'value-leaks',
      problem: expect.stringContaining('where others can read it'),
    });
    expect(harness.vault.writes).toEqual([]);
  });
});

describe('while a value is awaited', () => {
  test('no one can generate a value instead', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness);
    const text = shownText(await harness.ask('secret new media/jellyfin smtp --category application'));
    expect(text).toContain('Only the value is still missing');
    expect(harness.vault.writes).toEqual([]);
  });

  test('a command without key names is ambiguous', async () => {
    const harness = openGitHarness({ page: true });
    harness.vault.overwrite(path, { 'api-key': 'x' });
    await merged(harness);
    const text = shownText(await harness.ask('secret set media/jellyfin'));
    expect(text).toContain('Vault has no value for smtp yet');
    expect(text).toContain('/secret set media/jellyfin smtp');
  });

  test('a value that a template names is accepted even long after the proposal', async () => {
    const harness = openGitHarness({ page: true });
    harness.cluster.add(
      externalSecret('media/whole', [], {
        reads: [{ path, how: 'extract' }],
        template: { takes: ['api-key', 'smtp'], settled: true },
      }),
    );
    expect((await giveByPage(harness, 'secret set media/whole smtp')).state).toBe('written');
    const refused = shownText(await harness.ask('secret set media/whole smtp-user'));
    expect(refused).toContain('kv/media/jellyfin has no key with that name');
    expect(refused).toContain('/secret new media/whole KEY --kind typed');
  });

  test('removing the secret ends the wait', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness);
    harness.vault.fails.set('keys', fault('vault-deleted'));
    await harness.follow(() => stepsOf(cardOf(harness)).includes('failed no value was entered for smtp'));
  });

  test('writing the generated values does not hide that it is missing', async () => {
    const harness = openGitHarness({ page: true, expiryDays: 0 });
    await harness.ask('secret new media/jellyfin token --category application --typed smtp');
    harness.gitHost.merge(1);
    applied(harness, 'token', 'smtp');
    await harness.follow(() => cardOf(harness).state === 'warning');
    expect(stepsOf(cardOf(harness))).toContain(
      'failed wrote v8 of kv/media/jellyfin to Vault; no value was entered for smtp',
    );
    expect(JSON.stringify(cardOf(harness).lines)).toContain('/secret set media/jellyfin smtp');
  });

  test('the permission to set it is checked when it is proposed', async () => {
    const harness = openGitHarness({
      page: true,
      grants: [grant(9, mediaPerson.id, ['propose'], ['media'], ['media/**'])],
    });
    expect(shownText(await harness.ask(ask, mediaPerson))).toContain('set secret values');
    expect(harness.gitHost.did).toEqual([]);
  });

  test('more than fifty keys need two requests', async () => {
    const harness = openGitHarness({ page: true });
    const names = Array.from({ length: 50 }, (_, at) => `a-name-of-some-length-${at}`).join(' ');
    const text = shownText(
      await harness.ask(`secret new media/jellyfin ${names} --typed smtp --category application`),
    );
    expect(text).toContain('Split them into two requests');
    const fifty = await harness.ask(`secret new media/jellyfin ${names} --category application --kind typed`);
    expect(fifty.state, shownText(fifty)).toBe('waiting');
  });
});

describe('a key that is not awaited', () => {
  test.each([
    ['if nothing reads it', 'secret set media/jellyfin other', 'has no key with that name'],
    [
      'if it is only part of the name of another property',
      'secret set media/jellyfin api-key.inner',
      'has no key with that name',
    ],
  ])('is refused %s', async (_what, line, why) => {
    const harness = openGitHarness({ page: true });
    applied(harness, 'api-key.inner');
    expect(shownText(await harness.ask(line))).toContain(why);
  });

  test('is accepted if an ExternalSecret reads it', async () => {
    const harness = openGitHarness({ page: true });
    applied(harness, 'smtp');
    expect((await giveByPage(harness)).state).toBe('written');
    expect(harness.vault.secrets.get(path)?.versions.at(-1)?.get('smtp')).toBe(brought);
  });

  test('needs the same permission as any value', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness);
    expect(shownText(await harness.ask(bring, mediaPerson))).toMatch(/permission to set secret values/);
  });
});

describe('a value that was merged but could not be written', () => {
  const generated = 'secret new media/jellyfin another --category application';

  test('is written when it is requested again, without another proposal', async () => {
    const harness = openGitHarness();
    await harness.ask(generated);
    harness.vault.fails.set('patch', fault('vault-denied', 'the policy does not allow it'));
    harness.gitHost.merge(1);
    await harness.follow(() => cardOf(harness).state === 'warning');
    expect(JSON.stringify(cardOf(harness).lines)).toContain('run the same `/secret new` command again');
    harness.vault.fails.clear();
    applied(harness, 'another');
    const card = await harness.ask(generated);
    expect(card.state, shownText(card)).toBe('success');
    expect(stepsOf(card)).toEqual([
      expect.stringMatching(/^done already merged in [0-9a-f]{7}$/),
      'done wrote v8 of kv/media/jellyfin to Vault',
      expect.stringMatching(/^done Flux applied /),
      'done media/jellyfin has v8',
    ]);
    expect(harness.gitHost.did.filter((did) => did.startsWith('open'))).toEqual(['open #1']);
  });

  test('needs /secret set if it is user-supplied', async () => {
    const harness = openGitHarness({ page: true });
    await merged(harness);
    expect(shownText(await harness.ask(ask))).toContain('/secret set media/jellyfin smtp');
  });
});
