import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { ask, askForForm, cardsOf, formText } from './ask.ts';

let world: BotWorld;
let mark = 0;

beforeAll(async () => {
  world = await startBotWorld();
});

afterAll(() => world.close());

beforeEach(() => {
  mark = world.transcript.length;
});

/** The bot's write requests to Vault and Kubernetes, except for the dry runs that check policies. */
function effects(): readonly string[] {
  return (
    world.transcript
      .slice(mark)
      .filter(({ method, server }) => server !== 'slack' && !['GET', 'WS'].includes(method))
      .filter(({ url }) => !url.includes('dryRun=All') && !url.includes('/v1/auth/'))
      // Leader election, watch state and request receipts don't count as effects of a command.
      .filter(
        ({ url, body }) =>
          !url.includes('/leases') ||
          !/"chatelaine.dev\/role":"(leader|incident|incident-data|reminders|journal)"/.test(body),
      )
      .map(({ method, server, url }) => `${method} ${server} ${url}`)
  );
}

afterEach(() => {
  expect(effects()).toEqual([]);
});

/**
 * Sends a command and expects one private reply that explains the mistake. Replies to usage errors must not
 * have the failure icon.
 */
async function refused(line: string, as?: string): Promise<string> {
  const before = new Set(cardsOf(world, as).map(({ ts }) => ts));
  const card = await ask(world, line, as === undefined ? {} : { as });
  const fresh = cardsOf(world, as).filter(({ ts }) => !before.has(ts));
  expect(fresh).toHaveLength(1);
  expect(card.text).toMatch(
    /was not|can’t be|Can’t (?:show|list)|Couldn’t |Unknown command|unmatched quote|the limit is|the most|Only full members|don’t have permission/,
  );
  expect(card.state, card.text).toBe(
    /Only full members|You don’t have permission/.test(card.text) ? 'failure' : 'info',
  );
  expect(card.entry.ephemeral).toBe(true);
  expect(card.text).not.toMatch(/\bat .*\.[jt]s:\d+|\[object |undefined|NaN|Zod|Error:/);
  return card.text;
}

const usage: Readonly<Record<string, string>> = {
  'secret rotate': '/secret rotate SECRET [KEYS…]',
  'secret leaked': '/secret leaked',
  'secret undo': '/secret undo SECRET',
  'secret activity': '/secret activity',
  'secret list': '/secret list [NAMESPACE]',
  'secret status': '/secret status SECRET',
  'secret todo': '/secret todo [NAMESPACE]',
  'secret revoke': '/secret revoke SECRET [KEYS…]',
  'secret revoked': '/secret mark-revoked SECRET [KEYS…]',
  'secret dismiss': '/secret dismiss SECRET [KEYS…]',
  'secret accept': '/secret accept --pull-request',
  'secret get': '/secret get SECRET',
  'secret uses': '/secret uses SECRET [KEYS…]',
  'secret sync': '/secret sync SECRET',
  'secret policy': '/secret policy SECRET [KEYS…] [flags]',
  'secret classify': '/secret classify [NAMESPACE]',
  'secret history': '/secret history SECRET',
  'secret set': '/secret set SECRET [KEYS…]',
  'secret new': '/secret new NAME [KEYS…] [flags]',
  'secret adopt': '/secret adopt SECRET KEY',
  'secret remove': '/secret remove NAME [KEYS…]',
  'secret lease': '/secret lease ROLE --reason TEXT [flags]',
  'secret freeze': '/secret freeze [SCOPE] --reason TEXT',
  'secret thaw': '/secret thaw [SCOPE]',
  'vault status': '/vault status',
  'vault unseal': '/vault unseal [NODE]',
  'vault doctor': '/vault doctor',
  'vault snapshot': '/vault snapshot',
  'vault readiness': '/vault readiness',
  'vault confirm': '/vault confirm CHECK',
};

test('covers every command', () => {
  expect(Object.keys(usage).toSorted()).toEqual(commands.map(({ name }) => name).toSorted());
});

describe.each(Object.entries(usage))('/%s', (name, form) => {
  const shown = form.split(' ', 2).join(' ');
  test.each([
    ['an unknown flag', '--frobnicate', 'unknown flag “--frobnicate”'],
    ['an unknown flag with a value', '--frobnicate=1', 'unknown flag “--frobnicate”'],
    ['a hostile flag', '--<!channel>', 'unknown flag'],
    ['an unknown flag after words', 'media --pretend', 'unknown flag “--pretend”'],
  ])('refuses %s and shows the correct usage', async (_, words, why) => {
    const text = await refused(`/${name} ${words}`);
    expect(text).toContain(`${shown} was not run: `);
    expect(text).toContain(why);
    expect(text).toContain(form);
    expect(text).toContain(`Example: ${shown}`);
    expect(text).toContain('Nothing was changed.');
  });

  test('shows the usage for --help', async () => {
    const card = await ask(world, `${shown} --help`);
    expect(card.state).toBe('info');
    expect(card.text).toContain(form);
  });
});

test.each([
  [
    'secret policy',
    [/--location\b.*vault-only, shared, external, encryption-key/, /--every\b/, /--auto\b/, /--confirm\b/],
  ],
  ['secret new', [/--category\b.*bootstrap, infrastructure, application, certificate/]],
  ['secret lease', [/--for\b/]],
])('/%s --help lists the flags that the usage line leaves out', async (name, flags) => {
  const { text } = await ask(world, `/${name} --help`);
  for (const flag of flags) expect(text).toMatch(flag);
});

/** The commands that take the name of an existing secret. */
const targeted = ['rotate', 'status', 'uses', 'sync', 'policy', 'history', 'set', 'adopt'].map(
  (name) => `secret ${name}`,
);

const hostileTargets: readonly (readonly [string, string])[] = [
  ['climbs out', '../../sys/policies/acl/root'],
  ['climbs within', 'media/../security'],
  ['ends a path', 'media/jellyfin?version=1'],
  ['begins a fragment', 'media/jellyfin#x'],
  ['is encoded', 'media%2F..%2Fsecurity'],
  ['has a third part', 'media/jellyfin/api-key'],
  ['is a slash', '/'],
  ['has an empty namespace', '/jellyfin'],
  ['looks alike in Cyrillic', 'mediа/jellyfin'],
  ['looks alike at full width', 'media／jellyfin'],
  ['has a zero-width joiner', 'media/jelly\u200dfin'],
  ['turns the direction of reading', 'media/\u202enifyllej'],
  ['has a control character', 'media/jelly\u0007fin'],
  ['has an escape sequence', 'media/\u001b[31mjellyfin'],
  ['is a shell command', '$(reboot)'],
  ['is a shell list', 'media/jellyfin;reboot'],
  ['is a back-quote', '`reboot`'],
  ['is a template', '{{7*7}}${7*7}'],
  ['is a prototype', '__proto__/constructor'],
  ['notifies a channel', '<!channel>'],
  ['is a wildcard', 'media/*'],
  ['is 320 characters long', `media/${'a'.repeat(314)}`],
  ['is 3900 characters long', 'a'.repeat(3_900)],
];

describe('a hostile target', () => {
  test.each(hostileTargets)('that %s is refused by every command', async (_, target) => {
    // A wildcard is valid for a bulk rotation, which shows a preview and also changes nothing.
    const all = target === 'media/*' ? targeted.filter((name) => name !== 'secret rotate') : targeted;
    for (const name of all) {
      const more =
        { 'secret policy': ' api-key --location external', 'secret adopt': ' api-key' }[name] ?? '';
      const text = await refused(`/${name} ${target}${more}`);
      expect(text).toMatch(
        /is not a valid name|There is no secret with that name|The argument is not a valid pattern|is longer than 320 characters|was not run/,
      );
      expect(text).toMatch(/Nothing was changed\.|Nothing was read or changed\./);
      expect(text.length).toBeLessThan(900);
    }
    const shown = JSON.stringify(cardsOf(world).map(({ text, blocks }) => [text, blocks]));
    expect(shown).not.toMatch(/<!channel>|[\u202a-\u202e\u2066-\u2069\u200b-\u200f]|\\u00(?:07|1b)/);
  });

  test('previews a rotation for a wildcard without changing anything', async () => {
    const card = await ask(world, '/secret rotate media/*');
    expect(card.state).toBe('info');
    expect(card.entry.ephemeral).toBe(true);
    expect(card.text).toContain('Rotate 4 values in media/∗?\n  Nothing has changed yet');
    expect(card.text).toContain('Needs manual action:');
    expect(card.text).toContain('[Rotate 4 values]');
  });

  test.each([['../x'], ['a//b'], ['a'.repeat(300)], ['media other'], ['***'], ['mediа']])(
    'is also refused as a namespace: %s',
    async (namespace) => {
      expect(await refused(`/secret list ${namespace}`)).toContain('/secret list was not run: ');
    },
  );
});

describe('wrong arguments', () => {
  test.each([
    ['/secret rotate media/jellyfin --length', '--length needs a value'],
    ['/secret rotate media/jellyfin --length ten', '--length must be a whole number from 1 to 1024'],
    ['/secret rotate media/jellyfin --length 0', '--length must be a whole number from 1 to 1024'],
    ['/secret rotate media/jellyfin --length -5', '--length must be a whole number from 1 to 1024'],
    ['/secret rotate media/jellyfin --length 1e9', '--length must be a whole number from 1 to 1024'],
    ['/secret rotate media/jellyfin --length 12.5', '--length must be a whole number from 1 to 1024'],
    ['/secret rotate media/jellyfin --length 99999999999999999999', '--length must be a whole number'],
    ['/secret rotate media/jellyfin --length 20 --length 30', '--length was specified twice'],
    ['/secret rotate media/jellyfin --kind rsa', '--kind must be one of password, hex,'],
    ['/secret rotate media/jellyfin --kind=', '--kind must be one of password, hex,'],
    ['/secret rotate media/jellyfin --kind __proto__', '--kind must be one of password, hex,'],
    ['/secret rotate media/jellyfin --alphabet emoji', '--alphabet must be one of alphanumeric,'],
    ['/secret rotate media/jellyfin --restart=yes', '--restart doesn’t take a value'],
    ['/secret rotate media/jellyfin --restart --no-restart', '--restart was specified twice'],
    ['/secret rotate media/jellyfin --no-length', 'unknown flag “--no-length”'],
    ['/secret rotate media/jellyfin --reason ""', '--reason is empty'],
    [`/secret rotate media/jellyfin --reason ${'x'.repeat(301)}`, '--reason is longer than 300 characters'],
    [
      '/secret rotate media/jellyfin --location maybe',
      '--location must be one of vault-only, shared, external',
    ],
    [
      '/secret rotate media/jellyfin ../other',
      'KEYS can only contain letters, digits, dots, underscores and hyphens',
    ],
    ['/secret rotate media/jellyfin --target home/plex', 'unknown flag “--target”'],
    [`/secret rotate media/jellyfin ${'p '.repeat(60)}`, 'KEYS can have at most 50 entries'],
    [`/secret rotate media/jellyfin ${'p '.repeat(250)}`, 'too many arguments (the limit is 200)'],
    ['/secret rotate media/jellyfin --reason "open', 'The command has an unmatched quote (")'],
    ['/secret list media home', 'unexpected argument “home”'],
    ['/secret list --failing=no', '--failing doesn’t take a value'],
    ['/secret status media/jellyfin api-key', 'unexpected argument “api-key”'],
    ['/secret sync media/jellyfin now', 'unexpected argument “now”'],
    ['/secret policy media/jellyfin api-key --location', '--location needs a value'],
    ['/vault status please', 'unexpected argument “please”'],
    ['/secret rotate media/jellyfin --kind uuid --length 36', 'A UUID has a fixed length'],
    [
      '/secret rotate media/jellyfin --kind hex --alphabet symbols',
      'You can only choose an alphabet for passwords, not for hex values',
    ],
    [
      '/secret rotate media/jellyfin --length 4',
      'With a length of 4, the value would have only 23 bits of entropy',
    ],
    ['/secret rotate media/jellyfin --kind base64 --length 43', 'the length must be a multiple of 4'],
    ['/secret rotate media/jellyfin api_key', 'kv/media/jellyfin has no key named api_key'],
    ['/secret rotate media/sonarr', 'This secret has 2 keys, and you didn’t specify one'],
    [
      '/secret rotate home/homarr',
      'home/homarr was not rotated\n  This secret reads from 2 Vault paths: kv/media/jellyfin (api-key), kv/home/homarr (secret-key)',
    ],
  ])('%s', async (line, why) => {
    const text = await refused(line);
    expect(text).toContain(why);
    expect(text).toMatch(/Nothing was changed\.|Nothing was run\./);
  });

  test.each([
    ['/secret frobnicate', 'Unknown command “/secret frobnicate”'],
    ['/secret rotat media/jellyfin', 'Did you mean /secret rotate?'],
    ['/secret <!channel>', 'Unknown command'],
    ['/secret \u202eetator', 'Unknown command “/secret \\u{202e}etator”'],
    ['/vault rekey abcdef', 'Unknown command “/vault rekey”'],
    ['/secret help frobnicate', 'Unknown command “/secret frobnicate”'],
  ])('%s is not a command', async (line, why) => {
    expect(await refused(line)).toContain(why);
  });

  test('rejects input above Slack’s length limit without parsing it', async () => {
    const text = await refused(`/secret rotate ${'a '.repeat(2_100)}`);
    expect(text).toContain('and the limit is 4000');
    expect(text).toContain('Nothing was run.');
  });
});

describe('a missing argument', () => {
  test.each([
    ['/secret rotate', 'Required: Secret.'],
    ['/secret status', 'Required: Secret.'],
    ['/secret uses', 'Required: Secret.'],
    ['/secret sync', 'Required: Secret.'],
    ['/secret policy', 'Required: Secret.'],
    ['/secret policy media/jellyfin', 'Required: Rotation interval.'],
    ['/secret new', 'Required: Name, Keys.'],
    ['/secret remove', 'Required: Name.'],
  ])('%s opens the form', async (line, why) => {
    expect(formText(world, await askForForm(world, line))).toContain(why);
    world.slack.closeView(people.admin);
  });

  test('shows the usage if Slack doesn’t open the form', async () => {
    world.slack.faults.failing['views.open'] = 'expired_trigger_id';
    const text = await refused('/secret rotate');
    delete world.slack.faults.failing['views.open'];
    expect(text).toContain('/secret rotate was not run: SECRET must be specified');
    expect(text).toContain('/secret rotate SECRET [KEYS…]');
  });
});

describe('a user without access', () => {
  test.each([
    ['a guest', people.guest],
    ['somebody of another workspace', people.stranger],
    ['another bot', people.otherBot],
  ])('refuses every command from %s', async (_, person) => {
    for (const line of ['/secret list', '/secret rotate media/jellyfin', '/secret help', '/vault status']) {
      const before = world.slack.history.length;
      await world.slack.say({ user: person, channel: channels.platform, text: line });
      const told = await world.slack.until(
        () => world.slack.history.slice(before).find(({ onlyFor }) => onlyFor === person),
        'the refusal',
      );
      expect(told.versions[0]?.text).toContain('Only full members of this workspace can use Chatelaine');
      expect(JSON.stringify(told)).not.toContain('jellyfin');
    }
  });

  test('refuses a deactivated user who is still listed in a channel', async () => {
    world.slack.setMember(channels.platform, people.deactivated, true);
    const text = await refused('/secret list', people.deactivated);
    expect(text).toContain('Only full members of this workspace can use Chatelaine');
  });

  test('tells a member without a grant whom to ask', async () => {
    const text = await refused('/secret rotate media/jellyfin', people.viewer);
    expect(text).toContain('You don’t have permission to rotate secrets');
    expect(text).toContain('Ask @platform-admins or @media-team');
  });

  test('hides a namespace’s contents from a user who can’t read it', async () => {
    const there = await refused('/secret rotate security/oauth2-proxy', people.requester);
    const notThere = await refused('/secret rotate security/no-such', people.requester);
    const strip = (text: string): string => text.replace(/Request \w+|security\/\S+/g, '');
    expect(strip(there)).toBe(strip(notThere));
  });
});
