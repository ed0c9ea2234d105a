import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { BranchName } from '../../../../src/core/names/git.ts';
import type { CardChange } from '../../../../src/core/ports/surface.ts';
import type { Role } from '../../../../src/engine/leader-election.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { type GitHarness, openGitHarness, readByName } from '../../../support/git-harness.ts';
import { admin, grant, shownText, syncPerson } from '../../../support/harness.ts';
import { waitingSecret } from '../first-values/new-app.ts';

/* What was merged goes on in Vault only if somebody other than the requester (ada on the Git host) has approved it. */

const add = 'secret new media/jellyfin another-key --category application';
const remove = 'secret remove media/plex --confirm';
const cardOf = (harness: GitHarness): Card => harness.messages[0]?.at(-1) as Card;
const titleOf = (harness: GitHarness): string => plainText(cardOf(harness).title);

async function proposed(
  line: string,
  options: Parameters<typeof openGitHarness>[0] = {},
): Promise<GitHarness> {
  const harness = openGitHarness(options);
  harness.vault.put('media/plex', { claim: 'x' });
  harness.cluster.add(externalSecret('media/plex', ['media/plex']));
  await harness.ask(line);
  return harness;
}

/** Simulates Flux applying the merged change. */
function applied(harness: GitHarness): void {
  harness.cluster.external.delete('media/plex');
  harness.cluster.add(
    externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#another-key']),
  );
}

/** Waits until the leader has checked the proposal several times. */
async function lookedAt(harness: GitHarness): Promise<void> {
  const before = harness.gitHost.looks;
  await harness.follow(() => harness.gitHost.looks > before + 3);
}

describe.each([
  [
    'adds a property',
    add,
    'Add another-key to media/jellyfin',
    'Nothing will be written to Vault in the meantime.',
  ],
  ['removes a secret', remove, 'Remove media/plex', 'Nothing will be deleted from Vault in the meantime.'],
])('a merge that %s', (_what, line, subject, held) => {
  test('by the requester alone changes nothing in Vault until someone else approves it', async () => {
    const harness = await proposed(line);
    harness.gitHost.merge(1, 'ada');
    applied(harness);
    await lookedAt(harness);
    expect(titleOf(harness)).toBe(`${subject}: merged, but not approved`);
    expect(shownText(cardOf(harness))).toMatch(
      /@U0MEDIA can still approve it by commenting .*: \/approve [0-9a-f]{40}/,
    );
    expect(shownText(cardOf(harness))).toContain(held);
    expect(harness.messages).toHaveLength(2);
    expect(harness.vault.writes).toEqual([]);
    harness.gitHost.approveByComment('ada');
    await lookedAt(harness);
    expect(harness.vault.writes).toEqual([]);
    harness.gitHost.approveByComment('kim');
    await harness.follow(() => cardOf(harness).state === 'success');
    expect(harness.vault.writes).not.toEqual([]);
  });

  test('changes nothing in Vault if the requester has since lost the permission', async () => {
    const before = openGitHarness({ grants: [grant(9, syncPerson.id, ['propose', 'remove'], ['*'])] });
    before.vault.put('media/plex', { claim: 'x' });
    before.cluster.add(externalSecret('media/plex', ['media/plex']));
    expect((await before.ask(line, syncPerson)).state).toBe('waiting');
    const harness = openGitHarness({ over: before });
    harness.gitHost.merge(1);
    applied(harness);
    await harness.follow(() => harness.replies.size > 0);
    await harness.operations.close();
    expect(shownText(cardOf(harness))).toMatch(/ou don’t have permission to (?:add or edit secrets|remove)/);
    expect(harness.vault.writes).toEqual([]);
  });

  test('into another branch counts once the base has it', async () => {
    const harness = await proposed(line);
    harness.gitHost.approve('kim');
    const commit = harness.gitHost.merge(1, 'kim', BranchName.parse('dev'));
    applied(harness);
    await lookedAt(harness);
    expect(titleOf(harness)).toBe(`${subject}: merged, but not into main`);
    expect(harness.vault.writes).toEqual([]);
    harness.gitHost.take(commit);
    await harness.follow(() => cardOf(harness).state === 'success');
  });
});

test('a merge approves the bot’s commit, but not a commit that someone pushed on top', async () => {
  const harness = await proposed(add);
  harness.gitHost.merge(1);
  applied(harness);
  await harness.follow(() => cardOf(harness).state === 'success');
  expect(shownText(cardOf(harness))).toContain('approved by kim');

  const changed = await proposed(add);
  const branch = changed.gitHost.proposals()[0]?.branch ?? expect.fail('no proposal');
  changed.gitHost.approve('kim');
  changed.gitHost.pushTo(branch, 'kubernetes/theirs.yaml', 'kind: ConfigMap\n');
  changed.gitHost.merge(1);
  applied(changed);
  await lookedAt(changed);
  expect(titleOf(changed)).toContain('merged, but not approved');
  expect(changed.vault.writes).toEqual([]);
});

