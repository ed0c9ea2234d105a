import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { detailsIn } from '../../../playground/text-client.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { untilPasses } from '../../support/until.ts';

/*
 * Tests a new secret end to end: requested in Slack, approved and merged on the Git host, applied by Flux,
 * and verified.
 */

let world: BotWorld;
beforeAll(async () => {
  world = await startBotWorld();
});
afterAll(() => world.close());

/** A manually written ExternalSecret that extracts a whole path and selects keys in its template. */
const takesAll = `---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: maintainerr
spec:
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: maintainerr-secret
    template:
      data:
        TOKEN: "{{ .token }}"
        OLD: "{{ .old }}"
  dataFrom:
    - extract:
        key: media/maintainerr
`;

/** The current text of every message. */
function titles(): readonly string[] {
  return world.slack.history.map(({ versions }) => versions.at(-1)?.text ?? '');
}

async function until(what: RegExp): Promise<void> {
  await world.slack.until(() => titles().some((title) => what.test(title)), String(what), 50_000);
}

/** Sends the command as Robin, and returns the pull request number. */
async function propose(line: string): Promise<number> {
  const { text, good } = await world.say(line, people.requester);
  expect(good, text).toBe(true);
  const number = Number(/waiting for approval[^]*\[Open pull request #(\d+)\]/.exec(text)?.[1]);
  expect(world.gitHost.pulls()[0]).toMatchObject({ number, state: 'open' });
  return number;
}

async function approveAndMerge(number: number): Promise<void> {
  world.gitHost.as('ada').review(number, 'approve');
  const isApproved = (): boolean =>
    world.slack.history.some(({ versions }) => {
      const { text = '', blocks = [] } = versions.at(-1) ?? {};
      const isOfProposal = JSON.stringify(blocks).includes(`"Open pull request #${number}"`);
      return isOfProposal && text.includes(': approved by ada, ready to merge');
    });
  await world.slack.until(isApproved, 'the approval', 50_000);
  await world.gitHost.as('ada').merge(number, 'squash');
}

test('the doctor doesn’t flag a merged secret that is waiting for its value', async () => {
  await approveAndMerge(await propose('/secret new media/ombi token --kind typed --category application'));
  await until(/Enter the value for “token” in media\/ombi/);
  await until(/media\/ombi needs a value for “token”/);
  const { text } = await world.say('/vault doctor --all');
  expect(text.split('\n').filter((line) => line.includes('ombi'))).toEqual([
    expect.stringContaining('media/ombi is waiting for its value'),
  ]);
});

describe('a new secret goes from the command to live', () => {
  test('application', async () => {
    const number = await propose('/secret new media/jellyseerr api-key --category application');
    // The requester can't approve it.
    world.gitHost.as('robin').review(number, 'approve');
    expect(world.kubernetes.object('ExternalSecret', 'media', 'jellyseerr')).toBeUndefined();
    await approveAndMerge(number);
    await until(/^✅ media\/jellyseerr has been created/);
    const value = world.vault.read('media/jellyseerr')?.data['api-key'];
    expect(value).toMatch(/^.{20,}$/);
    expect(world.kubernetes.secretValue('media', 'jellyseerr-secret', 'api-key')).toBe(value);
  });

  test('in one message, even if Slack was unresponsive until the merge', async () => {
    world.slack.faults.loseAnswer = Number.POSITIVE_INFINITY;
    const asked = { user: people.requester, channel: channels.platform };
    await world.slack.say({ ...asked, text: '/secret new media/wizarr api-key --category application' });
    const find = () => world.gitHost.pulls().find(({ title }) => title.includes('media/wizarr'));
    const { number } = await untilPasses(() => find() ?? expect.fail('no pull request yet'), 50_000);
    world.gitHost.as('ada').review(number, 'approve');
    await world.gitHost.as('ada').merge(number, 'squash');
    await expect.poll(() => world.vault.read('media/wizarr'), { timeout: 50_000 }).toBeDefined();
    world.slack.faults.loseAnswer = 0;
    await until(/^✅ media\/wizarr has been created/);
    expect(titles().filter((title) => title.includes('media/wizarr'))).toHaveLength(1);
  });

  test('adds a second key, then removes the whole secret', async () => {
    await approveAndMerge(await propose('/secret new media/jellyseerr another-key --category application'));
    await until(/^✅ another-key in media\/jellyseerr has been added/);
    expect(Object.keys(world.vault.read('media/jellyseerr')?.data ?? {}).toSorted()).toEqual([
      'another-key',
      'api-key',
    ]);
    // The message reports success just before the name is released for the next proposal.
    const preview = async (): Promise<string> =>
      (await world.say('/secret remove media/jellyseerr', people.requester)).text;
    await expect.poll(preview).toContain('Remove media/jellyseerr? Nothing has changed yet');
    await approveAndMerge(await propose('/secret remove media/jellyseerr --confirm'));
    await until(/^✅ media\/jellyseerr has been removed/);
    expect(world.kubernetes.object('ExternalSecret', 'media', 'jellyseerr')).toBeUndefined();
    expect(world.vault.read('media/jellyseerr')).toMatchObject({ deleted: true });
  });

  test('removes a template line from an ExternalSecret that reads a whole path', async () => {
    await approveAndMerge(await propose('/secret new media/maintainerr token old --category application'));
    await until(/^✅ media\/maintainerr has been created/);
    const path = 'kubernetes/apps/media/maintainerr/app/externalsecret.yaml';
    // Flux applies the change on merge.
    await world.gitHost.as('ada').push('main', { [path]: takesAll });
    const line = '/secret remove media/maintainerr old --confirm';
    await approveAndMerge(await propose(line));
    await until(/^✅ “old” in media\/maintainerr has been removed/);
    const secret = world.kubernetes.object('Secret', 'media', 'maintainerr-secret');
    expect(Object.keys(secret?.data ?? {})).toEqual(['TOKEN']);
    const blocks = world.slack.history.flatMap(({ versions }) => versions.at(-1)?.blocks ?? []);
    const proof = 'rendered its Secret from a template without old';
    expect(blocks.flatMap(detailsIn).join('\n')).toContain(proof);
  });

  test('a key that a rewrite renames for the template', async () => {
    await approveAndMerge(await propose('/secret new media/kometa token --category application'));
    await until(/^✅ media\/kometa has been created/);
    const renaming = takesAll
      .replaceAll('maintainerr', 'kometa')
      .replace(/ {8}OLD.*\n/, '')
      .replace('.token', '.app_token');
    const rewrite =
      '      rewrite:\n        - regexp:\n            source: "(.+)"\n            target: "app_$1"\n';
    const path = 'kubernetes/apps/media/kometa/app/externalsecret.yaml';
    await world.gitHost.as('ada').push('main', { [path]: renaming + rewrite });
    await approveAndMerge(await propose('/secret new media/kometa session --category application'));
    await until(/^✅ “session” in media\/kometa has been added/);
    expect(world.kubernetes.secretValue('media', 'kometa-secret', 'session')).toBe(
      world.vault.read('media/kometa')?.data['session'],
    );
  });

  test('infrastructure', async () => {
    await approveAndMerge(await propose('/secret new media/valkey password --category infrastructure'));
    await until(/^✅ media\/valkey has been created/);
  });

  test('certificate', async () => {
    const line = '/secret new media/jellyfin --category certificate --dns jellyfin.example.org';
    await approveAndMerge(await propose(line));
    await until(/^✅ media\/jellyfin has been created/);
    const { status } = world.kubernetes.object('Certificate', 'media', 'jellyfin') ?? {};
    expect(JSON.stringify(status)).toContain('Certificate is up to date');
  });

  test('bootstrap', async () => {
    await approveAndMerge(await propose('/secret new media/restic password --category bootstrap'));
    await until(/^✅ media\/restic has been created/);
    const { files } = await world.gitHost.tree('main');
    const file = files.get('kubernetes/apps/media/restic/app/secret.sops.yaml') ?? '';
    expect(file).toMatch(/password: ENC\[AES256_GCM,/);
    expect(world.kubernetes.object('Secret', 'media', 'restic')).toBeDefined();
  });
});
