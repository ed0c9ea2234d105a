/** The whole bot in clusters without Flux: one with a simulated Argo CD, and one with no deployer. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { refreshByHand, syncByHand } from '../../../playground/kubernetes/argo-cd/user-actions.ts';
import { people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { type BotWorld, type BotWorldOptions, startBotWorld } from '../../support/bot-world.ts';
import { ask, cardsOf } from './ask.ts';

let world: BotWorld;

function useWorld(options: BotWorldOptions): void {
  beforeAll(async () => {
    world = await startBotWorld(options);
  });
  afterEach(() => {
    const files = world.gitHost.pulls();
    expect(JSON.stringify([world.slack.history, files]).match(/.{0,80}\bflux\b.{0,80}/gi)).toBeNull();
  });
  afterAll(() => world.close());
}

/** Waits for a message with this title, and returns its text. */
async function message(title: RegExp): Promise<string> {
  const find = () => cardsOf(world, people.requester).find(({ text }) => title.test(text));
  return showEntry(await world.slack.until(find, String(title), 50_000), namesOf(world.slack));
}

async function proposeAndMerge(line: string): Promise<void> {
  const { text } = await ask(world, line, { as: people.requester, about: 'waiting for approval' });
  const number = Number(/pull request #(\d+)/.exec(text)?.[1]);
  world.gitHost.as('ada').review(number, 'approve');
  const isApproved = () =>
    cardsOf(world, people.requester).some(
      ({ text, blocks }) => text.includes('ready to merge') && JSON.stringify(blocks).includes(`#${number}"`),
    );
  await world.slack.until(isApproved, 'the approval', 50_000);
  await world.gitHost.as('ada').merge(number, 'squash');
}

function sync(name: string, options = {}): void {
  syncByHand(world.kubernetes, world.kubernetes.object('Application', 'argocd', name), options);
}

describe('with Argo CD', () => {
  const everything = ['read', 'rotate', 'set', 'propose', 'remove', 'inspect'];
  const grants = [
    { to: [people.admin, people.requester], may: everything, namespaces: ['*'] },
    { to: [people.viewer], may: ['read', 'rotate'], namespaces: ['media'] },
  ];
  useWorld({ deployer: 'argocd', configuration: { grants } });

  test('a new secret waits for a manual sync, also across a restart of the bot', async () => {
    await proposeAndMerge('/secret new home/paperless session-key --category application');
    expect(await message(/not applied yet/)).toContain('argocd app sync argocd/paperless');
    await world.restart();
    sync('paperless');
    expect(await message(/^✅ session-key in home\/paperless has been added/)).toContain('Argo CD applied');
    const notices = world.slack.history.filter(({ versions }) => {
      const [first] = versions;
      return first?.text.includes('not applied yet');
    });
    expect(notices).toHaveLength(1);
  });

  test('a value is requested once an ApplicationSet has deployed the new directory', async () => {
    await proposeAndMerge('/secret new media/ombi token --kind typed --category application');
    await message(/Enter the value for “token” in media\/ombi/);
    expect(world.kubernetes.object('Application', 'argocd', 'media-ombi')).toBeDefined();
  });

  test('a bootstrap secret is refused', async () => {
    const { text } = await ask(world, '/secret new media/key token --category bootstrap');
    expect(text).toContain('Argo CD can’t decrypt');
  });

  test('a grant without paths can’t rotate, and the doctor suggests no path', async () => {
    const { text } = await ask(world, '/secret rotate media/sonarr SONARR_API_KEY', { as: people.viewer });
    expect(text).toContain('Your grant doesn’t set');
    const doctor = await ask(world, '/vault doctor --all', { about: 'grants[1]' });
    expect(doctor.text).toMatch(/grants\[1\] doesn’t list any Vault paths.*List the team’s own Vault paths/s);
    expect(doctor.text).toContain('Argo CD is deploying to this cluster');
  });

  test.each([
    '/secret help',
    '/secret help new',
    '/vault help doctor',
    '/secret status media/jellyfin',
    '/secret uses media/jellyfin',
    '/secret new nowhere/web token --category application',
    '/secret remove media/nothing --confirm',
  ])('%s doesn’t mention Flux', async (line) => {
    expect((await world.say(line)).text).toMatch(/secret|vault/i);
  });
});

describe('while a merged change waits for a manual sync', () => {
  const grants = [{ to: [people.admin, people.requester], may: ['read', 'propose'], namespaces: ['*'] }];
  useWorld({ deployer: 'argocd', configuration: { grants } });
  const file = 'apps/home/paperless/externalsecret.yaml';
  const ada = () => world.gitHost.as('ada');

  /** Returns the base branch as it was before the merge. */
  async function merge(line: string, subject: string) {
    const before = await world.gitHost.tree('main');
    await proposeAndMerge(line);
    await message(new RegExp(`${subject}.*not applied yet`));
    return before;
  }

  function refresh(): void {
    refreshByHand(world.kubernetes, world.kubernetes.object('Application', 'argocd', 'paperless'));
  }

  async function fetchHead(): Promise<void> {
    const { revision } = await world.gitHost.tree('main');
    refresh();
    const compared = () => world.kubernetes.object('Application', 'argocd', 'paperless').status.sync.revision;
    await expect.poll(compared).toBe(revision);
  }

  async function syncHead(): Promise<void> {
    await fetchHead();
    sync('paperless');
  }

  test('a revert isn’t reported as applied, and the same request then reuses the value', async () => {
    const line = '/secret new home/paperless reverted-key';
    const { files } = await merge(line, 'reverted-key');
    const written = world.vault.read('home/paperless');
    await ada().push('main', { [file]: files.get(file) }, 'Revert');
    refresh();
    expect(await message(/^🟠.*reverted-key.*then reverted/)).not.toMatch(/Argo CD applied|is in Git/);
    await proposeAndMerge(line);
    await syncHead();
    expect(await message(/^✅ reverted-key in home\/paperless has been added/)).toContain('keeps the value');
    expect(world.vault.read('home/paperless')?.version).toBe(written?.version);
    expect(world.kubernetes.secretValue('home', 'paperless-secret', 'reverted-key')).toBe(
      written?.data['reverted-key'],
    );
  });

  test('a new secret whose file is deleted can be requested again', async () => {
    const line = '/secret new home/paperless-mail token';
    const { files: before } = await merge(line, 'paperless-mail');
    const { files: after } = await world.gitHost.tree('main');
    const changed = [...after.keys()].filter((path) => after.get(path) !== before.get(path));
    await ada().push(
      'main',
      Object.fromEntries(changed.map((path) => [path, before.get(path) ?? null])),
      'Revert',
    );
    await message(/^🟠.*paperless-mail.*then reverted/);
    await fetchHead();
    const other = await ask(world, '/secret new home/paperless-mail other-key', {
      about: 'Nothing was changed',
    });
    expect(other.text).toContain('already exists in Vault');
    const otherFormat = await ask(world, `${line} --kind hex`, { about: 'Nothing was changed' });
    expect(otherFormat.text).toContain('already exists in Vault');
    await proposeAndMerge(line);
    await syncHead();
    await message(/^✅ home\/paperless-mail has been created/);
    expect(world.vault.read('home/paperless-mail')?.version).toBe(1);
  });

  test('a value that was written after a revert isn’t taken for the request’s own', async () => {
    const line = '/secret new home/paperless replaced-key';
    const { files } = await merge(line, 'replaced-key');
    await ada().push('main', { [file]: files.get(file) }, 'Revert');
    refresh();
    await message(/^🟠.*replaced-key.*then reverted/);
    const data = { ...world.vault.read('home/paperless')?.data, 'replaced-key': 'from somebody else' };
    world.vault.write('home/paperless', data);
    expect((await ask(world, line, { about: 'existing value' })).text).toContain('Nothing has changed yet');
  });

  test('a force push that keeps the change is followed', async () => {
    const { revision } = await merge('/secret new home/paperless reworded-key', 'reworded-key');
    const { files } = await world.gitHost.tree('main');
    await ada().forcePush('main', revision, { [file]: files.get(file) });
    await syncHead();
    await message(/^✅ reworded-key in home\/paperless has been added/);
  });

  test('a force push that drops the change ends the wait', async () => {
    const { revision } = await merge('/secret new home/paperless dropped-key', 'dropped-key');
    await ada().forcePush('main', revision, { 'notes.txt': 'Start again\n' });
    refresh();
    await message(/^🟠.*dropped-key.*then reverted/);
  });
});

describe('with no deployer', () => {
  useWorld({ deployer: 'none' });

  test('a merged pull request waits for its object to appear', async () => {
    await proposeAndMerge('/secret new media/jellyseerr api-key --category application');
    expect(await message(/not applied yet/)).toContain('No GitOps controller was found in this cluster');
    const { files } = await world.gitHost.tree('main');
    const manifest = parse(files.get('apps/media/jellyseerr/externalsecret.yaml') ?? '');
    world.kubernetes.put({ ...manifest, metadata: { ...manifest.metadata, namespace: 'media' } });
    await message(/^✅ media\/jellyseerr has been created/);
  });
});

describe('a pod template whose annotations self-heal would reset', () => {
  useWorld({ deployer: 'argocd' });

  function setLastApplied(namespace: string, name: string, annotations: object | null): void {
    const deployment = world.kubernetes.object('Deployment', namespace, name);
    const applied = JSON.stringify({ spec: { template: { metadata: { annotations } } } });
    const changed = {
      ...deployment.metadata.annotations,
      'kubectl.kubernetes.io/last-applied-configuration': applied,
    };
    world.kubernetes.put({ ...deployment, metadata: { ...deployment.metadata, annotations: changed } });
  }

  test('is refused before the write, unless the user restarts it themselves', async () => {
    setLastApplied('home', 'plex', null);
    const before = world.vault.read('home/plex')?.version;
    const refused = await ask(world, '/secret rotate home/plex api-key');
    expect(refused.text).toContain('Argo CD would undo the restart of Deployment home/plex');
    expect(world.vault.read('home/plex')?.version).toBe(before);
    const forced = await ask(world, '/secret rotate home/plex api-key --no-restart');
    expect(forced.text).toContain('still uses the old api-key');
  });
});
