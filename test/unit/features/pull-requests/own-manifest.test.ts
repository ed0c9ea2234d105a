/** A user has merged their own ExternalSecret, which extracts a path that doesn't exist yet. */

import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { objectName } from '../../../support/fake-cluster.ts';
import { openGitHarness, readWhole } from '../../../support/git-harness.ts';
import { grant, shownText, syncPerson } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';

const withoutTemplate = readWhole.replace(/ {4}template:\n.*\n.*\n/, '');

function merged(text: string) {
  const harness = openGitHarness({ grants: [grant(9, syncPerson.id, ['propose'], ['media'])] });
  const name = objectName('media/plex');
  harness.gitHost.put('kubernetes/apps/media/plex/app/externalsecret.yaml', text);
  const ready = { status: 'False', reason: 'SecretSyncedError', message: 'no data' };
  harness.cluster.add({ ...harness.cluster.previewSecret(name, parse(text).spec), ready });
  harness.cluster.failed = [
    { ...name, group: 'missing', bySeal: false, description: 'no path', noSecret: true, lacksValue: true },
  ];
  const keys = () => [...(harness.vault.secrets.get('media/plex')?.versions.at(-1).keys() ?? [])];
  return { harness, keys };
}

test.each([
  [readWhole, /• claim/],
  [withoutTemplate, /nothing in the cluster names its keys/],
])('the to-do list leads to the plan for the first values', async (text, plan) => {
  const { harness } = merged(text);
  const { actions } = await harness.ask('secret todo');
  const { command } = actions.find(({ label }) => label === 'Provide the values of media/plex');
  expect(shownText(await harness.ask(command))).toMatch(plan);
});

test.each([
  ['with', readWhole],
  ['without', withoutTemplate],
])('`secret new` needs no pull request %s a template', async (_, text) => {
  const { harness, keys } = merged(text);
  // No workload refers to the Secret, so the bot asks whether it exists.
  expect((await harness.runAnyway('secret new media/plex claim')).state).toBe('success');
  expect(keys()).toEqual(['claim']);
  expect(harness.gitHost.did).toEqual([]);
});

test('a user who may only propose gets the Vault command instead', async () => {
  const { harness, keys } = merged(withoutTemplate);
  expect(shownText(await harness.ask('secret new media/plex claim', syncPerson))).toContain(
    'chatelaine write',
  );
  expect(keys()).toEqual([]);
});

test('`secret new` asks before it overwrites the Secret of a path that was deleted', async () => {
  const { harness, keys } = merged(withoutTemplate);
  const secret = harness.cluster.externalSecret(objectName('media/plex'));
  harness.cluster.add({ ...secret, syncedResourceVersion: '1-abc' });
  const card = await inSlack(harness, 'secret new media/plex claim');
  expect(shownText(card)).toContain('--from-secret plex-secret');
  expect(keys()).toEqual([]);
  await inSlack(harness, card.actions.at(-1).command.line);
  expect(keys()).toEqual(['claim']);
});

test('no Vault command is shown if it would overwrite the last copy', async () => {
  const { harness } = merged(withoutTemplate);
  harness.cluster.add({
    ...harness.cluster.externalSecret(objectName('media/plex')),
    syncedResourceVersion: '1-abc',
  });
  const text = shownText(await harness.ask('secret new media/plex claim', syncPerson));
  expect([text.includes('last copy'), text.includes('chatelaine write')]).toEqual([true, false]);
});
