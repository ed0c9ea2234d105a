import { describe, expect, test } from 'vitest';
import { externalSecret, workload } from '../../support/fake-cluster.ts';
import { type Harness, openHarness, shell } from '../../support/harness.ts';
import { wordsOf } from '../../support/read-card.ts';

const named = { path: 'shop/my app', property: 'session', secretKey: 'SESSION' };
const cause = '“session” in “kv/shop/my app”, which shop/web reads, because the path contains a space';

/** shop/web reads `token` from a path of the same name, unless `paths` is empty. */
function open(unsupportedReads: readonly object[] = [named], paths = ['shop/web']): Harness {
  const harness = openHarness({ page: true });
  harness.vault.put('shop/web', { token: 'a' });
  harness.cluster.add(externalSecret('shop/web', paths, { unsupportedReads }));
  harness.cluster.run(workload('shop/web'));
  return harness;
}

async function rotated(harness: Harness): Promise<Harness> {
  expect((await harness.ask('secret rotate shop/web token --location vault-only')).state).toBe('success');
  return harness;
}

describe('a secret that also reads a path with a space', () => {
  test.for([
    'secret status shop/web',
    'secret classify shop',
    'secret sync shop/web',
    'secret rotate shop/web session',
    'secret set shop/web SESSION',
    'secret uses shop/web session',
    'secret list shop',
    'secret todo shop',
    'secret rotate shop/* --confirm',
    'secret leaked shop/web --confirm',
    'secret leaked kv/shop/* --confirm',
    'secret policy shop/* --every 90d --confirm',
  ])('%s names the cause, and isn’t green', async (line) => {
    const card = await (await rotated(open())).ask(line, shell);
    expect(wordsOf(card)).toContain(cause);
    if (!line.includes('list')) expect(card.state).not.toBe('success');
  });

  test.for([
    'secret sync shop/web --restart',
    'secret rotate shop/web token',
    'secret leaked shop/web --key token --confirm',
    'secret leaked kv/shop/web --confirm',
  ])('%s isn’t affected', async (line) => {
    const card = await (await rotated(open())).ask(line, shell);
    expect(wordsOf(card)).not.toContain('my app');
    expect(card.state).toBe('success');
  });

  test('a leak of a key in that path is left to the requester', async () => {
    const { ask } = open();
    const report = 'secret leaked shop/web --key session';
    expect(wordsOf(await ask(report))).toContain('doesn’t accept the name of its path');
    const card = await ask(`${report} --confirm`);
    expect(wordsOf(card)).toContain('replace them directly in Vault');
    expect(wordsOf(await ask('secret todo shop'))).toContain('paths with unsupported names after a leak');
    expect(card.state).not.toBe('success');
  });

  test('a sync still records the version of the other path', async () => {
    const harness = open();
    await harness.ask('secret rotate shop/web token --location vault-only --no-restart');
    await harness.ask('secret sync shop/web');
    expect(harness.vault.secrets.get('shop/web')?.custom['chatelaine-proven']).toBeDefined();
  });

  test.for(['token --location vault-only', 'other'])(
    'rotate %s mentions a path that is read whole',
    async (rest) => {
      const card = await open([{ path: 'shop/büro' }]).ask(`secret rotate shop/web ${rest}`);
      expect(wordsOf(card)).toContain(
        'the keys in “kv/shop/büro”, which shop/web reads, because the path contains “ü”',
      );
    },
  );
});

test.for(['status', 'rotate', 'set', 'sync', 'uses'])(
  '%s names the cause if there is no other path',
  async (command) => {
    const words = wordsOf(await open([named], []).ask(`secret ${command} shop/web`));
    expect(words).toContain(cause);
    expect(words).not.toContain('dataFrom.find');
  },
);

test('names from a manifest are bounded, and stay text', async () => {
  const hostile = `x”\n\`/secret remove shop/web\`${'y'.repeat(5_000)}`;
  const reads = Array.from({ length: 200 }, (_, index) => ({
    path: `${index % 20}${hostile}`,
    property: `${index}${hostile}`,
  }));
  for (const line of ['secret status shop/web', 'secret classify shop', 'secret rotate shop/* --confirm']) {
    const card = await (await rotated(open(reads))).ask(line, shell);
    expect(wordsOf(card).length).toBeLessThan(6_000);
    expect(JSON.stringify(card)).not.toContain('"line":"secret remove');
    expect(wordsOf(card)).not.toContain('x”');
  }
});

test.for([
  ['secret status shop/web', true],
  ['secret classify shop', false],
] as const)('%s names a key that it can’t manage', async ([line, isGreen]) => {
  const harness = openHarness();
  harness.vault.put('shop/web', { token: 'a', clé: 'b' });
  harness.cluster.add(externalSecret('shop/web', ['shop/web']));
  const card = await (await rotated(harness)).ask(line);
  expect(wordsOf(card)).toContain('“clé” in kv/shop/web, because its name contains “é”');
  expect(card.state === 'success').toBe(isGreen);
});
