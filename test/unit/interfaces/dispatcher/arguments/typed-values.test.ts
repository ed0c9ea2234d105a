import { describe, expect, test } from 'vitest';
import { commands } from '../../../../../commands/index.ts';
import { type FormField, fieldsOf } from '../../../../../src/interfaces/dispatcher/arguments/fields.ts';
import type { Command } from '../../../../../src/interfaces/dispatcher/command.ts';
import { answerWithoutConfiguration } from '../../../../../src/interfaces/terminal/help.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { openGitHarness } from '../../../../support/git-harness.ts';
import {
  admin,
  canary,
  grant,
  type Harness,
  openHarness,
  shell,
  shownText,
} from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const random = 'q7Zr2LmX9vKp4TnB8wYc';

const id = '4bf92f3577b34da6a3ce929d0e0e4736';

function namesAndSettings(command: Command): readonly FormField[] {
  return fieldsOf(command).filter(({ key }) => key !== 'reason' && key !== 'note');
}

describe('a word with the shape of a value', () => {
  test('is refused in every position and every field of every command, except prose', () => {
    const { dispatcher } = openHarness();
    const lines = commands.flatMap((command) =>
      [
        [random],
        ['media/jellyfin', random],
        ['media/jellyfin', 'api-key', random],
        [`--${random}`],
        ...namesAndSettings(command).map(({ flag }) => ['media/jellyfin', `--${flag}`, random]),
      ].map((words) => [...command.name.split(' '), ...words]),
    );
    const unknown = [[random], ['secret', random], ['secret', 'put', 'a', 'b', random], ['help', random]];
    const answers = [
      ...[...lines, ...unknown].map((words) => dispatcher.parse(words, admin)),
      ...commands.flatMap((command) =>
        namesAndSettings(command).map(({ key }) => dispatcher.parseFields(command, { [key]: random }, admin)),
      ),
    ];
    for (const answer of answers) {
      expect(answer.kind === 'answer' && wordsOf(answer.card)).toContain('Slack has seen');
      expect(JSON.stringify(answer)).not.toContain(random);
    }
  });

  test.each([`ghp_${random}${random}`, `github_pat_${random}_${random}${random}`])(
    'leads to the one-time page: %s',
    async (token) => {
      const harness = openHarness({ page: true });
      const { actions = [], title } = await harness.ask(`secret set jellyfin api-key ${token}`);
      expect(title).toContain('looks like a secret value');
      expect(actions.map(({ command }) => command)).toEqual(['secret set media/jellyfin api-key']);
      expect(JSON.stringify(await harness.ask(actions[0]?.command ?? ''))).toContain('secrets.example.org');
    },
  );

  test('is blamed on the shell history in a terminal', async () => {
    const card = await openHarness().ask(`secret set jellyfin api-key ${random}`, shell);
    expect(wordsOf(card)).toContain('shell history');
  });

  test.each([random, 'eu1Z02ArchivePassword'])(
    'passes if an ExternalSecret reads the key %s',
    async (key) => {
      const harness = openHarness();
      harness.vault.put('off-site/users', { [key]: canary });
      harness.cluster.add(externalSecret('off-site/off-site-backup-users', [`off-site/users#${key}`]));
      await harness.ask(`secret rotate off-site/off-site-backup-users ${key} --location vault-only`);
      expect(harness.vault.secrets.get('off-site/users')?.versions.at(-1)?.get(key)).not.toBe(canary);
    },
  );
});

