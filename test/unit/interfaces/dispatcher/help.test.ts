import { describe, expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { detailsIn } from '../../../../playground/text-client.ts';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { fieldsOf } from '../../../../src/interfaces/dispatcher/arguments/fields.ts';
import { helpFor, helpOverview } from '../../../../src/interfaces/dispatcher/help.ts';
import { renderCard } from '../../../../src/interfaces/slack/render/render.ts';
import { admin, openHarness } from '../../../support/harness.ts';

const harness = openHarness();
const { dispatcher } = harness;

function cardOf(line: string): Card {
  const parsed = harness.read(line);
  if (parsed.kind === 'ready') throw new Error(`/${line} was read as ready`);
  return parsed.card;
}

function formIn(card: Card): string {
  return plainText(card.details?.[0] ?? '');
}

describe('help', () => {
  test.each(commands)(
    'for $name describes every argument and the permission, however it is requested',
    (command) => {
      const card = helpFor(command);
      const text = [
        ...(card.fields ?? []).flatMap(({ label, value }) => [label, value]),
        ...(card.details ?? []),
      ]
        .map(plainText)
        .join('\n');
      for (const field of fieldsOf(command)) {
        expect(text).toContain(field.isPositional ? field.label.toUpperCase() : `--${field.flag}`);
        expect(field.hint, `${command.name} ${field.key} has no description`).not.toBe('');
        expect(text).toContain(field.hint);
        for (const choice of field.choices) expect(text).toContain(choice);
      }
      expect(card.details?.map(plainText)).toContain(`Requires the “${command.permission}” permission.`);
      const [family = '', name = ''] = command.name.split(' ');
      for (const line of [`${family} help ${name}`, `${command.name} --help`, `help ${command.name}`]) {
        expect(cardOf(line)).toEqual(card);
      }
    },
  );

  test.each(commands.flatMap((command) => command.examples.map((example) => [example, command.name])))(
    'can parse the example /%s',
    (example, name) => {
      const words = example.match(/"[^"]*"|\S+/g)?.map((word) => word.replaceAll('"', '')) ?? [];
      const parsed = dispatcher.parse(words, admin);
      expect(parsed.kind === 'answer' ? parsed.card.title : parsed.command.name).toBe(name);
      expect(parsed.kind).toBe('ready');
    },
  );

  test.each(commands)('for $name fits in a Slack message', (command) => {
    expect(JSON.stringify(renderCard(helpFor(command)).blocks)).not.toContain('…');
    const details = renderCard(helpFor(command)).blocks.flatMap((block) => detailsIn({ ...block }));
    expect(details.join('\n')).toContain('permission');
    expect(details.join('\n')).not.toMatch(/… \d+ more/);
  });

  test('leaves the rare flags out of the message', () => {
    const labels = cardOf('secret rotate --help').fields?.map(({ label }) => label);
    expect(labels).toEqual(expect.arrayContaining(['--kind', '--confirm']));
    expect(labels).not.toContain('--alphabet');
    expect(labels).not.toContain('--regenerate');
  });

  test('explains each value of a flag under Details', () => {
    expect(cardOf('secret new --help').details).toContain('--kind uuid: a random UUID');
  });

  test('the overviews list all commands', () => {
    expect(cardOf('help')).toEqual(helpOverview(commands));
    expect(dispatcher.parse([], admin)).toEqual({ kind: 'answer', card: helpOverview(commands) });
    for (const line of ['help --all', 'secret help --all', 'secret help all', 'vault --help --all'])
      expect(cardOf(line).fields).toHaveLength(commands.length);
    expect(plainText(cardOf('vault help').title)).toBe('Vault commands');
    expect(cardOf('help nothing').title).toContain('Unknown command');
    expect(cardOf('secret help nothing').title).toContain('Unknown command');
  });

  test('every command has a summary without a full stop, an example, and a name of two words', () => {
    for (const { name, summary, examples } of commands) {
      expect(name).toMatch(/^[a-z]+ [a-z]+$/);
      expect(summary).toMatch(/^[A-Z].*[^.]$/);
      expect(examples.length).toBeGreaterThan(0);
    }
    expect(new Set(commands.map(({ name }) => name)).size).toBe(commands.length);
  });

  test('the default overview has the everyday commands, and leads to the others', () => {
    const { fields, lines, actions } = cardOf('secret');
    expect(
      fields
        ?.map(({ label }) => label)
        .join(' ')
        .replaceAll('/secret ', ''),
    ).toBe('list todo status rotate set new undo leaked');
    expect(plainText(lines?.at(-1) ?? '')).toMatch(/schedules.*Vault health.*\/secret help --all/);
    expect(actions).toEqual([{ label: 'Show all commands', command: 'secret help --all' }]);
  });

  test.each([
    ['rotat', 'secret rotate'],
    ['create', 'secret new'],
    ['rollback', 'secret undo'],
    ['doctor', 'vault doctor'],
    ['schedule', 'secret policy'],
    ['overdue', 'secret todo'],
  ])('%s suggests %s without running it', (word, name) => {
    const { lines, actions } = cardOf(`secret ${word} media/jellyfin`);
    expect(plainText(lines?.[0] ?? '')).toContain(`Did you mean /${name}?`);
    expect(actions).toEqual([{ label: 'Help', command: `${name} --help` }]);
  });

  test('the usage shows which arguments are optional', () => {
    expect(formIn(cardOf('help secret policy'))).toBe('/secret policy SECRET [KEYS…] [flags]');
    expect(formIn(cardOf('help secret list'))).toBe('/secret list [NAMESPACE] [flags]');
  });
});
