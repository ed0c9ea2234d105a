import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { type App, withApps } from './apps.ts';
import { ask, cardsOf, press, pressAndSee } from './ask.ts';

const apps: readonly App[] = [
  { name: 'quiet', alsoReadIn: 'home' },
  { name: 'mounted', uses: 'volume' },
  { name: 'shapes', keys: { token: 'vault-only' }, uses: 'nothing' },
  { name: 'reasoned', keys: { first: 'vault-only', second: 'vault-only' }, uses: 'nothing' },
  { name: 'unsaid', keys: { key: '?' }, uses: 'nothing' },
  { name: 'database', keys: { password: '?' }, uses: 'nothing' },
  { name: 'twice', uses: 'nothing' },
  { name: 'thrice', uses: 'nothing' },
  { name: 'contested' },
  { name: 'often', uses: 'nothing' },
  { name: 'paused', uses: 'nothing' },
];

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld(withApps(apps));
});

afterAll(() => world.close());

function valueOf(path: string, key: string): unknown {
  return world.vault.read(path)?.data[key];
}

function generationOf(namespace: string, name: string): number | undefined {
  return world.kubernetes.object('Deployment', namespace, name)?.metadata.generation;
}

/** The bot's write requests for this kind of object, excluding dry runs. */
function writesOf(method: string, part: string): readonly string[] {
  return world.transcript
    .filter((each) => each.method === method && each.url.includes(part) && !each.url.includes('dryRun'))
    .map(({ url }) => url);
}

