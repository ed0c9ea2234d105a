import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { commands } from '../../../../../commands/index.ts';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { ResourceName } from '../../../../../src/core/names/names.ts';
import type { ParseResult } from '../../../../../src/interfaces/dispatcher/dispatcher-interface.ts';
import { usageOf } from '../../../../../src/interfaces/dispatcher/help.ts';
import { anyCharacter } from '../../../../support/any-character.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { admin, openHarness, stranger } from '../../../../support/harness.ts';

const harness = openHarness();
const { dispatcher } = harness;

function rawArgsOf(line: string): unknown {
  const parsed = harness.read(line);
  expect(parsed.kind).toBe('ready');
  return (parsed as ParseResult & { kind: 'ready' }).rawArgs;
}

function cardOf(line: string): Card {
  const parsed = harness.read(line);
  if (parsed.kind === 'ready') throw new Error(`/${line} was read as ready`);
  return parsed.card;
}

function formIn(card: Card): string {
  return plainText(card.lines?.[0] ?? '');
}

describe('argument parsing', () => {
  test.each<[string, unknown]>([
    ['secret rotate media/jellyfin', { target: 'media/jellyfin' }],
    ['secret rotate jellyfin api-key', { target: 'media/jellyfin', properties: ['api-key'] }],
    ['secret rotate media/jellyfin a b c', { target: 'media/jellyfin', properties: ['a', 'b', 'c'] }],
    [
      'secret rotate media/jellyfin --length 40 --kind=hex',
      { target: 'media/jellyfin', length: 40, kind: 'hex' },
    ],
    ['secret rotate --no-restart media/jellyfin', { target: 'media/jellyfin', restart: false }],
    ['secret rotate --restart -- media/jellyfin', { target: 'media/jellyfin', restart: true }],
    ['secret rotate media/jellyfin --reason --restart', { target: 'media/jellyfin', reason: '--restart' }],
    ['secret rotate media/jellyfin --reason=a=b', { target: 'media/jellyfin', reason: 'a=b' }],
    [
      'secret rotate media/jellyfin --reason the key has leaked --restart',
      { target: 'media/jellyfin', reason: 'the key has leaked', restart: true },
    ],
    [
      'secret rotate media/jellyfin --reason it leaked -- the old one',
      { target: 'media/jellyfin', reason: 'it leaked -- the old one' },
    ],
    [
      'secret remove media/jellyfin --reason unused api-key --confirm',
      { target: 'media/jellyfin', reason: 'unused', properties: ['api-key'], confirm: true },
    ],
    ['secret list', {}],
    ['secret rotate media/∗', { target: 'media/*' }],
    ['secret new home/web --dns a.org', { target: 'home/web', dns: ['a.org'], category: 'certificate' }],
    ['secret list --cluster staging', { namespace: 'staging:' }],
    ['secret status --cluster=Staging `plex`', { target: 'staging:plex' }],
    [
      'secret rotate a/b staging:a/c,d/* --cluster staging',
      { target: 'staging:a/b,staging:a/c,staging:d/*' },
    ],
    ['secret leaked media home --cluster staging', { scopes: ['staging:media', 'staging:home'] }],
    ['secret list media --failing', { namespace: 'media', failing: true }],
    ['vault status', {}],
  ])('/%s', (line, fields) => {
    expect(rawArgsOf(line)).toEqual(fields);
  });

  test.each(['--dry-run', '--namespace=media', '-n'])('%s from a shell isn’t a reason', (flag) => {
    const parsed = dispatcher.parse(['secret', 'freeze', '--reason', flag], admin, () => true);
    expect(parsed).toMatchObject({ card: { title: expect.stringContaining('--reason needs a value') } });
  });

  test('refuses a value in place of a cluster', () => {
    const { title } = cardOf('secret sync a/b --cluster 9f86d081884c7d659a2feaa0c55ad015');
    expect(title).toContain('looks like a secret value');
  });

  test('free text in quotes ends at its quote', () => {
    const words = ['secret', 'rotate', '--reason', 'leaked', 'media/jellyfin'];
    const parsed = dispatcher.parse(words, admin, (index) => index === 3);
    expect(parsed).toMatchObject({ rawArgs: { reason: 'leaked', target: 'media/jellyfin' } });
  });

  test.each<[string, string]>([
    ['secret rotate media/jellyfin --lenght 40', 'unknown flag “--lenght”'],
    ['secret rotate media/jellyfin --target x', 'unknown flag “--target”'],
    ['secret rotate media/jellyfin --length', '--length needs a value'],
    ['secret rotate media/jellyfin --restart=yes', '--restart doesn’t take a value'],
    ['secret rotate media/jellyfin --length 40 --length 41', '--length was specified twice'],
    ['secret rotate media/jellyfin --restart --no-restart', '--restart was specified twice'],
    ['secret rotate media/jellyfin --length many', '--length must be a whole number from 1 to 1024'],
    ['secret rotate media/jellyfin --length 1e3', '--length must be a whole number from 1 to 1024'],
    ['secret rotate media/jellyfin --length -1', '--length must be a whole number from 1 to 1024'],
    ['secret rotate media/jellyfin --length 12.5', '--length must be a whole number from 1 to 1024'],
    ['secret rotate media/jellyfin --kind emoji', '--kind must be one of password, hex,'],
    ['secret rotate media/jellyfin ../x', 'KEYS can only contain letters, digits'],
    ['secret new home/web key --category bootstrap --dns a.org', '--dns can’t be used when'],
    ['secret rotate --cluster staging', 'SECRET must be specified with --cluster'],
    ['secret rotate a/b,production:a/c --cluster staging', 'specify different clusters'],
    ['secret rotate a/b --cluster', '--cluster needs a value'],
    ['secret rotate a/b --cluster=', '--cluster is not a valid cluster name'],
    ['secret rotate a/b --cluster --dry-run', '--cluster is not a valid cluster name'],
    ['secret rotate a/b --cluster a --cluster b', '--cluster was specified twice'],
    ['secret rotate a/b --reason --cluster staging', '--reason needs a value'],
    ['secret leaked @U024BE7LH --cluster staging', 'can’t be combined with a user'],
    ['secret activity --cluster staging', 'can’t be limited to one cluster'],
    ['vault status --cluster staging', 'did you mean --vault?'],
    ['secret list media home', 'unexpected argument “home”'],
    ['secret list me!dia', 'NAMESPACE is not a valid name or pattern'],
    ['secret status media/jellyfin extra', 'unexpected argument “extra”'],
    ['vault status now', 'unexpected argument “now”'],
    [`secret status ${'x '.repeat(300)}`, 'too many arguments (the limit is 200)'],
  ])('/%s is not run: %s', (line, why) => {
    const card = cardOf(line);
    expect(card.state).toBe('failure');
    expect(card.title).toContain(why);
    expect(plainText(card.lines?.at(-1) ?? '')).toContain('Nothing was changed.');
    const [family = '', name = ''] = line.split(' ');
    expect(formIn(card)).toContain(`/${family} ${name}`);
  });

  test.each([
    ['secret rotate', 'SECRET must be specified', ['target']],
    ['secret policy home/paperless', '--every must be specified', ['properties', 'location']],
    ['secret sonarr', 'Unknown command', []],
  ])('/%s: %s', (line, why) => {
    expect(cardOf(line).title).toContain(why);
  });

  test('asks for missing arguments, and keeps the others', () => {
    const parsed = harness.read('secret policy home/paperless db-password');
    expect(parsed).toMatchObject({
      kind: 'ask',
      rawArgs: { target: 'home/paperless', properties: ['db-password'] },
      why: expect.stringContaining('Required: Location.'),
      problems: {},
    });
  });

  test('asks which secret an ambiguous name means', () => {
    expect(harness.read('secret rotate sonarr token')).toMatchObject({
      kind: 'ask',
      why: '2 secrets have that name (home/sonarr, media/sonarr).',
      problems: { target: expect.stringContaining('home/sonarr, media/sonarr') as string },
    });
  });

  test('validates form fields like arguments, and ignores unknown ones', () => {
    const rotate = commands.find(({ name }) => name === 'secret rotate');
    if (rotate === undefined) throw new Error('there is no rotate');
    expect(
      dispatcher.parseFields(rotate, { target: 'jellyfin', length: 4096, kind: 'emoji' }, admin),
    ).toMatchObject({
      kind: 'ask',
      problems: {
        length: 'must be a whole number from 1 to 1024',
        kind: expect.stringContaining('must be one of') as string,
      },
    });
    expect(dispatcher.parseFields(rotate, { target: 'jellyfin', length: 32 }, admin).kind).toBe('ready');
  });

  test('names fields by their label in a form, and by their flag in a typed command', () => {
    const fresh = commands.find(({ name }) => name === 'secret new');
    if (fresh === undefined) throw new Error('there is no new');
    const empty = dispatcher.parseFields(fresh, {}, admin);
    expect(empty).toMatchObject({ kind: 'ask', why: expect.stringContaining('Required: Name, Keys.') });
    expect(cardOf('secret new').title).toContain('NAME must be specified');
    const rawArgs = {
      category: 'certificate',
      target: 'home/web',
      dns: ['a.example.org'],
      properties: ['key'],
    };
    expect(dispatcher.parseFields(fresh, rawArgs, admin)).toMatchObject({
      problems: { properties: 'can’t be used when Category is certificate' },
    });
  });

  test('suggests only read-only commands as buttons for an unknown command', () => {
    const buttons = (line: string): unknown => cardOf(line).actions?.map(({ command }) => command.line);
    expect(buttons('secret statsu media/jellyfin')).toEqual([
      'secret status media/jellyfin',
      'secret status --help',
    ]);
    expect(buttons('secret lits')).toEqual(['secret help']);
    for (const line of ['secret rotat media/jellyfin', 'secret sett', 'secret thraw', 'secret zzzzzzz'])
      expect(buttons(line)).toEqual([expect.stringMatching(/^secret (?:\w+ --)?help$/)]);
    expect(buttons('vault unlock')).toEqual(['vault help']);
    expect(plainText(cardOf('secret zzzzzzz').lines?.[0] ?? '')).toContain(
      'Available commands: rotate, leaked, set, undo, new,',
    );
    expect(cardOf('nothing').title).toBe('Unknown command “/nothing”');
  });

  test.each([
    ['show', 'secret status'],
    ['ls', 'secret list'],
    ['delete', 'secret remove'],
    ['renew', 'secret rotate'],
    ['Status', 'secret status'],
  ])('recognises “%s” as /%s', (word, name) => {
    const line = name === 'secret list' ? `secret ${word}` : `secret ${word} media/jellyfin`;
    expect(harness.read(line)).toMatchObject({ kind: 'ready', command: { name } });
  });

  test.each([
    'media/jellyfin',
    'Jellyfin',
    'Media/Jellyfin',
    'media/jellyfin/',
    '`media/jellyfin`',
    'kv/media/jellyfin',
    'KV/media/jellyfin/',
    'jellyfin-credentials',
    'media/jellyfin-credentials',
  ])('resolves %s to media/jellyfin', (typed) => {
    const named = openHarness();
    named.cluster.add(
      externalSecret('media/jellyfin', ['media/jellyfin#api-key'], {
        targetSecret: ResourceName.parse('jellyfin-credentials'),
      }),
    );
    expect(named.read(`secret rotate ${typed}`)).toMatchObject({ rawArgs: { target: 'media/jellyfin' } });
  });

  test('doesn’t prompt a user who lacks the permission', () => {
    const parsed = harness.read('secret rotate', stranger);
    expect(parsed).toMatchObject({
      kind: 'answer',
      card: { title: 'You don’t have permission to rotate secrets' },
    });
  });
});

