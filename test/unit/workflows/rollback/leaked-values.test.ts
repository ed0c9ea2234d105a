/** A leaked value only comes back if a person asks for it, and then never as a success. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { exitCodeOf, reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { readChanges } from '../../../../src/keys/metadata/changes.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { openWithIssuers } from '../../../support/fake-issuers.ts';
import { fault } from '../../../support/fake-vault.ts';
import { newestValue, rejectNewValues } from '../../../support/fake-worker.ts';
import { canary } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/app';
const rotatePassword = `secret rotate ${path} password --location vault-only`;

/** `leaked` replaces api-key, and leaves the password because its location is unknown. */
function open(custom: Record<string, string> = {}) {
  const { harness, issuers } = openWithIssuers({ settings: { rotationsPerDay: 1000 } });
  onTestFinished(() => harness.operations.close());
  harness.vault.put(
    path,
    { 'api-key': canary, password: canary },
    { 'chatelaine-proven': 'v7', 'chatelaine-locations': 'api-key=vault-only', ...custom },
  );
  harness.cluster.add(externalSecret(path, [path]));
  harness.cluster.run(workload(path));
  const ask = async (line: string): Promise<string> => wordsOf(await harness.ask(line));
  async function report(line: string) {
    const parsed = harness.read(line);
    if (parsed.kind !== 'ready') throw new Error(wordsOf(parsed.card));
    return reportAnswer(parsed.command, await harness.run(parsed));
  }
  return { harness, issuers, ask, report };
}

test.each([`${path} password`, 'media/ap* --confirm'])(
  'rotate %s offers no undo to a leaked value, however often it fails',
  async (scope) => {
    const { harness } = open({ 'chatelaine-leaked': 'v7', 'chatelaine-locations': 'password=vault-only' });
    rejectNewValues(harness, path, 'password');
    for (const run of [
      () => harness.ask(`secret rotate ${scope}`),
      () => harness.runAnyway(rotatePassword),
    ]) {
      const before = newestValue(harness, path, 'password');
      const card = await run();
      expect(newestValue(harness, path, 'password'), wordsOf(card)).not.toBe(before);
      expect(card.state).toBe('failure');
      expect(JSON.stringify(card)).not.toContain('secret undo');
    }
  },
);

describe('an automatic rollback', () => {
  test.each([
    ['a rotation of another key', false, false],
    ['a write by someone else', true, false],
    ['a write by someone else, and a rotation that can’t be recorded', true, true],
  ])('doesn’t restore a leaked value that outlasted %s', async (_what, isOverwritten, isUnrecorded) => {
    const { harness, ask } = open();
    rejectNewValues(harness, path, 'password');
    await ask(`secret leaked ${path} --confirm`);
    if (isOverwritten) harness.vault.overwrite(path, { 'api-key': 'other', password: canary });
    if (isUnrecorded) harness.vault.fails.set('annotate', fault('vault-denied'));
    const result = await ask(rotatePassword);
    expect(result).toContain('because the old value was reported as leaked');
    expect(result).not.toContain('secret undo');
    expect(newestValue(harness, path, 'password')).not.toBe(canary);
  });

  test('doesn’t restore a value that has outlasted an early release’s mark', async () => {
    const { harness, ask } = open({ 'chatelaine-leaked': 'v7' });
    await ask(`secret rotate ${path} api-key`);
    rejectNewValues(harness, path, 'password');
    expect(await ask(rotatePassword)).toContain('because the old value was reported as leaked');
  });

  test('doesn’t restore a replaced leak that someone else may have brought back', async () => {
    const { harness, ask } = open();
    await ask(`secret leaked ${path} --confirm`);
    harness.vault.fails.set('deleteVersions', fault('vault-denied'));
    await ask(rotatePassword);
    harness.vault.overwrite(path, { 'api-key': 'other', password: canary });
    await ask(`secret rotate ${path} api-key`);
    rejectNewValues(harness, path, 'password');
    expect(await ask(rotatePassword)).toContain('because the old value was reported as leaked');
  });

  test('restores a clean value next to a leaked one that is in use anyway', async () => {
    const { harness, ask } = open();
    await ask(`secret leaked ${path} --confirm`);
    await harness.runAnyway(`secret sync ${path} --delete-leaked`);
    harness.vault.overwrite(path, { 'api-key': canary, password: canary });
    rejectNewValues(harness, path, 'api-key');
    expect(await ask(`secret rotate ${path} api-key`)).toContain('Undid the rotation of api-key');
    expect(await ask(`secret todo ${path}`)).toMatch(/password.*leak/);
  });
});