test('no other command can set the first value of an unapproved secret', async () => {
  const harness = await proposed(add);
  harness.gitHost.merge(1, 'ada');
  applied(harness);
  const commands = ['secret rotate media/jellyfin another-key', 'secret set media/jellyfin another-key'];
  const answers = async () => Promise.all(commands.map(async (line) => shownText(await harness.ask(line))));
  const refusal = expect.stringContaining('until someone else approves pull request #1');
  expect(await answers()).toEqual([refusal, refusal]);
  await lookedAt(harness);
  expect(await answers()).toEqual([refusal, refusal]);
  expect(harness.vault.writes).toEqual([]);
});

test('a secret that was merged and reverted gets no value', async () => {
  const harness = await proposed(add);
  harness.gitHost.merge(1);
  harness.gitHost.put('kubernetes/apps/media/jellyfin/app/externalsecret.yaml', readByName);
  await harness.follow(() => titleOf(harness).includes('merged'));
  expect(titleOf(harness)).toBe(
    'Add another-key to media/jellyfin: merged, but the change is no longer in main',
  );
  expect(harness.vault.writes).toEqual([]);
  expect(plainText((await harness.ask(add)).title)).toContain('waiting for approval');
});

test('a secret that is already in Git is written only for a user with write permission on its path', async () => {
  const harness = openGitHarness({ grants: [grant(3, syncPerson.id, ['propose'], ['media'])] });
  harness.gitHost.put(
    'kubernetes/apps/media/jellyfin/app/externalsecret.yaml',
    `${readByName}${readByName.slice(readByName.indexOf('    - secretKey')).replaceAll('api-key', 'another-key')}`,
  );
  expect(shownText(await harness.ask(add, syncPerson))).toContain(
    'You don’t have permission to rotate secrets',
  );
  expect(harness.vault.writes).toEqual([]);
});

test('a leader that was paused leaves the message to the next leader', async () => {
  const lead = { role: 'leader' as Role };
  const wanted: (boolean | undefined)[] = [];
  const harness = openGitHarness({
    role: () => lead.role,
    through: (port, target) =>
      port !== 'surface'
        ? target
        : new Proxy(target, {
            get: (of, key) => {
              const member: unknown = Reflect.get(of, key);
              if (key !== 'update' || typeof member !== 'function') return member;
              return (...given: [unknown, Card, CardChange?]): unknown => {
                if (given[2]?.isStillWanted !== undefined) {
                  wanted.push(given[2].isStillWanted());
                  lead.role = 'follower';
                  wanted.push(given[2].isStillWanted());
                }
                return member.apply(of, given);
              };
            },
          }),
  });
  await harness.ask(add);
  wanted.length = 0;
  lead.role = 'leader';
  harness.gitHost.approve('kim');
  await harness.follow(() => wanted.length > 0);
  expect(wanted.slice(0, 2)).toEqual([true, false]);
});

test('a user with the bot’s own Git host account can’t approve by reviewing or merging', async () => {
  const harness = await proposed(add);
  const { bot } = await harness.gitHost.info();
  harness.gitHost.approve(bot);
  harness.gitHost.merge(1, bot);
  applied(harness);
  await lookedAt(harness);
  expect(titleOf(harness)).toContain('merged, but not approved');
  expect(harness.vault.writes).toEqual([]);
});

describe('a sole admin', () => {
  const alone = { approval: 'anybody', people: new Map([[admin.id, ['ada']]]) } as const;
  const stepsOf = (harness: GitHarness): readonly string[] =>
    (cardOf(harness).steps ?? []).map(({ state, text }) => `${state} ${plainText(text)}`);

  test('approves by merging, and no message has a warning', async () => {
    const harness = await proposed(add, alone);
    expect(titleOf(harness)).toBe('Add another-key to media/jellyfin: ready to merge');
    const head = harness.gitHost.proposals()[0]?.head ?? '';
    await lookedAt(harness);
    expect(harness.gitHost.statusOf(head, 'chatelaine/second-person')).toBeUndefined();
    harness.gitHost.merge(1, 'ada');
    applied(harness);
    await harness.follow(() => cardOf(harness).state === 'success');
    expect(stepsOf(harness)).toContainEqual(expect.stringMatching(/^done merged by you as [0-9a-f]{7}$/));
    expect(harness.messages.flat().filter(({ state }) => state === 'warning')).toEqual([]);
  });

  test('can unblock an unapproved merge by changing the approval setting afterwards', async () => {
    const before = await proposed(add);
    before.gitHost.merge(1, 'ada');
    applied(before);
    await before.follow(() => titleOf(before).includes('merged, but not approved'));
    const harness = openGitHarness({ ...alone, over: before });
    await harness.follow(() => harness.vault.writes.length > 0);
  });

  test('closes a pull request without any mention of approval', async () => {
    const harness = await proposed(add, alone);
    await harness.gitHost.closeProposal(1);
    await harness.follow(() => titleOf(harness).includes('was not added'));
    expect(stepsOf(harness)).toEqual(['done pull request #1 opened']);
  });
});

