/** Every kind of key gets the same answer on every route. */

import { describe, expect, test } from 'vitest';
import { collectNotes } from '../../../../src/core/request-notes.ts';
import { chooseSources } from '../../../../src/features/pull-requests/new-command/sources.ts';
import { startDueRotations } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, reads, workload } from '../../../support/fake-cluster.ts';
import { admin, canary, nightContext, openHarness, shell, shownText } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const app = 'home/shelf';

function open(key: string, custom: Record<string, string> = {}, images?: string[]) {
  const harness = openHarness({ page: true });
  const overdue = {
    'chatelaine-every': `${key}=30d`,
    'chatelaine-rotated': `${key}=2020-01-01T00:00:00Z|U1`,
  };
  harness.vault.put(app, { [key]: canary }, { ...overdue, ...custom }, 1);
  harness.cluster.add(externalSecret(app, [`${app}#${key}`]));
  harness.cluster.run(workload(app, { images }));
  let deliveries = 0;
  async function inSlack(line: string) {
    deliveries += 1;
    const { card, operationCard } = await harness.dispatcher.run({
      ...harness.read(line),
      actor: admin,
      replyTo: { surface: 'slack' },
      deliveryId: `slack-${deliveries}`,
      signal: new AbortController().signal,
    });
    return card ?? operationCard!;
  }
  const value = () => harness.vault.secrets.get(app)!.versions.at(-1)!.get(key);
  return { harness, inSlack, value, key };
}

type World = ReturnType<typeof open>;

/** Presses the first button each time, and names how that ends. */
async function followFirstButtons({ inSlack, value }: World, line: string): Promise<string> {
  let next: string | undefined = line;
  let last = line;
  for (let presses = 0; next !== undefined && presses < 4; presses += 1) {
    if (next.startsWith('secret set')) return 'entered';
    last = next;
    next = (await inSlack(next)).actions?.[0]?.command.line;
    if (value() !== canary) return 'generated';
  }
  return /encryption-key|--every never/.test(last) ? 'kept' : `stuck at ${last}`;
}

const unattended = {
  'a bulk rotation': ({ harness }: World) => harness.ask('secret rotate home/sh* --confirm'),
  'a leak': ({ harness }: World) => harness.ask(`secret leaked ${app} --confirm`),
  async 'the schedule'({ harness, key }: World) {
    const due = [{ path: app, key, names: [app], days: 30, last: '', due: '' }];
    await startDueRotations(nightContext(harness, 1), due);
    return harness.messages.at(-1)!.at(-1)!;
  },
};

/** Runs a command, and answers the question about its plan. */
async function runAnyway({ harness }: Pick<World, 'harness'>, line: string) {
  const { actions } = await harness.ask(line);
  return harness.ask(actions!.find(({ command }) => 'plan' in command.args)!.command);
}

const stored = (key: string, location: string) => ({ 'chatelaine-locations': `${key}=${location}` });

const confirmed = (key: string) => ({
  ...stored(key, 'vault-only'),
  'chatelaine-encryption-keys': `${key}=no`,
});

/** The key, its metadata, how the first buttons end, and whether it is replaced without an answer. */
const kinds = [
  ['SESSION_SECRET', {}, 'generated', false],
  ['SESSION_SECRET', stored('SESSION_SECRET', 'vault-only'), 'generated', true],
  ['JWT_SIGNING_KEY', {}, 'entered', false],
  ['flavour', {}, 'entered', false],
  ['SMTP_PASSWORD', {}, 'entered', false],
  ['SMTP_PASSWORD', stored('SMTP_PASSWORD', 'shared'), 'entered', false],
  ['RATES_API_TOKEN', {}, 'entered', false],
  ['GITHUB_TOKEN', {}, 'entered', false],
  ['GITHUB_TOKEN', stored('GITHUB_TOKEN', 'vault-only'), 'entered', false],
  ['DB_USER', {}, 'entered', false],
  ['DATABASE_URL', stored('DATABASE_URL', 'vault-only'), 'entered', false],
  ['LLDAP_KEY_SEED', {}, 'kept', false],
  ['LLDAP_KEY_SEED', stored('LLDAP_KEY_SEED', 'vault-only'), 'kept', false],
  ['LLDAP_KEY_SEED', confirmed('LLDAP_KEY_SEED'), 'generated', true],
  ['RESTIC_PASSWORD', stored('RESTIC_PASSWORD', 'vault-only'), 'kept', false],
  ['tls-key-pem', {}, 'entered', false],
  ['tls-key-pem', confirmed('tls-key-pem'), 'entered', false],
  ['SSH_KEY', stored('SSH_KEY', 'vault-only'), 'entered', false],
  ['PASSWORD_HASH', stored('PASSWORD_HASH', 'vault-only'), 'entered', false],
] as const;

