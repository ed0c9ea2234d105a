import { describe, expect, test } from 'vitest';
import { commands } from '../../../../../commands/index.ts';
import { admin, openHarness, stranger } from '../../../../support/harness.ts';

const harness = openHarness();
const { dispatcher } = harness;

describe('choices', () => {
  async function choose(name: string, field: string, typed: string, more: object = {}, actor = admin) {
    const command = commands.find((each) => each.name === name);
    if (command === undefined) throw new Error(name);
    const signal = new AbortController().signal;
    const found = await dispatcher.choices({
      command,
      field,
      rawArgs: {},
      typed,
      actor,
      limit: 100,
      call: { signal, requestId: 'r' },
      ...more,
    });
    return found.map(({ value }) => value);
  }

  test('suggest the secrets that the user can see, prefix matches first', async () => {
    expect(await choose('secret rotate', 'target', '')).toHaveLength(8);
    expect(await choose('secret rotate', 'target', 'HO')).toEqual([
      'home/homarr',
      'home/paperless',
      'home/search',
      'home/sonarr',
    ]);
    expect(await choose('secret rotate', 'target', 'sonarr', { limit: 1 })).toEqual(['home/sonarr']);
    expect(await choose('secret rotate', 'target', '', {}, stranger)).toEqual([]);
  });

  test('after an ambiguous name, suggest only secrets with that name', async () => {
    const rawArgs = { target: 'sonarr' };
    expect(await choose('secret rotate', 'target', '', { rawArgs })).toEqual(['home/sonarr', 'media/sonarr']);
    expect(await choose('secret rotate', 'target', '', { rawArgs: { target: 'x' } })).toHaveLength(8);
  });

  test('suggest keys from Vault, or from the ExternalSecret if Vault doesn’t respond', async () => {
    const rawArgs = { target: 'media/jellyfin' };
    expect(
      await choose('secret rotate', 'properties', '', { rawArgs: { target: 'home/paperless' } }),
    ).toEqual(['db-password', 'secret-key', 'smtp-password']);
    harness.vault.fails.set('keys', new Error('down'));
    expect(await choose('secret rotate', 'properties', '', { rawArgs })).toEqual(['api-key']);
    harness.vault.fails.clear();
    expect(await choose('secret rotate', 'properties', '')).toEqual([]);
  });

  test('suggest the options of a choice field, and nothing for a text field', async () => {
    expect(await choose('secret rotate', 'kind', 'base')).toEqual(['base64', 'base64url']);
    expect(await choose('secret rotate', 'reason', '')).toEqual([]);
  });
});
