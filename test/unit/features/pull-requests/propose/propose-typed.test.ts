import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { isKnownError } from '../../../../../src/core/errors.ts';
import { SecretValue } from '../../../../../src/core/secret-value.ts';
import type { ValueOutcome } from '../../../../../src/keys/values/request.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';
import { admin, shownText } from '../../../../support/harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const brought = 'CANARY-brought-55e0';
const ask = 'secret new media/jellyseerr api-key --category bootstrap --kind typed';
const encrypted = 'kubernetes/apps/media/jellyseerr/app/secret.sops.yaml';

const lastOf = (harness: GitHarness): Card => harness.messages.at(-1)?.at(-1) as Card;
const branchOf = (harness: GitHarness): string =>
  harness.gitHost.branches().find((each) => each !== 'main') ?? '';

async function linkFor(harness: GitHarness, line: string, actor = admin): Promise<string> {
  const card = await harness.ask(line, actor);
  const url = card.links?.[0]?.url;
  if (url === undefined) throw new Error(`no link: ${shownText(card)}`);
  return url.split('/').at(-1) ?? '';
}

/** Simulates submitting the form on the page. */
async function bring(harness: GitHarness, token: string, value = brought): Promise<ValueOutcome> {
  const found = await harness.store.find(token, call);
  if (found === undefined || !(await harness.store.spend(token, call))) throw new Error('the link is used');
  // The request itself has a journal, which ended with the link.
  await harness.operations.claim({ id: found.request.requestId, ...found.request });
  const values = new Map(found.request.fields.map((name) => [name, new SecretValue(value)]));
  return harness.take({ request: found.request, values }, call);
}

/** Everything that leaves the bot, except what goes to Vault. */
function everywhere(harness: GitHarness): string {
  return JSON.stringify([
    harness.gitHost.texts,
    harness.messages,
    harness.log,
    [...harness.leases.stored.values()],
  ]);
}

function expectNothing(harness: GitHarness): void {
  expect(harness.vault.writes).toEqual([]);
  expect(harness.gitHost.did).toEqual([]);
  expect([...harness.leases.stored.keys()].filter((name) => !name.startsWith('value-'))).toEqual([]);
}

describe('a value that a person enters for a file in Git', () => {
  test('is requested with a link, and nothing starts without it', async () => {
    const harness = openGitHarness({ page: true });
    const text = shownText(await harness.ask(`${ask} --reason vendor`));
    expect(text).toContain('Enter api-key in media/jellyseerr');
    expect(text).toContain('the request is cancelled and no pull request is opened');
    expect(harness.messages).toEqual([]);
    expectNothing(harness);
  });

  test('is encrypted, and then proposed', async () => {
    const harness = openGitHarness({ page: true });
    const token = await linkFor(harness, ask);
    expect((await harness.store.find(token, call))?.request.subject).toMatchObject({
      where: encrypted,
      into: 'git',
    });
    expectNothing(harness);
    expect(await bring(harness, token)).toMatchObject({
      state: 'written',
      title: 'api-key in media/jellyseerr was encrypted for the cluster and added to the pull request',
    });
    expect(harness.gitHost.fileAt(branchOf(harness), encrypted)).toMatch(/^ +api-key: ENC\[AES256_GCM,/m);
    expect(harness.vault.writes).toEqual([]);
    expect(everywhere(harness)).not.toContain(brought);
  });

  test('is refused if the reason contains it', async () => {
    const harness = openGitHarness({ page: true });
    const line = `${ask} --reason ${brought}`;
    const outcome = await bring(harness, await linkFor(harness, line)).catch((error: unknown) => error);
    const leaks = isKnownError(outcome, 'value-leaks') || (outcome as ValueOutcome).state === 'refused';
    expect(leaks).toBe(true);
    expect(JSON.stringify(outcome)).not.toContain(brought);
    expect(harness.vault.writes).toEqual([]);
    expect(harness.gitHost.did).toEqual([]);
  });

  test.each(['jellyseerr', '5055'])('can be short, or appear in the names: %s', async (value) => {
    const harness = openGitHarness({ page: true });
    expect((await bring(harness, await linkFor(harness, ask), value)).state).toBe('written');
    await expect.poll(() => plainText(lastOf(harness).title)).toContain('waiting for approval');
  });

  test('is refused if someone has taken the name in the meantime', async () => {
    const harness = openGitHarness({ page: true });
    const token = await linkFor(harness, ask);
    await harness.ask('secret new media/jellyseerr other --category bootstrap');
    await expect(bring(harness, token)).rejects.toMatchObject({ code: 'manifest-exists' });
  });

  test('is only requested if the rest of the plan is possible', async () => {
    const harness = openGitHarness({ page: true });
    harness.gitHost.put('kubernetes/apps/home/vikunja/app/kustomization.yaml', 'resources: []\n');
    const refused = await harness.ask(ask.replace('media/jellyseerr', 'home/vikunja'));
    expect(refused.state).toBe('failure');
    expect(JSON.stringify(refused)).toMatch(/rule/);
    expect([...harness.leases.stored.keys()]).toEqual([]);
  });
});

test('a value for a file in Git can’t be entered without the one-time page', async () => {
  const harness = openGitHarness();
  const card = await harness.ask(ask);
  expect(card.state).toBe('failure');
  expect(JSON.stringify(card)).toContain('must be entered on a one-time web page');
  expectNothing(harness);
});