describe.each(kinds)('%s with %o', (key, custom, ending, byScript) => {
  const rotate = `secret rotate ${app} ${key}`;

  test(`ends as ${ending} if the first button is pressed each time`, async () => {
    expect(await followFirstButtons(open(key, custom), rotate)).toBe(ending);
  });

  test('ends the same way from the to-do list', async () => {
    expect(await followFirstButtons(open(key, custom), `secret todo ${app}`)).toBe(ending);
  });

  test(`is replaced by a script: ${byScript}`, async () => {
    const world = open(key, custom);
    await world.harness.ask(rotate, shell);
    expect(world.value() !== canary).toBe(byScript);
  });

  test.each(Object.entries(unattended))(
    'is only replaced by %s if nothing is left to ask',
    async (_name, run) => {
      const world = open(key, custom);
      const card = await run(world);
      expect(world.value() !== canary).toBe(byScript);
      if (!byScript) expect(shownText(card)).toContain(key);
    },
  );

  test('is never rotated according to classify only if it is kept', async () => {
    const card = await open(key, custom).harness.ask(`secret classify ${app}`);
    expect(wordsOf(card).includes(`${key}: never rotate`)).toBe(ending === 'kept');
  });
});

describe.each(['a bulk rotation', 'a leak'] as const)('%s of a vendor’s key', (route) => {
  test('leaves it to a person, even if it is recorded as vault-only', async () => {
    const world = open('GITHUB_TOKEN', stored('GITHUB_TOKEN', 'vault-only'));
    expect(shownText(await unattended[route](world))).toContain('GitHub');
    expect(world.value()).toBe(canary);
  });

  test('still replaces the other keys of its path', async () => {
    const world = open('GITHUB_TOKEN', {
      'chatelaine-locations': 'GITHUB_TOKEN=vault-only,session=vault-only',
    });
    world.harness.vault.overwrite(app, { GITHUB_TOKEN: canary, session: canary });
    world.harness.cluster.add(externalSecret(app, [`${app}#GITHUB_TOKEN`, `${app}#session`]));
    await unattended[route](world);
    expect(world.harness.vault.secrets.get(app)!.versions.at(-1)!.get('session')).not.toBe(canary);
  });

  test('replaces it once a person has confirmed that any value works', async () => {
    const world = open('GITHUB_TOKEN');
    await world.harness.ask(`secret policy ${app} GITHUB_TOKEN --location vault-only --confirm`);
    await unattended[route](world);
    expect(world.value()).not.toBe(canary);
  });
});

test('the to-do list knows a key by its app’s image, also under a policy for the whole secret', async () => {
  const custom = { ...stored('SECRET_KEY', 'vault-only'), 'chatelaine-every': '*=30d|each-key' };
  const { harness } = open('SECRET_KEY', custom, ['gitea/gitea:1']);
  harness.vault.put(app, { SECRET_KEY: canary, user: canary }, harness.vault.secrets.get(app)!.custom, 1);
  const { actions } = await harness.ask(`secret todo ${app}`);
  expect(actions![0]!.command.line).toBe(`secret policy ${app} SECRET_KEY --location encryption-key`);
});

test('a confirmation that no data depends on a private key leads to entering one', async () => {
  const { inSlack } = open('tls-key-pem');
  const question = await inSlack(`secret rotate ${app} tls-key-pem`);
  const { actions } = await inSlack(question.actions!.find(({ confirms }) => confirms)!.command.line);
  expect(actions!.map(({ command }) => command.name)).toEqual(['secret set']);
});