describe('a password that looks like a name', () => {
  test.each([
    'secret set jellyfin api-key swordfish',
    'secret set jellyfin swordfish',
    'secret set jellyfin api-key=swordfish',
    'secret set jellyfin api-key swordfish!',
    'secret set jellyfin api-key --value swordfish',
    'secret set media/gallery user swordfish',
    'secret set media/gallery swordfish',
    'secret set media/gallery user password swordfish',
    'secret rotate jellyfin api-key swordfish',
    'secret new media/app api-key=swordfish',
  ])('is not repeated after %s', async (line) => {
    const harness = openHarness({ page: true });
    const card = await harness.ask(line);
    expect(wordsOf(card)).toContain('Slack has seen');
    expect(JSON.stringify([card, harness.log, harness.messages])).not.toContain('swordfish');
    expect(harness.vault.writes).toEqual([]);
  });

  test.each(['secret sett jellyfin api-key swordfish', 'secret set jellyfin sword/fish-swordfish'])(
    'is not repeated by the usage error for %s',
    async (line) => {
      expect(JSON.stringify(await openHarness().ask(line))).not.toContain('swordfish');
    },
  );

  test('is not put on a button while Vault is sealed', async () => {
    const harness = openHarness({ page: true });
    harness.vault.metadata = () => Promise.reject(fault('vault-sealed'));
    const labels = async (line: string) => (await harness.ask(line)).actions?.map(({ label }) => label) ?? [];
    expect(await labels('secret set jellyfin api-key')).toContain('Try again');
    expect(await labels('secret set jellyfin api-key swordfish')).not.toContain('Try again');
  });
});

test('`new` accepts a numbered name as its second key', () => {
  const words = ['secret', 'new', 'media/app', 'api-key', 'backup01'];
  expect(openHarness().dispatcher.parse(words, admin)).toMatchObject({
    kind: 'ready',
    rawArgs: { properties: ['api-key', 'backup01'] },
  });
});

describe('a reason', () => {
  test.each([random, `trace=${id}`, 'postgres://app:swordfish@db/app', '-----BEGIN KEY----- swordfish'])(
    'loses the word %s in every command',
    (word) => {
      const { dispatcher } = openHarness();
      const fields = commands.flatMap((command) =>
        fieldsOf(command)
          .filter(({ key }) => key === 'reason' || key === 'note')
          .map(({ key }) => ({ command, key })),
      );
      for (const { command, key } of fields) {
        const asField = dispatcher.parseFields(command, { [key]: `see ${word}` }, admin);
        const typed = dispatcher.parse([...command.name.split(' '), `--${key}`, `see ${word}`], admin);
        for (const parsed of [asField, typed])
          expect(parsed).toMatchObject({ rawArgs: { [key]: 'see [omitted]' } });
      }
    },
  );

  test.each([
    'secret freeze',
    'secret rotate media/jellyfin api-key',
    'secret leaked media/jellyfin --confirm',
  ])('with an ID doesn’t stop %s, which says that it left the ID out', async (line) => {
    const harness = openHarness();
    const card = await harness.ask(`${line} --reason trace ${id}`);
    expect(card.state).toBe((await openHarness().ask(`${line} --reason trace`)).state);
    expect(shownText(card)).toContain('replaced with [omitted]');
    expect(JSON.stringify([card, harness.log, harness.messages])).not.toContain(id);
  });

  test('keeps a name that exists', () => {
    const harness = openHarness();
    harness.cluster.add(externalSecret(`tenant-${id}/api`, ['accounts/one#token']));
    const reason = `moving tenant-${id}/api.`;
    expect(harness.dispatcher.parse(['secret', 'freeze', '--reason', reason], admin)).toMatchObject({
      rawArgs: { reason },
    });
  });
});

describe('a name with an ID', () => {
  test.each([
    `secret new tenant-${id}/api token --path accounts/${id}`,
    `secret new network/bucket --dns ${id}.example.org`,
    `secret freeze tenant-${id}/* --reason migration`,
  ])('is accepted before it exists: %s', (line) => {
    expect(openHarness().dispatcher.parse(line.split(' '), admin).kind).toBe('ready');
  });

  test('is accepted alone if it names a namespace', () => {
    const harness = openHarness();
    harness.cluster.add(externalSecret(`tenant-${id}/api`, ['accounts/one#token']));
    expect(harness.dispatcher.parse(['secret', 'leaked', `tenant-${id}`], admin).kind).toBe('ready');
  });

  test.each([id, `dop_v1_${id}`, `media/${random}`])('is not assumed for %s', async (word) => {
    expect(wordsOf(await openHarness().ask(`secret status ${word}`))).toContain('looks like a secret value');
  });

  test('is left to the connected CLI, which knows the names', () => {
    expect(answerWithoutConfiguration(commands, ['secret', 'list', id])).toBeUndefined();
  });
});