test('a merge that no one approves in time expires without a write', async () => {
  const harness = await proposed(add, { expiryDays: 0 });
  harness.gitHost.merge(1, 'ada');
  const call = { signal: timeoutSignal(5_000), requestId: 'x' };
  await harness.follow(async () => (await harness.proposals.list(call)).length === 0);
  expect(titleOf(harness)).toBe('Add another-key to media/jellyfin: merged, but not approved in time');
  expect(harness.vault.writes).toEqual([]);
});

test('a held removal ends once it is reverted, without advice to destroy the values', async () => {
  const harness = await proposed('secret remove media/jellyfin --confirm');
  harness.gitHost.merge(1, 'ada');
  await lookedAt(harness);
  harness.gitHost.put('kubernetes/apps/media/jellyfin/app/externalsecret.yaml', readByName);
  await harness.follow(() => titleOf(harness).includes('no longer in main'));
  expect(shownText(cardOf(harness))).not.toContain('metadata delete');
});

test.each(['ada', 'kim'])(
  'a new secret that %s has merged stops waiting once one of its keys is taken out',
  async (by) => {
    const harness = await proposed('secret new media/jellyseerr cookie DB_PORT');
    harness.gitHost.merge(1, by);
    await lookedAt(harness);
    const file = 'kubernetes/apps/media/jellyseerr/app/externalsecret.yaml';
    harness.gitHost.put(
      file,
      readByName.replaceAll('jellyfin', 'jellyseerr').replaceAll('api-key', 'DB_PORT'),
    );
    await harness.follow(() => titleOf(harness).includes('no longer in main'));
    expect(harness.vault.secrets.has('media/jellyseerr')).toBe(false);
  },
);

test('a request that waits for a value ends once its secret has been removed, together with the path', async () => {
  const harness = await proposed('secret new media/jellyfin DB_PORT --category application');
  harness.gitHost.merge(1);
  await harness.follow(() => titleOf(harness).includes('needs a value'));
  harness.gitHost.put('kubernetes/apps/media/jellyfin/app/externalsecret.yaml', readByName);
  harness.vault.fails.set('keys', fault('vault-deleted'));
  await harness.follow(() => !titleOf(harness).includes('needs a value'));
  expect(titleOf(harness)).toContain('no longer in main');
});

test('a key that a held merge has put into Git leads to the approval, and not to `set`', async () => {
  const line = 'secret new media/jellyfin DB_PORT --category application';
  const harness = await proposed(line);
  harness.gitHost.merge(1, 'ada');
  expect(shownText(await harness.ask(line))).toContain('until someone else approves pull request #1');
});

test('the notice of a held merge ends, although Slack’s responses to it were lost', async () => {
  const notices = new Map<string, object>();
  const loseResponses = (surface) => ({
    ...surface,
    async show(place, card, call, name) {
      if (!name?.endsWith('is held')) return surface.show(place, card, call, name);
      if (!notices.has(name)) notices.set(name, await surface.show(place, card, call, name));
      if (card.state === 'warning') throw fault('slack-unreachable');
      return notices.get(name);
    },
  });
  const harness = await proposed(add, {
    through: (port, target) => (port === 'surface' ? loseResponses(target) : target),
  });
  harness.gitHost.merge(1, 'ada');
  applied(harness);
  await harness.follow(() => notices.size > 0);
  harness.gitHost.approveByComment('kim');
  await harness.follow(() => cardOf(harness).state === 'success');
  expect(plainText(harness.messages[1].at(-1).title)).toContain('no longer on hold');
});

test('a closed pull request isn’t listed while Slack has yet to take the reply about it', async () => {
  const reply = () => Promise.reject(fault('slack-unreachable'));
  const harness = await proposed(add, {
    through: (port, target) => (port === 'surface' ? { ...target, reply } : target),
  });
  expect(shownText(await harness.ask('secret status media/jellyfin'))).toContain('#1');
  await harness.gitHost.closeProposal(1);
  await harness.follow(() => titleOf(harness).includes('was not added'));
  expect(shownText(await harness.ask('secret status media/jellyfin'))).not.toContain('#1');
});

test('the old values of an app are still found while its pull request waits', async () => {
  const harness = await proposed('secret new media/jellyseerr SESSION_SECRET');
  harness.vault.put('old/jellyseerr', { SESSION_SECRET: 'x' });
  harness.cluster.add(waitingSecret('media/jellyseerr', ['media/jellyseerr#SESSION_SECRET']));
  const text = shownText(await harness.ask('secret new media/jellyseerr'));
  expect(text).toContain('gets its first values from a pull request');
  expect(text).toContain('may already be at kv/old/jellyseerr');
});

test('a second pull request doesn’t add a key that a held merge adds', async () => {
  const harness = await proposed(add);
  harness.gitHost.merge(1, 'ada');
  await lookedAt(harness);
  const text = shownText(await harness.ask('secret new media/jellyfin another-key cookie'));
  expect(text).toMatch(/isn’t approved yet.*\/approve [0-9a-f]{40}/s);
});