test('a confirmation about data leaves the question about a vendor open', async () => {
  const key = 'GITHUB_APP_PRIVATE_KEY';
  const { harness } = open(key);
  const confirm = `secret policy ${app} ${key} --location vault-only --confirm`;
  const plan = async () => wordsOf(await harness.ask(`secret rotate ${app} ${key} --dry-run`));
  await harness.ask(confirm);
  // This ends the doubt that it is a private key.
  await runAnyway({ harness }, `secret rotate ${app} ${key}`);
  expect(await plan()).toContain('a value from GitHub');
  await harness.ask(confirm);
  expect(await plan()).not.toContain('a value from GitHub');
});

test('the schedule replaces a key that is named like a private key only while the bot’s own value is in it', async () => {
  const world = open('SSH_KEY', stored('SSH_KEY', 'vault-only'));
  await runAnyway(world, `secret rotate ${app} SSH_KEY`);
  const generated = world.value();
  await unattended['a bulk rotation'](world);
  expect(world.value()).not.toBe(generated);
  world.harness.vault.overwrite(app, { SSH_KEY: canary });
  await unattended['the schedule'](world);
  expect(world.value()).toBe(canary);
});

test('a schedule for a private key is saved, with a warning', async () => {
  const { harness } = open('SSH_KEY', stored('SSH_KEY', 'vault-only'));
  const card = await runAnyway({ harness }, `secret policy ${app} SSH_KEY --every 30d --auto`);
  expect(card.title).toContain('Saved the schedule, but');
  expect(wordsOf(card)).toContain('private key');
});

describe('a schedule for a key that the table says protects data', () => {
  const openWith = (custom) => open('SECRET_KEY', custom, ['healthchecks/healthchecks:v3.10']);

  test.each([app, `${app} SECRET_KEY`])('is refused: %s', async (words) => {
    const { harness } = openWith(stored('SECRET_KEY', 'vault-only'));
    const card = await harness.ask(`secret policy ${words} --every 9d --auto`);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain('looks like an encryption key');
    expect(harness.vault.writes).toEqual([]);
  });

  test('skips the key if it is already stored', async () => {
    const world = openWith({
      ...stored('SECRET_KEY', 'vault-only'),
      'chatelaine-every': `SECRET_KEY=9d|${admin.id}`,
    });
    await unattended['the schedule'](world);
    expect(world.value()).toBe(canary);
  });

  test.each(['SECRET_KEY', 'SECRET_KEY token'])('is refused without a location: %s', async (keys) => {
    const { harness } = openWith(stored('token', 'vault-only'));
    harness.vault.overwrite(app, { SECRET_KEY: canary, token: canary });
    expect((await harness.ask(`secret policy ${app} ${keys} --every 9d --auto`)).state).toBe('failure');
  });

  test('is left out of a schedule for the whole secret, if that has another key', async () => {
    const { harness } = openWith({ 'chatelaine-locations': 'SECRET_KEY=vault-only,token=vault-only' });
    harness.vault.overwrite(app, { SECRET_KEY: canary, token: canary });
    await harness.ask(`secret policy ${app} --every 9d --auto`);
    expect((await harness.vault.metadata(app)).custom['chatelaine-every']).toBe(
      `SECRET_KEY=30d,token=9d|${admin.id}`,
    );
  });

  test('is refused once the key is marked', async () => {
    const { harness } = openWith({});
    await harness.ask(`secret policy ${app} SECRET_KEY --location encryption-key`);
    expect((await harness.ask(`secret policy ${app} SECRET_KEY --every 9d --auto`)).state).toBe('failure');
  });
});

test('after a rotation that broke the app, no first button rotates it again', async () => {
  const changes = { 'chatelaine-changes': 'v1=action=rotate&keyCount=1&keys=token&outcome=failing' };
  const world = open('token', { ...stored('token', 'vault-only'), ...changes });
  const [retry] = (await world.inSlack(`secret todo ${app}`)).actions!;
  expect(retry!.label).toContain('Review');
  const question = await world.inSlack(retry!.command.line);
  expect(wordsOf(question)).toContain('broke its app');
  expect(question.actions![0]!.opensForm).toBe(true);
  const withFormat = await world.inSlack(`secret rotate ${app} token --kind hex`);
  expect(wordsOf(withFormat)).toContain('broke its app');
  expect(withFormat.actions!.some(({ opensForm }) => opensForm)).toBe(false);
  expect(world.value()).toBe(canary);
});

