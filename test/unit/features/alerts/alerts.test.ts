import { afterAll, beforeAll, expect, test } from 'vitest';
import { channels, people } from '../../../../playground/slack/seed.ts';
import type { Entry } from '../../../../playground/slack/shapes.ts';
import { namesOf, showEntry } from '../../../../playground/text-client.ts';
import { type BotWorld, startBotWorld } from '../../../support/bot-world.ts';
import { waitFor } from '../../../support/until.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({
    configuration: {
      alerts: {
        channel: channels.media,
        mention: ['platform-admins'],
        pollSeconds: 1,
        calmSeconds: 60,
        failingSeconds: 3600,
      },
    },
  });
});

afterAll(() => world.close());

const messages = (): readonly Entry[] =>
  world.slack.conversation(people.admin, channels.media).filter(({ fromApp }) => fromApp);

const [alerts, thread] = [
  () => messages().filter(({ threadTs }) => threadTs === undefined),
  () => messages().filter(({ threadTs }) => threadTs !== undefined),
];

const textOf = (entry: Entry | undefined): string =>
  entry === undefined ? '' : showEntry(entry, namesOf(world.slack));

const alerting = (text: string) =>
  waitFor(() => textOf(alerts()[0]).includes(text), `an alert that says ${text}`, 30_000);

test('a seal is reported in one message, with a thread and the ExternalSecrets that are due next', async () => {
  world.vault.seal('vault-1');
  await alerting('vault-1 is sealed');
  expect(textOf(alerts()[0])).toContain(
    'Vault is still serving secrets, but can’t tolerate another node failure.',
  );
  world.vault.seal('vault-0');
  world.vault.seal('vault-2');
  await alerting('Vault is sealed and can’t serve secrets');
  await alerting('ExternalSecrets will fail as they refresh. The next refresh is for ');
  await waitFor(() => thread().length > 0, 'an entry in the thread', 10_000);
  expect(JSON.stringify(thread().map(({ blocks }) => blocks))).toContain(`<@${people.admin}>`);
  expect(thread().every(({ threadTs }) => threadTs === alerts()[0]?.ts)).toBe(true);
  for (const name of ['vault-0', 'vault-1', 'vault-2']) world.vault.unseal(name);
  await alerting('Vault has recovered');
  expect(alerts()).toHaveLength(1);
});

test('failed ExternalSecrets are resynced after the unseal, and the message shows the result', async () => {
  for (const name of ['vault-0', 'vault-1', 'vault-2']) world.vault.seal(name);
  await alerting('Vault is sealed and can’t serve secrets');
  const ready = (kind: string, namespace: string | undefined, name: string): boolean =>
    JSON.stringify(world.kubernetes.object(kind, namespace, name)?.status).includes('"status":"True"');
  const secret = world.kubernetes.object('ExternalSecret', 'media', 'jellyfin');
  if (secret === undefined) throw new Error('there is no ExternalSecret');
  const { metadata } = secret;
  const annotations = { ...metadata.annotations, 'force-sync': 'by somebody' };
  world.kubernetes.put({ ...secret, metadata: { ...metadata, annotations } });
  await waitFor(() => !ready('ExternalSecret', 'media', 'jellyfin'), 'it to fail', 10_000);
  for (const name of ['vault-0', 'vault-1', 'vault-2']) world.vault.unseal(name);
  const both = (): boolean =>
    ready('ClusterSecretStore', undefined, 'vault') && ready('ExternalSecret', 'media', 'jellyfin');
  await waitFor(both, 'the store and the ExternalSecret to be Ready', 10_000);
  // Some ExternalSecrets of the homelab fail from the start, for other reasons.
  await alerting('Ready so far');
});

test('an unseal key is refused wherever it is typed, and never stored', async () => {
  world.vault.seal('vault-1');
  const [share = ''] = world.vault.unsealKeys;
  const hex = Buffer.from(share, 'base64').toString('hex');
  const before = world.transcript.length;
  for (const line of [
    `/vault unseal ${share}`,
    `/vault unseal vault-1 ${hex}`,
    `/secret rotate media/jellyfin --reason "the share is ${share}`,
    `/secret ${share}`,
    `/vault status ${hex.toUpperCase()}`,
  ]) {
    const { text, good } = await world.say(line);
    expect(good).toBe(false);
    expect(text).toContain('Treat the key as exposed');
    // The text begins with what Ada typed.
    expect(text.slice(text.indexOf('\n'))).not.toContain(share);
  }
  const fromBot = JSON.stringify(world.transcript.slice(before));
  for (const form of [share, hex, hex.toUpperCase(), encodeURIComponent(share)]) {
    expect(fromBot).not.toContain(form);
    expect(world.log()).not.toContain(form);
  }
});

/**
 * Repeats the command until the response contains this text, because an alert in the channel can be
 * mistaken for the response.
 */
async function answered(line: string, words: string): Promise<string> {
  let text = '';
  const says = async (): Promise<boolean> => {
    ({ text } = await world.say(line));
    return text.includes(words);
  };
  await waitFor(says, `an answer that says ${words}`, 20_000);
  return text;
}

test('/vault unseal shows the command and the progress of each sealed node', async () => {
  // A third outage would leave this file's one incident without an all-clear.
  world.vault.unseal('vault-1');
  world.vault.seal('vault-2');
  const [, , third] = world.vault.replicas;
  const text = await answered('/vault unseal vault-2', 'vault-2 needs to be unsealed');
  expect(text).toContain('0 of 3 unseal keys entered');
  expect(text).toContain(`bao operator unseal -address=${third?.url ?? ''}`);
  await answered('/vault unseal vault-9', 'There is no Vault node named “vault-9”');
  world.vault.unseal('vault-2');
  await answered('/vault unseal', 'Vault is unsealed');
});

test('an alert raised while Slack and the API server are down is posted once, when Slack recovers', async () => {
  world.kubernetes.faults.down = true;
  world.slack.faults.down = true;
  world.vault.seal('vault-1');
  const waits = (): boolean => world.bot.problems().join().includes('no leader can be elected');
  await waitFor(waits, 'the election to fail', 10_000);
  world.slack.faults.down = false;
  await alerting('vault-1 is sealed');
  world.kubernetes.faults.down = false;
  world.vault.unseal('vault-1');
  await alerting('Vault has recovered');
  await waitFor(() => world.bot.problems().length === 0, 'the bot to be well', 15_000);
  expect(alerts()).toHaveLength(1);
});

test('a pod stays ready while the Git host refuses its token', async () => {
  await answered('/secret new home/paperless webhook-token --category application', 'waiting for approval');
  world.gitHost.faults.status = 401;
  await waitFor(() => world.bot.problems().join().includes('Git token'), 'a failed check', 30_000);
  expect(world.bot.isReady()).toBe(true);
});
