import { describe, expect, test, vi } from 'vitest';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../../../src/core/ports/secret-sync.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { type Harness, mediaPerson, openHarness, shownText } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const own = VaultPath.parse('media/recipes');
const shared = VaultPath.parse('common/mail');
const extract = (path: VaultPath): SecretRead => ({ path, how: 'extract' });
const both = KeyName.parse('BOTH');

function harnessWith(more: Partial<SyncedSecret> = {}): Harness {
  const harness = openHarness({ page: true });
  const locations = (name: string) => ({ 'chatelaine-locations': `${name}=vault-only,BOTH=vault-only` });
  harness.vault.put(own, { OWN: 'a', BOTH: 'b' }, locations('OWN'));
  harness.vault.put(shared, { MAIL: 'c', BOTH: 'd' }, locations('MAIL'));
  const reads = [extract(own), extract(shared)];
  harness.cluster.add(externalSecret('media/recipes', [], { reads, isPlain: true, ...more }));
  harness.cluster.run(workload('media/recipes'));
  return harness;
}

const patches = ({ vault }: Harness) => vault.writes.filter((each) => each.startsWith('patch'));

function failToList(harness: Harness, broken: VaultPath, code: 'vault-denied' | 'vault-deleted'): void {
  const versionKeys = harness.vault.versionKeys.bind(harness.vault);
  vi.spyOn(harness.vault, 'versionKeys').mockImplementation((path, version) =>
    path === broken ? Promise.reject(fault(code)) : versionKeys(path, version),
  );
}

describe('an ExternalSecret that reads two paths', () => {
  test.each<[string, string, VaultPath, Partial<SyncedSecret>]>([
    ['only its own path has it', 'OWN', own, {}],
    ['only the shared path has it', 'MAIL', shared, {}],
    ['the later extract wins', 'BOTH', shared, {}],
    [
      'data wins over an extract',
      'BOTH',
      own,
      { reads: [{ path: own, how: 'data', property: both, secretKey: both }, extract(shared)] },
    ],
  ])('rotates a key at the right path if %s', async (_title, key, path, more) => {
    const harness = harnessWith(more);
    expect((await harness.ask(`secret rotate media/recipes ${key}`)).state).toBe('success');
    expect(patches(harness)).toEqual([`patch ${path} ${key}`]);
  });

  test.each<[string, Partial<SyncedSecret>]>([
    ['keys may be rewritten', { isPlain: undefined, rewritesKeys: true }],
    ['a version is pinned', { reads: [extract(own), { ...extract(shared), version: '1' }] }],
    [
      'both values are delivered',
      { reads: [{ path: own, how: 'data', property: both, secretKey: 'other' }, extract(shared)] },
    ],
  ])('asks for the path if %s', async (_title, more) => {
    const harness = harnessWith(more);
    const card = await harness.ask('secret rotate media/recipes BOTH');
    expect(card.actions?.map(({ label }) => label)).toEqual([own, shared]);
    expect(patches(harness)).toEqual([]);
    await harness.ask(card.actions?.[0]?.command ?? '');
    expect(patches(harness)).toEqual([`patch ${own} BOTH`]);
  });

  test.each(['vault-denied', 'vault-deleted'] as const)('asks if a later path is %s', async (code) => {
    const harness = harnessWith();
    failToList(harness, shared, code);
    const card = await harness.ask('secret rotate media/recipes OWN');
    expect(wordsOf(card)).toContain('can’t list the keys of kv/common/mail');
    expect(patches(harness)).toEqual([]);
  });

  test.each([
    ['media/recipes BOTH --path media/recipes', 'gets this value from kv/common/mail'],
    ['kv/media/recipes BOTH', 'gets this value from kv/common/mail'],
    ['media/recipes OWN --path media/jellyfin', 'not from kv/media/jellyfin'],
    ['media/recipes OWN MAIL', 'keys are in different paths'],
    ['media/recipes NOWHERE', 'doesn’t read “NOWHERE” from any of its paths'],
  ])('refuses to rotate %s', async (line, why) => {
    const harness = harnessWith();
    expect(wordsOf(await harness.ask(`secret rotate ${line}`))).toContain(why);
    expect(harness.vault.writes).toEqual([]);
  });

  test('sets a key at the chosen path', async () => {
    const harness = harnessWith({ isPlain: undefined });
    const call = { signal: new AbortController().signal, requestId: 'test' };
    const card = await harness.ask(`secret set media/recipes BOTH --path ${own}`);
    const found = await harness.store.find(card.links?.[0]?.url.split('/').at(-1) ?? '', call);
    if (found === undefined) throw new Error('no link');
    await harness.take(
      { request: found.request, values: new Map([[both, new SecretValue('entered')]]) },
      call,
    );
    expect(patches(harness)).toEqual([`patch ${own} BOTH`]);
  });

  test('asks which path to undo, and restores that one', async () => {
    const harness = harnessWith();
    harness.vault.overwrite(own, { OWN: 'new', BOTH: 'b' });
    const question = await harness.ask('secret undo media/recipes --version 1');
    expect(question.actions?.map(({ label }) => label)).toEqual([own, shared]);
    const asked = harness.ask(question.actions?.[0]?.command ?? '');
    const shown = () => shownText(harness.messages.at(-1)?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('-version=1 media/recipes');
    harness.vault.overwrite(own, { OWN: 'a', BOTH: 'b' });
    expect((await asked).state).toBe('success');
  });

  test('needs permission only for the written path, and hides the keys of the other', async () => {
    const harness = harnessWith();
    const answer = async (key: string) =>
      wordsOf(await harness.ask(`secret rotate media/recipes ${key}`, mediaPerson));
    const refusal = await answer('MAIL');
    expect(refusal).toContain('(Vault path common/mail)');
    expect([await answer('NOWHERE'), await answer('BOTH')]).toEqual([refusal, refusal]);
    await answer('OWN');
    expect(patches(harness)).toEqual([`patch ${own} OWN`]);
  });

  test('is blocked only by a freeze of the written path', async () => {
    const harness = harnessWith();
    await harness.ask('secret freeze common/mail --reason migration');
    for (const line of ['rotate media/recipes MAIL', 'policy media/recipes MAIL --every 90d'])
      expect(wordsOf(await harness.ask(`secret ${line}`))).toContain('frozen');
    expect(harness.vault.writes).toEqual([]);
    expect((await harness.ask('secret rotate media/recipes OWN')).state).toBe('success');
  });
});