test('a key isn’t blamed for a rotation of several keys while its value is in use', async () => {
  const changes = {
    'chatelaine-changes': 'v1=action=rotate&keyCount=2&keys=token&keys=other&outcome=failing',
  };
  const world = open('token', { ...stored('token', 'vault-only'), ...changes });
  expect(wordsOf(await world.inSlack(`secret rotate ${app} token`))).not.toContain('broke its app');
  expect(world.value()).not.toBe(canary);
});

test('a rotation generates the format that the app needs', async () => {
  const { harness, value } = open('SECRET_KEY', confirmed('SECRET_KEY'), ['netboxcommunity/netbox:4']);
  await harness.ask(`secret rotate ${app} SECRET_KEY`);
  expect(String(value()).length).toBeGreaterThanOrEqual(50);
});

test('the question has the three choices, with the guess first, and a form for the others', async () => {
  const { lines, actions } = await open('SMTP_PASSWORD').inSlack(`secret rotate ${app} SMTP_PASSWORD`);
  expect(lines).toHaveLength(2);
  expect(actions!.map(({ label }) => label)).toEqual([
    'It comes from elsewhere',
    'Any new value works, even with old data',
    'It protects stored data',
    'Other…',
  ]);
});

test('in a terminal, policy only records the answer', async () => {
  const { harness } = open('SMTP_PASSWORD');
  const card = await harness.ask(`secret policy ${app} SMTP_PASSWORD --location shared`, shell);
  expect(card).toMatchObject({ state: 'success', actions: [] });
});

test('the to-do list offers no replacement for a leaked key that may protect data', async () => {
  const { harness } = open('APP_KEY', { ...stored('APP_KEY', 'vault-only'), 'chatelaine-every': '' });
  await harness.ask(`secret leaked ${app} --confirm`);
  const { actions } = await harness.ask(`secret todo ${app}`);
  expect(actions![0]!.command.line).toContain('--location encryption-key');
});

test('a key that doesn’t exist gets no schedule', async () => {
  const card = await open('token').harness.ask(`secret policy ${app} tokn --every 30d --auto`);
  expect(card.state).toBe('failure');
});

test('recording that only Vault has a vendor’s token doesn’t offer to rotate it', async () => {
  const { actions } = await open('GITHUB_TOKEN').inSlack(
    `secret policy ${app} GITHUB_TOKEN --location vault-only`,
  );
  expect(actions!.map(({ command }) => command.name)).toEqual(['secret set']);
});

test.each([
  ['SONARR_API_KEY', true],
  ['SESSION_SECRET', false],
])('a rotation of %s mentions clients: %s', async (key, isSaid) => {
  const { harness } = open(key, stored(key, 'vault-only'), ['sonarr:4']);
  expect(wordsOf(await harness.ask(`secret rotate ${app} ${key}`)).includes('Now update any app')).toBe(
    isSaid,
  );
});

describe('a superuser’s password', () => {
  function openSuperuser(group: 'unwatched' | 'mayBeUnwatched') {
    const world = open('password', stored('password', 'vault-only'));
    const { cluster } = world.harness;
    const find = cluster.passwordsSetAtStart.bind(cluster);
    cluster.passwordsSetAtStart = async (...args) => ({ ...(await find(...args)), [group]: ['password'] });
    return world;
  }
  const rotate = `secret rotate ${app} password`;

  test('isn’t rotated while its operator wouldn’t notice', async () => {
    const { harness, value } = openSuperuser('unwatched');
    expect(wordsOf(await harness.ask(rotate, shell))).toContain('cnpg.io/reload');
    expect(value()).toBe(canary);
  });

  test('isn’t rotated by a script if the label may come from elsewhere', async () => {
    const { harness, value } = openSuperuser('mayBeUnwatched');
    expect(wordsOf(await harness.ask(rotate, shell))).toContain('cnpg.io/reload');
    expect(value()).toBe(canary);
  });

  test('is then only rotated in Slack after a question', async () => {
    const { inSlack, value } = openSuperuser('mayBeUnwatched');
    const question = await inSlack(rotate);
    expect(wordsOf(question)).toContain('cnpg.io/reload');
    expect(value()).toBe(canary);
    await inSlack(question.actions![0]!.command.line);
    expect(value()).not.toBe(canary);
  });

  test.each(Object.entries(unattended))('is then skipped by %s', async (_route, run) => {
    const world = openSuperuser('mayBeUnwatched');
    expect(wordsOf(await run(world))).toContain('can’t tell whether CloudNativePG');
    expect(world.value()).toBe(canary);
  });

  test.each(['unwatched', 'mayBeUnwatched'] as const)(
    'can be set with a warning if it is %s',
    async (group) => {
      const card = await openSuperuser(group).harness.ask(`secret set ${app} password`);
      expect(wordsOf(card)).toContain('cnpg.io/reload');
      expect(card.links).toHaveLength(1);
    },
  );
});