describe('undo', () => {
  test('lists a restored value that came between two leaked ones', async () => {
    const leaked = 'leaked:2020-01-01T00:00:00.000Z';
    const values = `api-key=1-3|${leaked}|replacedIn:4|revoke:no,api-key=7-7|${leaked}`;
    const { ask, harness } = open({ 'chatelaine-leaked': 'v7', 'chatelaine-values': values });
    expect(wordsOf(await harness.runAnyway(`secret undo ${path} --version 5 --from 7 --confirm`))).toContain(
      'Undid',
    );
    expect(await ask(`secret todo ${path}`)).toContain(`Replace api-key in ${path}: its value has leaked`);
  });

  test('names a leaked value that a later version kept, and exits with 3', async () => {
    const { harness, ask, report } = open();
    await ask(`secret leaked ${path} --confirm`);
    harness.vault.fails.set('deleteVersions', fault('vault-denied'));
    expect(await ask(rotatePassword)).toContain('Couldn’t delete the leaked versions');
    const warning = 'password in v8 was reported as leaked';
    expect(await ask(`secret undo ${path}`)).toContain(warning);
    const question = await report(`secret undo ${path} --confirm`);
    const result = await report(`secret undo ${path} --confirm --plan ${question.result.plan.id}`);
    expect(wordsOf(result)).toContain(warning);
    expect(exitCodeOf(result)).toBe(3);
    expect(await ask(`secret todo ${path}`)).toMatch(/password.*leak/);
  });

  test('is orange if it enables a leaked S3 key', async () => {
    const { harness, ask } = open();
    rejectNewValues(harness, 'media/backups', 's3-key');
    await ask('secret leaked media/backups --confirm');
    const card = await harness.runAnyway('secret undo media/backups --confirm');
    expect(card.state).toBe('warning');
    expect(plainText(card.title)).toBe(
      'Undid the changes to media/backups since v7, but a leaked value is back in use',
    );
  });

  test('is orange if it restores an expired value', async () => {
    const { harness, ask } = open({ 'chatelaine-values': 'api-key=1-7|expires:2001-01-01' });
    await ask(`secret rotate ${path} api-key`);
    const card = await harness.runAnyway(`secret undo ${path} --confirm`);
    expect(plainText(card.title)).toContain('but an expired value is back in use');
  });

  test('is green if it returns from a leaked copy to the clean version', async () => {
    const { harness, ask } = open({
      'chatelaine-leaked': 'v7',
      'chatelaine-values': 'api-key=1-7|leaked:2001-01-01T00:00:00Z',
    });
    await ask(`secret rotate ${path} api-key`);
    expect(wordsOf(await harness.runAnyway(`secret undo ${path} --confirm`))).toContain(
      'v7 was reported as leaked',
    );
    const card = await harness.ask(`secret undo ${path} --version 8 --confirm`);
    expect(card.state).toBe('success');
    expect(await ask(`secret todo ${path}`)).toMatch(/^1 item needs attention\nDelete the leaked versions/);
  });
});

test('a leak stays open if the database is down, and the bot knows its own restore', async () => {
  const { harness, issuers, ask } = open();
  issuers.fail('apply', 'issuer-unreachable');
  await ask('secret leaked media/wiki --confirm');
  const todo = await ask('secret todo media/wiki');
  expect(todo).toContain('leak');
  expect(todo).not.toContain('outside Chatelaine');
  const { custom } = harness.vault.secrets.get('media/wiki')!;
  expect([...readChanges({ custom }).values()].map(({ action }) => action)).toEqual(['rotate', 'rollback']);
});
