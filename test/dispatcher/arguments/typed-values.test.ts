import { describe, expect, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import { fieldsOf } from '../../../src/dispatcher/arguments/fields.ts';
import { externalSecret } from '../../support/fake-cluster.ts';
import { fault } from '../../support/fake-vault.ts';
import { admin, canary, openHarness, shell } from '../../support/harness.ts';
import { wordsOf } from '../../support/read-card.ts';

const random = 'q7Zr2LmX9vKp4TnB8wYc';

describe('a word with the shape of a value', () => {
  test('is refused in every position and every field of every command', () => {
    const { dispatcher } = openHarness();
    const lines = commands.flatMap((command) =>
      [
        [random],
        ['media/jellyfin', random],
        ['media/jellyfin', 'api-key', random],
        [`--${random}`],
        ...fieldsOf(command).map(({ flag }) => ['media/jellyfin', `--${flag}`, random]),
      ].map((words) => [...command.name.split(' '), ...words]),
    );
    const unknown = [[random], ['secret', random], ['secret', 'put', 'a', 'b', random], ['help', random]];
    const answers = [
      ...[...lines, ...unknown].map((words) => dispatcher.parse(words, admin)),
      ...commands.flatMap((command) =>
        fieldsOf(command).map(({ key }) => dispatcher.parseFields(command, { [key]: random }, admin)),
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
    'secret new media/app api-key swordfish7',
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