describe('a rotation', () => {
  test('shows the plan, then each observed step, then the verification', async () => {
    const before = { path: valueOf('media/jellyfin', 'api-key'), homarr: generationOf('home', 'homarr') };
    const card = await ask(world, '/secret rotate media/jellyfin api-key', { as: people.requester });

    expect(card.text.split('\n').slice(0, 2)).toEqual([
      '✅ Rotated api-key in media/jellyfin',
      '  Version 8 is live in home/homarr and media/jellyfin. Restarted media/jellyfin.',
    ]);
    const steps = card.text.split('\n').filter((line) => /^ +[✓–]/.test(line));
    expect(steps.map((line) => line.replace(/ {3}[\d.]+ m?s$/, '').trim())).toEqual([
      '✓ wrote v8 to Vault, replacing v7',
      '✓ home/homarr has v8',
      '✓ media/jellyfin has v8',
      '– Deployment home/homarr doesn’t need a restart, because its mounted file updates within a few minutes',
      '✓ Deployment media/jellyfin was restarted and is ready (1 replica)',
    ]);
    expect(card.text).toContain('Asked by @robin');
    expect(card.text).toContain('The previous version is v7.');

    const value = valueOf('media/jellyfin', 'api-key');
    expect(value).not.toBe(before.path);
    expect(value).toMatch(/^[A-Za-z0-9]{32}$/);
    expect(world.kubernetes.secretValue('media', 'jellyfin-secret', 'api-key')).toBe(value);
    expect(world.kubernetes.secretValue('home', 'homarr-secret', 'JELLYFIN_API_KEY')).toBe(value);
    expect(generationOf('home', 'homarr')).toBe(before.homarr);
    // There is one message, visible to the whole channel.
    expect(cardsOf(world, people.viewer).filter(({ text }) => text.includes('media/jellyfin'))).toHaveLength(
      1,
    );
  });

  test('lists the ExternalSecrets and workloads before writing anything', () => {
    const message = world.slack.history.find(({ versions }) => versions[0]?.text.includes('media/jellyfin'));
    const first = JSON.stringify(message?.versions[0]?.blocks);
    expect(message?.versions[0]?.text).toBe('🔄 Rotating api-key in media/jellyfin');
    expect(first).toContain('· sync home/homarr');
    expect(first).toContain('· sync media/jellyfin');
    expect(first).toContain('– Deployment home/homarr doesn’t need a restart, because its mounted file');
    expect(first).toContain('· restart Deployment media/jellyfin');
    expect(first).toContain('· write a new version to kv/media/jellyfin');
    expect(first).not.toMatch(/wrote v\d+/);

    const posted = world.transcript.findIndex(({ url }) => url.endsWith('chat.postMessage'));
    const written = world.transcript.findIndex(
      ({ method, url }) => method === 'PATCH' && url.includes('/kv/data/'),
    );
    expect(posted).toBeGreaterThan(-1);
    expect(posted).toBeLessThan(written);
  });

  test('records the requester in Vault and Kubernetes, and keeps a record in custom_metadata', () => {
    const [write] = world.transcript.filter(
      ({ method, url }) => method === 'PATCH' && url.includes('/kv/data/media/jellyfin'),
    );
    expect(write?.headers['x-chatelaine-actor']).toBe(people.requester);
    expect(write?.headers['x-chatelaine-request']).toMatch(/^[0-9a-f]{8}$/);
    const custom = world.vault.custom('media/jellyfin');
    expect(custom['chatelaine-versions']).toMatch(
      new RegExp(`^v8=${people.requester}\\|[0-9a-f]{8}\\|\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\dZ,v7=`),
    );
    expect(custom).toMatchObject({
      'chatelaine-proven': 'v8',
      'chatelaine-recipes': 'api-key=password:32:alphanumeric',
      owner: 'media',
    });
  });

  test('watches Reloader’s restart without repeating it, and leaves other workloads alone', async () => {
    const sibling = valueOf('sonarr', 'SONARR_DB_PASSWORD');
    const before = generationOf('media', 'sonarr') ?? 0;
    const card = await ask(world, '/secret rotate media/sonarr SONARR_API_KEY');
    expect(card.state).toBe('success');
    expect(card.text).toContain('Deployment media/sonarr was restarted by Reloader and is ready (1 replica)');
    expect(generationOf('media', 'sonarr')).toBe(before + 1);
    expect(writesOf('PATCH', '/deployments/sonarr')).toEqual([]);
    expect(valueOf('sonarr', 'SONARR_DB_PASSWORD')).toBe(sibling);
    const [write] = world.transcript.filter(
      ({ method, url }) => method === 'PATCH' && url.includes('/kv/data/sonarr'),
    );
    expect(Object.keys((JSON.parse(write?.body ?? '{}') as { data: object }).data)).toEqual([
      'SONARR_API_KEY',
    ]);
  });

  test('restarts nothing with --no-restart, and includes volume-only workloads with --restart', async () => {
    const before = generationOf('media', 'quiet') ?? 0;
    const quiet = await ask(world, '/secret rotate media/quiet --no-restart');
    expect(quiet.text).toContain('🟠 Deployment media/quiet still uses the old api-key');
    expect(quiet.text).toContain(
      'Version 2 is in Vault. Deployment media/quiet was not restarted because this command ran with restarts turned off.',
    );
    expect(quiet.text).toContain('✓ home/quiet has v2');
    expect(quiet.text).toContain('✓ media/quiet has v2');
    expect(generationOf('media', 'quiet')).toBe(before);

    const mounted = generationOf('media', 'mounted') ?? 0;
    const card = await ask(world, '/secret rotate mounted --restart');
    expect(card.text).toContain('Version 2 is live in media/mounted. Restarted the workload.');
    expect(generationOf('media', 'mounted')).toBe(mounted + 1);
  });

  test.each([
    ['--kind hex --length 48', /^[0-9a-f]{48}$/],
    ['', /^[0-9a-f]{48}$/],
    ['--kind uuid', /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/],
    ['--kind password --alphabet symbols --length 64', /^[A-Za-z0-9\-._~!#%&()*+,/:;<=>?@[\]^{|}]{64}$/],
    ['--length=40', /^[A-Za-z0-9\-._~!#%&()*+,/:;<=>?@[\]^{|}]{40}$/],
  ])('generates the requested format, or else the last one used: %s', async (flags, form) => {
    const card = await ask(world, `/secret rotate media/shapes token ${flags}`);
    expect(card.state).toBe('success');
    expect(valueOf('media/shapes', 'token')).toMatch(form);
    expect(world.kubernetes.secretValue('media', 'shapes-secret', 'token')).toBe(
      valueOf('media/shapes', 'token'),
    );
  });

  test('rotates several keys in one version, and shows the reason', async () => {
    const before = world.slack.history.length;
    const card = await ask(
      world,
      '/secret rotate media/reasoned first second --reason "laptop lost, <!channel> *now*"',
    );
    expect(card.text).toContain('✅ Rotated “first” and “second” in media/reasoned');
    expect(card.text).toContain('Synced v2 to media/reasoned.');
    expect(card.text).toContain('Reason: “laptop lost, @channel ∗now∗');
    expect(JSON.stringify(world.slack.history.slice(before))).not.toContain('<!channel>');
  });
});

describe('keys that can’t be rotated directly', () => {
  test.each([
    [
      'media/sonarr SONARR_DB_PASSWORD',
      'sonarr',
      'Another system, such as a database, also stores this value. Changing it only in Vault would lock the app out',
      'then enter the new value: /secret set media/sonarr SONARR_DB_PASSWORD.',
    ],
    [
      'network/cloudflared',
      'network/cloudflared',
      'It was issued by a third party, which would not accept a generated value.',
      'Get a new value from ',
    ],
  ])('refuses %s with the reason and an alternative', async (words, path, why, next) => {
    const before = world.vault.read(path);
    const card = await ask(world, `/secret rotate ${words}`);
    expect(card.state).toBe('failure');
    expect(card.entry.ephemeral).toBe(true);
    expect(card.text).toContain(why);
    expect(card.text).toContain('Nothing was changed.');
    expect(card.text).toContain(next);
    expect(world.vault.read(path)).toEqual(before);
  });

  test('asks once for an unknown location, then rotates and remembers the answer', async () => {
    const question = await ask(world, '/secret rotate unsaid');
    expect(question.text).toContain('Before rotating “key” in media/unsaid: which of these is true?');
    expect(question.text).toContain('Nothing has changed yet.');
    expect(world.vault.read('media/unsaid')?.version).toBe(1);

    const card = await pressAndSee(world, question.entry, 'Any new value works, even with old data');
    expect(card.text).toContain('✅ Rotated “key” in media/unsaid');
    expect(card.text).toContain('Synced v2 to media/unsaid.');
    expect(world.vault.custom('media/unsaid')['chatelaine-locations']).toBe('key=vault-only');
    expect((await ask(world, '/secret rotate unsaid')).text).toContain('Synced v3 to media/unsaid.');
  });

  test('also remembers the other answers, and refuses to rotate', async () => {
    const question = await ask(world, '/secret rotate media/database');
    const card = await pressAndSee(world, question.entry, 'It comes from elsewhere');
    expect(card.text).toContain('Marked password in media/database as also stored in another system');
    expect((await ask(world, '/secret rotate media/database')).text).toContain(
      'Another system, such as a database, also stores this value',
    );
    expect(world.vault.read('media/database')?.version).toBe(1);
  });
});

describe('limits', () => {
  test('limits daily rotations to half the kept versions, and names the last delivered version', async () => {
    for (let version = 2; version <= 6; version += 1) {
      expect((await ask(world, '/secret rotate often')).text).toContain(`Synced v${version} to media/often.`);
    }
    const card = await ask(world, '/secret rotate often');
    expect(card.state).toBe('failure');
    expect(card.text).toContain('This secret was written 5 times in the last 24 hours.');
    expect(card.text).toContain('The daily limit is 5');
    expect(card.text).toContain('The last delivered version is v6.');
    expect(world.vault.read('media/often')?.version).toBe(6);
  });

  test('enforces a pause between rotations of a path, and dates them correctly despite clock skew', async () => {
    const clock = { ...fastClock(5), now: () => Date.now() + 3_600_000 };
    const slow = await startBotWorld({ ...withApps(apps), clock, limits: { pauseSeconds: 60 } });
    try {
      expect((await ask(slow, '/secret rotate paused')).state).toBe('success');
      const card = await ask(slow, '/secret rotate paused');
      expect(card.text).toMatch(
        /media\/paused was not rotated[^]*This secret was last rotated \d+(?:\.\d)? m?s ago \(v2\)\./,
      );
      expect(card.text).toContain('Wait at least 60 s between rotations');
      expect(slow.vault.read('media/paused')?.version).toBe(2);
      const [, at = ''] =
        /v2=.*\|([\dTZ:-]+)/.exec(slow.vault.custom('media/paused')['chatelaine-versions'] ?? '') ?? [];
      expect(Math.abs(Date.now() - Date.parse(at))).toBeLessThan(60_000);
      expect(slow.log()).toContain('the clock differs from the API server’s');
    } finally {
      await slow.close();
    }
  });
});

describe('duplicate requests', () => {
  test.each([
    ['same', 'twice'],
    ['other', 'thrice'],
  ] as const)('runs an envelope once if it is redelivered over the %s connection', async (how, name) => {
    const before = cardsOf(world).length;
    world.slack.faults.duplicate = how;
    const card = await ask(world, `/secret rotate media/${name}`);
    world.slack.faults.duplicate = false;
    expect(card.text).toContain(`Synced v2 to media/${name}.`);
    await ask(world, '/secret help');
    expect(world.vault.read(`media/${name}`)?.version).toBe(2);
    expect(cardsOf(world)).toHaveLength(before + 2);
  });

  test('lets one of two pods rotate a secret, while the other reports who holds it', async () => {
    const replica = await world.startReplica();
    world.vault.faults.slow = 30;
    const own = ask(world, '/secret rotate contested', { as: people.requester, about: 'contested' });
    const [first] = await Promise.all([
      own,
      ask(world, '/secret rotate contested', { as: people.admin, about: 'contested' }),
    ]);
    world.vault.faults.slow = 0;
    const all = [people.requester, people.admin]
      .flatMap((person) => cardsOf(world, person))
      .filter((entry) => JSON.stringify(entry.blocks).includes('contested'));
    const texts = all.map(({ text }) => text);
    expect(world.vault.read('media/contested')?.version).toBe(2);
    expect(
      texts.filter((text) => text.includes('Version 2 is live in media/contested.')).length,
    ).toBeGreaterThan(0);
    const refused = texts.filter((text) => text.includes('is already rotating media/contested (started'));
    expect(refused).toHaveLength(1);
    expect(refused[0]).toMatch(/^🔴 media\/contested was not rotated\. @(?:robin|ada) is already rotating/);
    expect(first.text).toContain('contested');
    await replica.close();
    await world.slack.until(() => world.slack.connections === 2, 'the connections of one replica');
  });
});

describe('a button', () => {
  test('runs with the permissions of the user who clicks it', async () => {
    await ask(world, '/secret policy home/homarr secret-key --location vault-only --confirm', {
      as: people.admin,
    });
    const card = await ask(world, '/secret rotate home/homarr secret-key', { as: people.requester });
    expect(card.state).toBe('success');
    const status = await ask(world, '/secret status home/homarr', { as: people.viewer });
    expect(status.text).toContain('home/homarr has synced the newest version');
    expect(status.entry.ephemeral).toBe(true);

    const before = world.kubernetes.object('ExternalSecret', 'home', 'homarr')?.metadata.annotations;
    const refused = await ask(world, '/secret sync home/homarr', { as: people.viewer });
    expect(refused.text).toContain('🔴 You don’t have permission to sync secrets');
    expect(refused.text).toContain('Nothing was read or changed.');
    expect(refused.text).toContain('Ask @platform-admins or @media-team');
    expect(refused.text).toContain('for help.');
    expect(world.kubernetes.object('ExternalSecret', 'home', 'homarr')?.metadata.annotations).toEqual(before);
  });

  test('answers each click of a double click separately', async () => {
    const status = await ask(world, '/secret status media/twice', { channel: channels.media });
    const before = cardsOf(world).length;
    await Promise.all([press(world, status.entry, 'Show usage'), press(world, status.entry, 'Show usage')]);
    await world.slack.until(() => cardsOf(world).length === before + 2, 'both answers');
  });
});

test('tells a user with a grant for another namespace whom to ask', async () => {
  const before = world.vault.read('security/oauth2-proxy');
  const card = await ask(world, '/secret rotate security/oauth2-proxy cookie-secret', {
    as: people.requester,
  });
  expect(card.text).toContain('or you don’t have access to it');
  expect(card.text).toContain('Ask @platform-admins');
  expect(card.entry.ephemeral).toBe(true);
  expect(world.vault.read('security/oauth2-proxy')).toEqual(before);
});