describe('a requested format', () => {
  const forgejo = ['OAUTH2_JWT_SECRET', 'forgejo/forgejo'] as const;
  const homarr = ['SECRET_ENCRYPTION_KEY', 'ghcr.io/homarr-labs/homarr'] as const;
  const pomerium = ['COOKIE_SECRET', 'pomerium/pomerium'] as const;
  const plausible = ['SECRET_KEY_BASE', 'ghcr.io/plausible/community-edition'] as const;

  test.each([
    [...forgejo, '--length 43 --alphabet alphanumeric', undefined, /^[a-z\d]{43}$/i, false],
    [...forgejo, '--alphabet alphanumeric', 'base64url:43', /^[a-z\d]{43}$/i, false],
    [...forgejo, '--alphabet url-safe', undefined, /^[\w.~-]{43}$/, true],
    [...forgejo, '--length 45', 'base64url:43', /^[a-z\d]{45}$/i, true],
    [...homarr, '--alphabet alphanumeric', undefined, /^(?![\da-f]+$)\w{64}$/, true],
    [...homarr, '--length 32', undefined, /^[\da-f]{32}$/, true],
    [...homarr, '--kind hex', undefined, /^[\da-f]{64}$/, false],
    [...pomerium, '--alphabet alphanumeric', undefined, /^[a-z\d]{44}$/i, true],
    [...pomerium, '--length 30', undefined, /^[a-z\d]{30}$/i, true],
    [...plausible, '--length 80', undefined, /^[a-z\d]{80}$/i, false],
    [...plausible, '--length 40', undefined, /^[a-z\d]{40}$/i, true],
    ['SESSION_SECRET', 'shop', '--alphabet alphanumeric', 'uuid:36', /^[a-z\d]{32}$/i, false],
  ])(
    '%s in %s with "%s" and the saved format %s matches %s, and warns: %s',
    async (key, image, flags, saved, format, warns) => {
      const recipes = saved && { 'chatelaine-recipes': `${key}=${saved}:alphanumeric` };
      const { harness, value } = open(key, { ...confirmed(key), ...recipes }, [image]);
      const card = await harness.ask(`secret rotate ${app} ${key} ${flags}`, shell);
      expect(value()).toMatch(format);
      expect(wordsOf(card).includes('may refuse the requested format')).toBe(warns);
    },
  );

  test('is still refused if a format that a person saved can’t have its length', async () => {
    const key = 'SESSION_SECRET';
    const { harness } = open(key, { ...confirmed(key), 'chatelaine-recipes': `${key}=hex:64:alphanumeric` });
    expect(wordsOf(await harness.ask(`secret rotate ${app} ${key} --length 33`))).toContain('multiple of 2');
  });

  test('gets no warning if the ExternalSecret decodes the value', async () => {
    const [key, image] = ['API_KEY', 'tautulli/tautulli'];
    const { harness, value } = open(key, confirmed(key), [image]);
    harness.cluster.add(
      externalSecret(app, [], { reads: [{ ...reads(`${app}#${key}`), decoding: 'Base64' }] }),
    );
    const card = await harness.ask(`secret rotate ${app} ${key} --kind base64 --length 44`, shell);
    expect(value(), wordsOf(card)).not.toBe(canary);
    expect(wordsOf(card)).not.toContain('may refuse');
  });

  test.each([
    ['alphanumeric', ['format-unfit']],
    [undefined, []],
  ])('of a new key with the alphabet %s has the notes %j', (alphabet, codes) => {
    const { add, list } = collectNotes();
    const request = { target: 'media/forgejo', category: 'application' };
    chooseSources({ actor: shell, addNote: add }, [forgejo[0]], { kind: 'password', alphabet }, request);
    expect(list().map(({ code }) => code)).toEqual(codes);
  });
});