describe('a key that only Vault knows', () => {
  function harnessWith(key: string): Harness {
    const harness = openHarness({ page: true });
    harness.vault.put('media/tenants', { [key]: canary, other: canary });
    harness.cluster.add(externalSecret('media/tenants', ['media/tenants']));
    return harness;
  }

  test('is rotated although it is named after an ID', async () => {
    const harness = harnessWith(id);
    await harness.ask(`secret rotate media/tenants ${id} --location vault-only`);
    expect(harness.vault.secrets.get('media/tenants')?.versions.at(-1)?.get(id)).not.toBe(canary);
  });

  test('is taken for a value if Vault doesn’t have it', async () => {
    const harness = harnessWith('token');
    const card = await harness.ask(`secret policy media/tenants ${id} --location shared`);
    expect(wordsOf(card)).toContain('looks like a secret value');
    expect(JSON.stringify([card, harness.log, harness.vault.secrets.get('media/tenants')])).not.toContain(id);
  });

  test('is not put on a button while Vault is sealed', async () => {
    const harness = harnessWith('token');
    harness.vault.subkeys = () => Promise.reject(fault('vault-sealed'));
    expect(JSON.stringify(await harness.ask(`secret rotate media/tenants ${id}`))).not.toContain(id);
  });

  test.each([`token ${id}`, `ghp_${random}`])(
    'is not looked up for `set … %s`, because Slack’s request would be stored',
    (keys) => {
      const words = `secret set media/tenants ${keys}`.split(' ');
      expect(harnessWith('token').dispatcher.parse(words, admin).kind).toBe('answer');
    },
  );
});

describe('a key of `new` that may be a value', () => {
  const uuid = '0b0e6c1e-5f3a-4c7d-9a21-7d6f3e8b2c44';

  test.each([
    'api-key hunter2',
    'hunter2',
    'api-key --typed hunter2',
    `tenant-${id} backup-${id}`,
    `api-key --typed tenant-${id}`,
  ])('stops a script, and isn’t repeated: %s', (keys) => {
    const parsed = openHarness().dispatcher.parse(`secret new media/app ${keys}`.split(' '), shell);
    expect(parsed.kind).toBe('ask');
    expect(JSON.stringify([parsed.card, parsed.rawArgs])).not.toMatch(new RegExp(`hunter2|${id}`));
  });

  test.each(['Stripe2', uuid, `tenant-${id}`])(
    'is a name if a person chooses a source for it: %s',
    async (key) => {
      const harness = openGitHarness();
      await harness.ask(`secret new media/jellyseerr api-key ${key} --source ${key}=generate`, shell);
      expect(JSON.stringify(harness.gitHost.texts)).toContain(key);
    },
  );

  test('isn’t a name if it is a vendor’s token, whatever anyone says', () => {
    const words = `secret new media/app ghp_${random} --source ghp_${random}=generate`.split(' ');
    expect(openHarness().dispatcher.parse(words, shell).kind).toBe('answer');
  });

  test.each([
    ['an agent', { ...shell, id: 'agent' }, { source: ['Summer2026=generate'] }, 'ask'],
    ['Slack’s form', admin, {}, 'ready'],
  ])('is only a name on a person’s word: %s', (_, actor, more, kind) => {
    const command = commands.find(({ name }) => name === 'secret new');
    const fields = { target: 'media/app', properties: ['password', 'Summer2026'], ...more };
    const { dispatcher } = openHarness({ grants: [grant(9, 'agent', ['propose'], ['*'], ['**'])] });
    expect(dispatcher.parseFields(command, fields, actor).kind).toBe(kind);
  });

  test('is left out of the form that Slack opens', () => {
    const parsed = openHarness().dispatcher.parse('secret new media/app api-key hunter2'.split(' '), admin);
    expect(parsed).toMatchObject({ kind: 'ask', rawArgs: { properties: ['api-key'] } });
  });
});

test.each(['leaked shpat_', 'status sk-', 'set media/jellyfin api-key --path sk-'])(
  'a token with a short prefix isn’t taken for a name: %s',
  async (start) => {
    const id = '4f9c2b7e1d3a48c6b5e0f7a2c9d81e36';
    expect(wordsOf(await openHarness().ask(`secret ${start}${id}`))).not.toContain(id);
  },
);
