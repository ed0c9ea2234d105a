import { describe, expect, test } from 'vitest';
import { SecretValue } from '../../../../../src/core/secret-value.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { openGitHarness } from '../../../../support/git-harness.ts';
import { mediaPerson, openHarness, syncPerson } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { addUsersInTurn, logins } from '../../../../support/users-in-turn.ts';

const password = { by: 'generator', name: 'Password/database' } as const;
const credentials = { by: 'dynamic-role', name: 'VaultDynamicSecret/reports' } as const;
const [{ role }] = logins;

function addGenerator(harness, name, generated = [password]) {
  harness.cluster.add({ ...harness.cluster.external.get(name), generated });
  return harness;
}

function fullHarness() {
  const harness = openHarness({ page: true });
  addUsersInTurn(harness);
  harness.cluster.add(externalSecret('home/ledger', [], { staticRoles: [{ ...role, name: 'ledger' }] }));
  harness.cluster.add(externalSecret('home/reports', [], { dynamicRoles: [role], generated: [credentials] }));
  return harness;
}

function expectNoChange({ vault, cluster }) {
  expect([...vault.writes, ...cluster.marks, ...cluster.restarted]).toEqual([]);
}

describe('a command whose sync would replace a generated value', () => {
  test.each([
    ['secret rotate media/jellyfin api-key', 'media/jellyfin'],
    ['secret rotate media/jellyfin api-key', 'home/homarr'],
    ['secret set media/jellyfin api-key', 'media/jellyfin'],
    ['secret sync media/jellyfin', 'media/jellyfin'],
    ['secret undo media/jellyfin --version 6', 'media/jellyfin'],
    ['secret rotate home/ledger', 'home/ledger'],
    ['secret rotate home/reports', 'home/reports'],
    ['secret rotate home/wallabag', 'home/wallabag'],
    ['secret undo home/wallabag', 'home/wallabag'],
  ])('`%s` names the generator in %s and asks first', async (line, reader) => {
    const harness = addGenerator(fullHarness(), reader);
    const card = await harness.ask(line);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain(`${reader} (generator Password/database)`);
    expect(card.actions).toMatchObject([{ command: `${line} --regenerate`, confirms: true }]);
    expectNoChange(harness);
  });

  test.each([
    ['secret rotate media/jellyfin api-key', 'media/jellyfin'],
    ['secret sync media/jellyfin', 'media/jellyfin'],
    ['secret rotate home/ledger', 'home/ledger'],
    ['secret rotate home/reports', 'home/reports'],
    ['secret rotate home/wallabag', 'home/wallabag'],
  ])('`%s --regenerate` replaces it', async (line, reader) => {
    const harness = addGenerator(fullHarness(), reader);
    await harness.ask(`${line} --regenerate`);
    expect(harness.cluster.regenerated).toEqual([password.name]);
  });

  test('the confirmation is kept until the value is entered', async () => {
    const harness = addGenerator(fullHarness(), 'media/jellyfin');
    const call = { signal: new AbortController().signal, requestId: 'test' };
    const { links } = await harness.ask('secret set media/jellyfin api-key --regenerate');
    const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
    await harness.take({ request, values: new Map([['api-key', new SecretValue('entered.value')]]) }, call);
    await expect.poll(() => harness.cluster.regenerated).toEqual([password.name]);
  });

  test('a confirmed sync restarts workloads that already had the latest version', async () => {
    const harness = addGenerator(openHarness(), 'media/jellyfin');
    await harness.ask('secret rotate media/jellyfin api-key --regenerate');
    await harness.ask('secret sync media/jellyfin --regenerate');
    expect(harness.cluster.restarted).toHaveLength(2);
  });

  test('only someone who can rotate in that namespace can confirm', async () => {
    const harness = addGenerator(openHarness(), 'media/jellyfin');
    const card = await harness.ask('secret sync media/jellyfin --regenerate', syncPerson);
    expect(wordsOf(card)).toContain('You don’t have permission to rotate those values');
    expect(card.actions).toBeUndefined();
    expectNoChange(harness);
  });

  test('an ExternalSecret that the user can’t see is counted, not named', async () => {
    const harness = addGenerator(openHarness(), 'home/homarr');
    const card = await harness.ask('secret rotate media/jellyfin api-key --regenerate', mediaPerson);
    expect(wordsOf(card)).toContain('1 other ExternalSecret');
    expect(wordsOf(card)).not.toMatch(/homarr|Password/);
    expectNoChange(harness);
  });

  test('an ExternalSecret that won’t be synced doesn’t block the command', async () => {
    const harness = addGenerator(openHarness(), 'home/homarr');
    harness.cluster.add({
      ...harness.cluster.external.get('home/homarr'),
      unsyncable: { code: 'being-deleted' },
    });
    await harness.ask('secret rotate media/jellyfin api-key');
    expect(harness.cluster.marks).toEqual(['media/jellyfin']);
  });

  test('a batch skips the secret and says why', async () => {
    const harness = addGenerator(openHarness(), 'media/jellyfin');
    const card = await harness.ask('secret rotate media/* --location vault-only --confirm');
    expect(JSON.stringify(card)).toContain('Password/database');
    expect(harness.cluster.marks).toContain('media/sonarr');
    expect(harness.cluster.marks).not.toContain('media/jellyfin');
    expect(harness.vault.writes.filter((each) => each.startsWith('patch media/jellyfin'))).toEqual([]);
  });
});

describe('dynamic database credentials', () => {
  test.each(['secret rotate home/reports', 'secret sync home/reports'])(
    '`%s` asks for them',
    async (line) => {
      const harness = fullHarness();
      harness.cluster.run(workload('home/reports'));
      expect((await harness.ask(line)).state).toBe('success');
      expect(harness.cluster.regenerated).toEqual([]);
    },
  );

  test('are not replaced without confirmation when another key is rotated', async () => {
    const harness = addGenerator(openHarness(), 'media/jellyfin', [credentials]);
    expect(wordsOf(await harness.ask('secret rotate media/jellyfin api-key'))).toContain(
      'new database credentials',
    );
    expectNoChange(harness);
  });
});

test.each(['secret new media/jellyfin another-key', 'secret remove media/jellyfin api-key --confirm'])(
  '`%s` opens no pull request, because the merge would replace the generated value',
  async (line) => {
    const harness = addGenerator(openGitHarness(), 'media/jellyfin');
    expect(wordsOf(await harness.ask(line))).toContain('would also replace its generated values');
    expect(harness.gitHost.did).toEqual([]);
  },
);

test('`leaked --confirm` fails if it could rotate nothing', async () => {
  const harness = addGenerator(openHarness(), 'media/jellyfin');
  expect((await harness.ask('secret leaked media/jellyfin --confirm')).state).toBe('failure');
});

test('the location question keeps the flags of the command', async () => {
  const { actions } = await openHarness().ask(
    'secret rotate media/sonarr --kind hex --no-restart --regenerate',
  );
  expect(actions[1].command.line).toBe(
    'secret rotate media/sonarr token --kind hex --no-restart --regenerate --location vault-only',
  );
});