describe('a saved format that the app refuses', () => {
  const key = 'OAUTH2_JWT_SECRET';
  const openForgejo = () =>
    open(key, { ...confirmed(key), 'chatelaine-recipes': `${key}=password:32:alphanumeric` }, [
      'forgejo/forgejo',
    ]);
  const rotate = `secret rotate ${app} ${key}`;

  test('gives way to the app’s, with a note', async () => {
    const { harness, value } = openForgejo();
    expect(wordsOf(await harness.ask(rotate, shell))).toContain('the saved format doesn’t fit');
    expect(value()).toHaveLength(43);
  });

  test('stays once a person has chosen it', async () => {
    const { harness, value } = openForgejo();
    await harness.ask(`${rotate} --kind password`, shell);
    const chosen = value();
    await harness.ask(rotate, shell);
    expect(value()).not.toBe(chosen);
    expect(value()).toHaveLength(32);
  });

  test.each([
    { reads: [{ ...reads(`${app}#APP_KEY`), decoding: 'Base64' }] },
    { renamedInTemplate: [{ from: 'APP_KEY', to: 'APP_KEY', isDerived: true }] },
  ])('stays if the ExternalSecret changes the value: %j', async (more) => {
    const saved = { ...confirmed('APP_KEY'), 'chatelaine-recipes': 'APP_KEY=base64:44:alphanumeric' };
    const { harness } = open('APP_KEY', saved, ['bookstack']);
    harness.cluster.add(externalSecret(app, [`${app}#APP_KEY`], more));
    const card = await harness.ask(`secret rotate ${app} APP_KEY`, shell);
    expect(card.title).toContain('Rotated');
    expect(wordsOf(card)).not.toContain('the saved format doesn’t fit');
  });
});

describe('a vendor’s key that has leaked', () => {
  const key = 'OPENAI_API_KEY';

  test('is to be revoked at its vendor first, and can’t be marked as Vault-only', async () => {
    const { lines, links, actions } = await open(key).harness.ask(`secret leaked ${app}`);
    expect(lines![1]).toContain('revoke it at OpenAI now');
    expect(links![0]!.url).toContain('openai.com');
    expect(actions).toHaveLength(1);
  });

  test('names its vendor in the result and on the to-do list', async () => {
    const { harness } = open(key);
    expect(wordsOf(await harness.ask(`secret leaked ${app} --confirm`))).toMatch(/at OpenAI now.*https:/);
    const todo = await harness.ask(`secret todo ${app}`);
    expect(wordsOf(todo)).toContain('revoke it at OpenAI');
    expect(todo.links![0]!.url).toContain('openai.com');
  });

  test('isn’t covered by a location for all keys', async () => {
    const { harness, value } = open(key);
    await harness.ask(`secret leaked ${app} --location vault-only --confirm`);
    expect(value()).toBe(canary);
  });
});

describe.each([
  ['SONARR_API_KEY', 'cuts off the clients'],
  ['GITHUB_TOKEN', 'a value from GitHub'],
])('a schedule for %s', (key, caution) => {
  test.each([`${app} ${key}`, 'home/*'])('is only saved in Slack after its caution: %s', async (words) => {
    const world = open(key, stored(key, 'vault-only'), ['sonarr:4']);
    const isSaved = () => world.harness.vault.secrets.get(app)!.custom['chatelaine-every']!.includes('9d');
    const question = await world.inSlack(`secret policy ${words} --every 9d --auto`);
    expect(wordsOf(question)).toContain(caution);
    expect(isSaved()).toBe(false);
    expect(wordsOf(await world.inSlack(question.actions![0]!.command.line))).toContain(caution);
    expect(isSaved()).toBe(true);
    await unattended['the schedule'](world);
    expect(world.value()).not.toBe(canary);
  });
});

describe('a password that probably goes to a database’s chart', () => {
  function openChart() {
    const world = open('password', stored('password', 'vault-only'));
    const { cluster } = world.harness;
    const find = cluster.passwordsSetAtStart.bind(cluster);
    cluster.passwordsSetAtStart = async () => ({ ...(await find()), inLikelyChart: ['password'] });
    return world;
  }
  const rotate = `secret rotate ${app} password`;

  test('is asked about, in Slack and by a script', async () => {
    const { harness, inSlack, value } = openChart();
    expect(wordsOf(await inSlack(rotate))).toContain('A HelmRelease may pass');
    expect(value()).toBe(canary);
    expect(wordsOf(await harness.ask(rotate, shell))).toContain('only at its first start');
    expect(value()).toBe(canary);
  });

  test.each(Object.entries(unattended))('is skipped by %s without an answer', async (_route, run) => {
    const world = openChart();
    await run(world);
    expect(world.value()).toBe(canary);
  });
});

