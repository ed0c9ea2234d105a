import { describe, expect, test } from 'vitest';
import { commands } from '../../../../../commands/index.ts';
import { currentButtonCommand } from '../../../../../src/interfaces/dispatcher/arguments/old-spellings.ts';
import { helpFor, helpOverview } from '../../../../../src/interfaces/dispatcher/help.ts';
import { openHarness } from '../../../../support/harness.ts';

const harness = openHarness();

describe('old spellings', () => {
  test.each([
    ['vault attest age-key --note in the safe', 'vault confirm age-key --note in the safe'],
    ['vault help attest', 'vault help confirm'],
    [
      'secret rotate media/sonarr --nature self-contained',
      'secret rotate media/sonarr --location vault-only',
    ],
    [
      'secret policy media/sonarr token --nature=two-sided',
      'secret policy media/sonarr token --location shared',
    ],
    [
      'secret policy media/sonarr token --nature external',
      'secret policy media/sonarr token --location external',
    ],
  ])('/%s means /%s', (old, current) => {
    expect(harness.read(old)).toEqual(harness.read(current));
    expect(harness.read(old)).not.toMatchObject({ card: { state: 'failure' } });
  });

  test.each([
    'secret rotate media/sonarr --nature external --location vault-only',
    'secret rotate media/sonarr --nature constructor',
    'secret rotate media/sonarr --location self-contained',
    'secret leaked media --nature self-contained',
    'secret attest age-key',
  ])('/%s is refused', (line) => {
    expect(harness.read(line)).toMatchObject({ kind: 'answer', card: { state: 'failure' } });
  });

  test('are not replaced in the value of another flag', () => {
    expect(harness.read('secret rotate media/sonarr --reason --nature self-contained')).toMatchObject({
      rawArgs: { reason: '--nature self-contained' },
    });
  });

  test('are not listed in help', () => {
    const help = JSON.stringify([helpOverview(commands), ...commands.map(helpFor)]);
    expect(help).not.toMatch(/attest|--nature|self-contained|two-sided/);
  });

  test.each([
    ['Sync now', []],
    ['Sync again', []],
    ['Sync', ['media/jellyfin']],
  ])('the button “%s” restarts %j', async (label, restarted) => {
    const own = openHarness();
    await own.ask('secret rotate media/jellyfin --no-restart');
    await own.ask(currentButtonCommand(label, 'secret sync media/jellyfin'));
    expect(own.cluster.restarted).toEqual(restarted);
  });
});