describe('arbitrary arguments', () => {
  const hostile = fc.constantFrom(
    '',
    ' ',
    '--',
    '-',
    '--=',
    '--length=',
    '--__proto__=1',
    '--constructor',
    '__proto__',
    'toString',
    '../../sys/policies',
    'media/jellyfin',
    'sonarr',
    '\u202e\u0000\u001b[2J',
    '<!channel>',
    '`*_~',
    '$(reboot)',
    '9'.repeat(400),
    'x'.repeat(5000),
    'help',
    '--help',
  );
  const word = fc.oneof(
    hostile,
    fc.string({ unit: anyCharacter, maxLength: 12 }),
    fc.constantFrom('secret', 'vault'),
  );
  const firstTwo = fc.constantFrom(...commands.map(({ name }) => name.split(' ')), [], ['secret'], ['help']);

  test('never throw, and produce one bounded reply without control characters', async () => {
    await fc.assert(
      fc.property(
        firstTwo,
        fc.array(word, { maxLength: 6 }),
        fc.constantFrom(admin, stranger),
        (start, words, actor) => {
          const parsed = dispatcher.parse([...start, ...words], actor);
          if (parsed.kind === 'ready') return;
          const { title, lines = [], fields = [] } = parsed.card;
          const text = [title, ...lines, ...fields.map(({ value }) => value)].map(plainText).join('');
          expect(text).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
          expect(plainText(title).length).toBeLessThan(600);
          if (parsed.kind === 'ask') expect(formIn(parsed.card)).toBe(`Usage: ${usageOf(parsed.command)}`);
        },
      ),
      { numRuns: 300 },
    );
  });

  test('never throw in form fields either', async () => {
    const value = fc.oneof(word, fc.array(word, { maxLength: 3 }), fc.boolean(), fc.double());
    const keys = fc.constantFrom(
      'target',
      'properties',
      'length',
      'kind',
      'location',
      '__proto__',
      'constructor',
      'x',
    );
    await fc.assert(
      fc.property(
        fc.constantFrom(...commands),
        fc.dictionary(keys, value, { maxKeys: 5 }),
        (command, fields) => {
          const parsed = dispatcher.parseFields(command, fields, admin);
          // Only a field that may hold a value is answered without the form.
          if (parsed.kind === 'answer')
            expect(plainText(parsed.card.title)).toContain('looks like a secret value');
          else expect(['ready', 'ask']).toContain(parsed.kind);
        },
      ),
      { numRuns: 200 },
    );
  });
});