test('a password beside its hash is only rotated in Slack after a question', async () => {
  const { harness, inSlack, value } = open('password', stored('password', 'vault-only'));
  harness.vault.overwrite(app, { password: canary, password_hash: canary });
  expect(wordsOf(await inSlack(`secret rotate ${app} password`))).toContain('the hash of password');
  expect(value()).toBe(canary);
});

test.each(['JWT_SECRET', 'flavour', 'APP_KEY'])('every choice for %s ends the question', async (key) => {
  const rotate = `secret rotate ${app} ${key}`;
  for (const index of [0, 1, 2]) {
    const { inSlack } = open(key);
    const question = await inSlack(rotate);
    await inSlack(question.actions![index]!.command.line);
    expect((await inSlack(rotate)).title).not.toContain('?');
  }
});

const commandOf = ({ actions }, label: string) => actions.find((each) => each.label === label)?.command.line;

test('a leak of an unknown key that comes from elsewhere stays open until it is revoked', async () => {
  const { harness, inSlack } = open('flavour');
  await inSlack(commandOf(await inSlack(`secret rotate ${app} flavour`), 'It comes from elsewhere'));
  await harness.ask(`secret leaked ${app} --confirm`);
  const { facts } = await harness.run(harness.read(`secret todo ${app}`));
  expect(facts().todo.find(({ kind }) => kind === 'leaked').next).toBe('revoke');
});

test.each(['leaked home/shelf', 'rotate home/sh*'])(
  '%s leads a guess to the three choices',
  async (words) => {
    const card = await open('APP_SECRET').harness.ask(`secret ${words}`);
    expect(shownText(card)).toContain(`/secret rotate ${app} APP_SECRET, which asks`);
  },
);

test.each([
  ['APP_SECRET', 'twentycrm/twenty', []],
  ['SHOP_ENCRYPTION_KEY', 'shop', ['A vendor issued it']],
])('%s in %s can’t be said to come from elsewhere', async (key, image, labels) => {
  const { actions } = await open(key, {}, [image]).inSlack(`secret rotate ${app} ${key}`);
  const lifting = actions!.filter(({ command }) => command.line.endsWith('external'));
  expect(lifting.map(({ label }) => label)).toEqual(labels);
});

test('an answer about several keys only marks those that it can be true of', async () => {
  const keys = ['APP_SECRET', 'RATES_API_TOKEN', 'MQTT_PASSWORD', 'DB_USER'];
  const { harness, inSlack } = open('APP_SECRET');
  harness.vault.overwrite(app, Object.fromEntries(keys.map((key) => [key, canary])));
  harness.cluster.add(externalSecret(app, [app]));
  const question = await inSlack(`secret rotate ${app} ${keys.join(' ')}`);
  expect(commandOf(question, 'It protects stored data')).toBe(
    `secret policy ${app} APP_SECRET --location encryption-key`,
  );
  expect(commandOf(question, 'It comes from elsewhere')).toBe(
    `secret policy ${app} APP_SECRET RATES_API_TOKEN --location external`,
  );
});

test('a leak doesn’t ask whether a marked encryption key is safe to replace', async () => {
  const { harness } = open('key', { 'chatelaine-encryption-keys': 'key=yes' });
  expect(wordsOf(await harness.ask(`secret leaked ${app}`))).toContain('re-encrypt the app’s data');
});

test('a result names a vendor’s leaked key before an unknown one', async () => {
  const { harness } = open('ALPHA');
  harness.vault.overwrite(app, { ALPHA: canary, OPENAI_API_KEY: canary });
  harness.cluster.add(externalSecret(app, [app]));
  await harness.ask(`secret leaked ${app} --confirm`);
  expect(wordsOf(await harness.ask(`secret sync ${app}`))).toContain('still has the leaked OPENAI_API_KEY');
});
