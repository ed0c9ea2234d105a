/** The histories that the explorer in test/scenarios/model has no move or world for. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { enterValue, openWithLogins } from '../../../support/fake-logins.ts';
import { newestValue } from '../../../support/fake-worker.ts';
import { shownText } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/jellyfin';
const rotate = `secret rotate ${path} api-key`;
const leaked = `secret leaked ${path} --confirm`;

function open(server, check = {}) {
  const opened = openWithLogins(server, { page: true });
  const { harness, logins } = opened;
  onTestFinished(() => harness.operations.close());
  logins.checks = logins.checks.map((each) => ({ ...each, ...check }));
  async function todo() {
    const { facts } = await harness.run(harness.read('secret todo'));
    return facts().todo.flatMap((each) => (each.path === path ? `${each.kind} ${each.next}` : []));
  }
  return { ...opened, todo, custom: () => harness.vault.secrets.get(path).custom };
}

test('a person can close a leak whose version was deleted before its test', async () => {
  const { harness, logins, todo } = open('replaces');
  logins.nextAnswers.push('accepted', 'unexpected');
  await harness.ask(leaked);
  await harness.vault.deleteVersions(path, [7]);
  expect((await harness.ask(`secret sync ${path}`)).state).toBe('success');
  expect(await todo()).toEqual(['leaked revoke']);
  await harness.ask(`secret mark-revoked ${path} api-key`);
  expect(await todo()).toEqual([]);
});

test('a leaked value that the check already refused while it was in use has to be marked as revoked', async () => {
  const { harness, logins, todo } = open('replaces');
  logins.valid.clear();
  expect((await harness.ask(leaked)).state).toBe('warning');
  expect(harness.vault.store.read(path, 7).deleted).not.toBe(true);
  expect(await todo()).toEqual(['leaked revoke']);
});

test('the advice to revoke a token warns that the new one may be the same', async () => {
  const { harness, logins } = open('ignores', { isExternal: true });
  logins.valid.add('second');
  expect(wordsOf(await enterValue(harness, 'second'))).toContain('unless you entered the same value again');
});

describe('an upgrade from 0.3.0', () => {
  /** That release stores no evidence, and five fields of a test. It verified the path with another key's rotation. */
  function asEarlierRelease(custom, old) {
    delete custom['chatelaine-evidence'];
    const fields = custom['chatelaine-login-tests'].split('|').slice(0, 5);
    custom['chatelaine-login-tests'] = fields.with(2, old).join('|');
    custom['chatelaine-proven'] = 'v8';
  }

  test.each([
    ['accepted', ['leaked sync']],
    ['refused', ['leaked-versions delete']],
    ['', ['leaked-versions delete']],
  ])('after a test whose answer to the leaked value was "%s" leaves %j to do', async (old, work) => {
    const { harness, todo, custom } = open('adds');
    await harness.ask(leaked);
    asEarlierRelease(custom(), old);
    expect(await todo()).toEqual(work);
  });

  test('notices that one of its pods has seen the leaked value refused', async () => {
    const { harness, todo, custom } = open('adds');
    await harness.ask(leaked);
    const evidence = custom()['chatelaine-evidence'];
    asEarlierRelease(custom(), 'refused');
    custom()['chatelaine-evidence'] = evidence;
    expect(await todo()).toEqual(['leaked-versions delete']);
  });
});

test('a value that was refused once, and applied later, is covered by a leak', async () => {
  const { harness, logins, todo } = open('ignores');
  await harness.ask(`${rotate} --no-rollback`);
  logins.valid = new Set([newestValue(harness, path), 'third']);
  await enterValue(harness, 'third');
  harness.cluster.onRollOut = () => logins.valid.add(newestValue(harness, path)).delete('third');
  expect((await harness.runAnyway(`secret leaked ${path}`)).state).toBe('warning');
  expect(await todo()).toContain('leaked sync');
});

describe('a server with a known lockout', () => {
  test('that refuses both values is orange, and nothing is undone', async () => {
    const { harness, logins } = open('replaces', { type: 'argocd' });
    logins.nextAnswers.push('accepted', 'refused', 'refused');
    const card = await harness.ask(rotate);
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('The account may be locked');
    expect(harness.vault.store.entry(path).current).toBe(8);
  });

  test('isn’t locked by several commands in a row', async () => {
    const { harness, logins } = open('ignores', { type: 'grafana' });
    await harness.ask(`${rotate} --no-rollback`);
    let card;
    for (let count = 0; count < 6; count += 1) card = await harness.ask(`secret sync ${path}`);
    expect(logins.answers.filter((each) => each === 'refused')).toHaveLength(4);
    expect(wordsOf(card)).toContain('could lock the account');
  });
});

test('a write that drops the last working version asks, and names that version', async () => {
  const { harness } = open('ignores');
  await harness.ask(`${rotate} --no-rollback`);
  const { metadata } = harness.vault;
  harness.vault.metadata = async (...given) => ({
    ...(await metadata.apply(harness.vault, given)),
    maxVersions: 4,
  });
  for (const cas of [8, 9])
    harness.vault.store.write(path, { data: { 'api-key': `typo-${cas}` }, cas, who: 'someone' });
  expect(shownText(await harness.ask(rotate))).toContain('drops v7 with this write');
});
