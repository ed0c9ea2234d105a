/** `secret status` speaks of the named secret, and counts the other readers of its path. */

import { expect, test } from 'vitest';
import { exitCodeOf, reportAnswer } from '../../../../../src/interfaces/terminal/result.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { admin, mediaPerson, openHarness, shownText } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const path = 'media/backups';
const hoursAgo = (hours: number) => Date.now() - hours * 3_600_000;
const running = { runningSince: Date.now() };
const crashing = {
  runningSince: undefined,
  restartCount: 3,
  lastExit: { exitCode: 7, isOutOfMemory: false, startedAt: hoursAgo(0.2), finishedAt: hoursAgo(0.1) },
};
const denied = { ready: { status: 'False', reason: 'SecretSyncedError', message: 'permission denied' } };

/** Each app is `[name, its container, its ExternalSecret's fields]`. Without a container, it has no workload. */
function open(...apps) {
  const harness = openHarness();
  harness.vault.put(path, { token: 'x' });
  for (const [name, container, fields] of apps) {
    harness.cluster.add(externalSecret(name, [`${path}#token`], fields));
    if (container === undefined) continue;
    harness.cluster.run(workload(name));
    harness.cluster.containers.set(name, container);
  }
  return harness;
}

test('names only its own unused Secret, even if a search of all readers leaves it out', async () => {
  const names = Array.from({ length: 60 }, (_, index) => `media/app${index + 10}`);
  const card = await open(...names.map((name) => [name])).ask('secret status media/app69');
  expect(card.state).toBe('success');
  expect(wordsOf(card)).toContain('no workload that uses Secret media/app69');
  expect(wordsOf(card)).toContain('59 other ExternalSecrets read from the same place in Vault.');
  expect(wordsOf(card).replaceAll('media/app69', '')).not.toMatch(/media\/app|more Secrets/);
});

test('a neighbour’s crash keeps its colour, exit code and entry, but isn’t the subject', async () => {
  const harness = open(['media/books', running], ['media/comics', crashing]);
  const parsed = harness.read('secret status media/books', admin);
  const answer = reportAnswer(parsed.command, await harness.run(parsed, admin));
  expect(answer.state).toBe('failure');
  expect(exitCodeOf(answer)).toBe(1);
  expect(answer.title).toBe(
    'media/books has synced the newest version (v7), but another app that shares it is failing',
  );
  expect(wordsOf(answer)).toMatch(/^Another app: .*media\/comics.*code 7/m);
  expect(answer.result.workloads).toContainEqual({
    kind: 'Deployment',
    name: 'media/comics',
    state: 'failing',
  });
});

test('its own crash is the title, whatever the neighbours do', async () => {
  const card = await open(['media/books', crashing], ['media/comics', crashing]).ask(
    'secret status media/comics',
  );
  expect(card.title).toBe('media/comics: Deployment media/comics is failing');
});

test('a workload that also uses a neighbour’s Secret is its own', async () => {
  const harness = open(['media/books', crashing], ['media/comics']);
  harness.cluster.run(workload('media/books'), 'comics');
  expect((await harness.ask('secret status media/comics')).title).toBe(
    'media/comics: Deployment media/books is failing',
  );
});

test('a neighbour’s failing sync is named as a neighbour’s', async () => {
  const card = await open(['media/books', running], ['media/comics', running, denied]).ask(
    'secret status media/books',
  );
  expect(card.state).toBe('warning');
  expect(card.title).toBe('media/books has synced the newest version (v7), but another app may not have it');
  expect(wordsOf(card)).toContain('Another app: External Secrets can’t sync media/comics.');
  expect(shownText(card)).toContain('media/comics: “permission denied”');
});

test.each([
  ['an old value', [{ runningSince: hoursAgo(9_000) }], 'warning'],
  ['a doubt', [undefined, { unverifiable: [{ code: 'target-immutable' }] }], 'info'],
])('a neighbour with %s is counted, and only named in the details', async (_case, neighbour, state) => {
  const card = await open(['media/books', running], ['media/comics', ...neighbour]).ask(
    'secret status media/books',
  );
  expect(card.state).toBe(state);
  expect(wordsOf(card)).toContain('1 resource of other apps may not have the newest value');
  expect(wordsOf(card)).not.toContain('comics');
  expect(shownText(card)).toMatch(/media\/comics.*(older value|immutable)/);
});

test('a failing neighbour in a hidden namespace isn’t named', async () => {
  const harness = open(['media/books', running], ['home/comics', crashing, denied]);
  const card = await harness.ask('secret status media/books', mediaPerson);
  expect(card.state).toBe('failure');
  expect(shownText(card)).toContain('that you don’t have access to');
  expect(shownText(card)).not.toContain('comics');
});

test('a Vault path means all of its readers', async () => {
  const card = await open([path, running], ['media/comics', crashing]).ask(`secret status kv/${path}`);
  expect(card.title).toBe(`${path}: Deployment media/comics is failing`);
  expect(wordsOf(card)).not.toMatch(/another app|other ExternalSecret/i);
});

test('the choice among a path’s readers has buttons that work', async () => {
  const harness = open(['media/books', running], ['media/comics', running]);
  const { choiceCard } = harness.read(`secret status kv/${path}`, admin);
  expect((await harness.ask(choiceCard.actions[0].command.line)).state).toBe('success');
});
