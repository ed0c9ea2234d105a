import { describe, expect, test } from 'vitest';
import { VaultPath } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { adaptToFlux } from '../../../../src/workflows/new-values/substituted-values.ts';
import { externalSecret, fluxUser } from '../../../support/fake-cluster.ts';
import { type Harness, openHarness, shownText } from '../../../support/harness.ts';

/** The object into which Flux substitutes the value of media/sonarr. No pod uses its Secret. */
function withFlux(...users: readonly ReturnType<typeof fluxUser>[]): Harness {
  const harness = openHarness();
  for (const each of users) harness.cluster.run(each, 'sonarr');
  return harness;
}

const apps = fluxUser('Kustomization', 'media/apps');
const release = fluxUser('HelmRelease', 'media/sonarr');
const untold = fluxUser('HelmRelease', 'media/sonarr', {
  who: 'no',
  reason: { code: 'upgraded-at-interval', interval: '1h' },
});

const rotation = 'secret rotate media/sonarr token --location vault-only';

test('uses lists the objects that Flux substitutes the value into, and the effect of a rotation', async () => {
  expect(shownText(await withFlux(apps, release).ask('secret uses media/sonarr'))).toMatchInlineSnapshot(`
    "· media/sonarr is used by Kustomization media/apps and HelmRelease media/sonarr
      A rotation wouldn’t restart any workloads.
      Flux would reconcile Kustomization media/apps and HelmRelease media/sonarr.
      kv/media/sonarr
      └─ Secret media/sonarr
         ├─ Kustomization media/apps (substituteFrom): would be reconciled by Flux
         └─ HelmRelease media/sonarr (valuesFrom): would be reconciled automatically by Flux
      ExternalSecret media/sonarr (data): would be synced and verified
      This list doesn’t include apps that read from Vault without External Secrets, or apps in clusters that Chatelaine doesn’t manage.
      Status: /secret status media/sonarr
      Request ID
    "
  `);
});

test('a rotation triggers a Flux reconciliation, and waits for it', async () => {
  const harness = withFlux(apps, release);
  const card = await harness.ask(rotation);
  expect(shownText(card)).toMatchInlineSnapshot(`
    "✓ Rotated “token” in media/sonarr   asked by @robin
      Synced v8 to media/sonarr. Flux reconciled Kustomization media/apps and HelmRelease media/sonarr.
      Chatelaine can’t see which running workloads get the value through Flux.
      ✓ wrote v8 to Vault, replacing v7 TOOK
      ✓ media/sonarr has v8 TOOK
      ✓ Flux reconciled Kustomization media/apps with the new value TOOK
      ✓ Flux reconciled HelmRelease media/sonarr with the new value TOOK
      Value: password, 32 characters, alphanumeric (190 bits)
      No login was tested.
      The previous version is v7.
      Only this cluster was checked: 1 ExternalSecret.
      Took TOOK.
      Request ID
    "
  `);
  expect(harness.cluster.restarted).toEqual(['media/apps']);
  expect((await harness.ask('secret status media/sonarr')).state).toBe('success');
});

test('a rotation that Flux could not apply is finished by a sync', async () => {
  const harness = withFlux(apps);
  const message = 'variable substitution failed';
  harness.cluster.rollout = { state: 'failed', reason: { code: 'reconcile-failed', message } };
  expect(shownText(await harness.ask(rotation))).toMatchInlineSnapshot(`
    "▲ Kustomization media/apps failed to reconcile after the change of “token”   asked by @robin
      Version 8 is in Vault. Flux could not apply Kustomization media/apps: variable substitution failed. Apps may already have the new value, so check that they are running.
      After you fix the problem, run /secret sync media/sonarr to finish the update.
      ✓ wrote v8 to Vault, replacing v7 TOOK
      ✓ media/sonarr has v8 TOOK
      ✗ Kustomization media/apps: Flux could not apply it: variable substitution failed TOOK
      Value: password, 32 characters, alphanumeric (190 bits)
      No login was tested.
      The previous version is v7.
      Only this cluster was checked: 1 ExternalSecret.
      Took TOOK.
      Sync: /secret sync media/sonarr
      Undo: /secret undo media/sonarr --path media/sonarr --version 7
      Request ID
    "
  `);
  harness.cluster.restartMarks.clear();
  harness.cluster.rollout = { state: 'ready', replicas: 0 };
  expect((await harness.ask('secret status media/sonarr')).title).toContain(
    'not every app has the newest version',
  );
  const card = await harness.ask('secret sync media/sonarr');
  expect(card.state).toBe('success');
  expect(shownText(card)).toContain('Flux reconciled Kustomization media/apps.');
});

test('a rotation isn’t reported as done while a HelmRelease is waiting for its upgrade', async () => {
  expect(shownText(await withFlux(untold).ask(rotation))).toMatchInlineSnapshot(`
    "▲ HelmRelease media/sonarr still has the old “token”   asked by @robin
      Version 8 is in Vault. Flux will upgrade HelmRelease media/sonarr at the next reconciliation, within 1h.
      To update it now, run kubectl annotate helmrelease sonarr -n media --overwrite reconcile.fluxcd.io/requestedAt="$(date +%s)". To automate this, add reconcile.fluxcd.io/watch: Enabled to spec.target.template.metadata.labels in the ExternalSecret. Flux will then upgrade the release as soon as the Secret changes.
      ✓ wrote v8 to Vault, replacing v7 TOOK
      ✓ media/sonarr has v8 TOOK
      – HelmRelease media/sonarr: Flux will upgrade it at the next reconciliation, within 1h
      Value: password, 32 characters, alphanumeric (190 bits)
      No login was tested.
      The previous version is v7.
      Only this cluster was checked: 1 ExternalSecret.
      Took TOOK.
      Request ID
    "
  `);
});

test('a HelmRelease that reads other keys of the Secret is ignored', async () => {
  const other = withFlux({ ...untold, references: [{ use: 'valuesFrom', keys: ['password'] }] });
  const [sonarr] = other.cluster.readersOf(VaultPath.parse('media/sonarr'));
  other.cluster.add({ ...sonarr!, isPlain: true });
  expect(shownText(await other.ask(rotation))).not.toContain('HelmRelease');
  const same = withFlux({ ...untold, references: [{ use: 'valuesFrom', keys: ['token'] }] });
  same.cluster.add({ ...sonarr!, isPlain: true });
  expect(shownText(await same.ask(rotation))).toContain('HelmRelease');
});

test('a sync does not wait for the upgrade of a HelmRelease that has the value', async () => {
  const harness = withFlux({ ...release, appliedAt: new Date(Date.now() + 2 * 3_600_000).toISOString() });
  harness.cluster.isReloaderAway = true;
  const card = await harness.ask('secret sync media/sonarr --restart');
  expect(card.state).toBe('success');
  expect(shownText(card)).not.toContain('HelmRelease');
});

test.each(['', ' --restart'])('sync%s reports a HelmRelease whose version is unknown', async (flag) => {
  const harness = withFlux(release);
  const card = await harness.ask(`secret sync media/sonarr${flag}`);
  expect(card.state).toBe('info');
  expect(card.title).toContain('HelmRelease media/sonarr');
  expect(card.actions).toEqual([]);
  expect(harness.vault.secrets.get('media/sonarr')?.custom['chatelaine-proven']).toBeUndefined();
});

test('a sync reconciles without asking if the applied value is unknown', async () => {
  const harness = withFlux(apps);
  const card = await harness.ask('secret sync media/sonarr');
  expect(card.state).toBe('success');
  expect(harness.cluster.restarted).toEqual(['media/apps']);
});

test('disabling restarts also disables reconciliation', async () => {
  const harness = withFlux(apps);
  const card = await harness.ask(`${rotation} --no-restart`);
  expect(card.state).toBe('warning');
  expect(shownText(card)).toContain(
    'Kustomization media/apps was not reconciled because this command ran with restarts turned off',
  );
  expect(harness.cluster.restarted).toEqual([]);
});

test.each(['--alphabet symbols', '--kind digits', '--alphabet symbols --length 10'])(
  '%s gives way to letters and digits for a value that Flux pastes into YAML',
  async (flag) => {
    const harness = withFlux(apps);
    expect(shownText(await harness.ask(`${rotation} ${flag}`))).toContain('into YAML without escaping it');
    expect(savedFormat(harness)).toMatch(/password:(?:24|32):alphanumeric/);
    expect(shownText(await withFlux().ask(`${rotation} ${flag}`))).not.toContain('into YAML');
  },
);

function savedFormat({ vault }: Harness): string | undefined {
  return vault.secrets.get('media/sonarr')?.custom['chatelaine-recipes'];
}

test.each([
  ['password:40:symbols', 'password:40:alphanumeric', true],
  ['digits:24:alphanumeric', 'digits:24:alphanumeric', false],
])('a leak of a substituted value with the saved format %s uses %s', async (saved, used, isSaid) => {
  const harness = withFlux(apps);
  harness.vault.put('media/sonarr', { token: 'old' }, { 'chatelaine-recipes': `token=${saved}` });
  const card = await harness.ask('secret leaked media/sonarr --location vault-only --confirm');
  expect(harness.vault.secrets.get('media/sonarr')?.versions.at(-1)?.get('token')).not.toBe('old');
  expect(savedFormat(harness)).toBe(`token=${used}`);
  expect(shownText(card).includes('only letters and digits')).toBe(isSaid);
});

test('set warns that Flux pastes the value into YAML', async () => {
  const harness = openHarness({ page: true });
  harness.cluster.run(apps, 'sonarr');
  expect(shownText(await harness.ask('secret set media/sonarr token'))).toContain(
    'into YAML without escaping it',
  );
});

test.each([apps, release])('a leak isn’t resolved just because a $kind was reconciled', async (user) => {
  const harness = withFlux(user);
  const card = await harness.ask('secret leaked media/sonarr --location vault-only --confirm');
  expect(card.state).not.toBe('success');
  expect(shownText(card)).toContain('can’t see which workloads get it from there');
});

describe('a HelmRelease that parses its value like --set', () => {
  const references = [{ use: 'valuesFrom', keys: ['token'], isParsed: true }];
  const parsing = { ...release, references };

  async function enter(harness: Harness, value: string) {
    const call = { signal: new AbortController().signal, requestId: 'test' };
    const { links } = await harness.ask('secret set media/sonarr token');
    const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
    await harness.take({ request, values: new Map([['token', new SecretValue(value)]]) }, call);
    await expect.poll(() => harness.messages.at(-1)?.at(-1)?.state).toMatch(/success|info|warning|failure/);
    return harness.messages.at(-1).at(-1);
  }

  function open(): Harness {
    const harness = openHarness({ page: true });
    harness.cluster.run(
      { ...parsing, appliedAt: new Date(Date.now() + 2 * 3_600_000).toISOString() },
      'sonarr',
    );
    return harness;
  }

  test.for([
    ['--alphabet symbols', parsing, 'password:32:alphanumeric'],
    ['--alphabet symbols', release, 'password:32:symbols'],
    ['--kind digits', parsing, 'digits:24:alphanumeric'],
  ] as const)(
    '%s: only symbols are left out, and only if it isn’t literal (%#)',
    async ([flag, user, format]) => {
      const harness = withFlux(user);
      const text = shownText(await harness.ask(`${rotation} ${flag}`));
      expect(savedFormat(harness)).toBe(`token=${format}`);
      expect(text.includes('literal: true')).toBe(format === 'password:32:alphanumeric');
    },
  );

  test('a length that had to change isn’t refused because of `decodingStrategy: Auto`', async () => {
    const harness = withFlux(parsing);
    const [sonarr] = harness.cluster.readersOf(VaultPath.parse('media/sonarr'));
    harness.cluster.add({ ...sonarr, reads: sonarr.reads.map((each) => ({ ...each, decoding: 'Auto' })) });
    await harness.ask(`${rotation} --alphabet symbols --length 10`);
    expect(savedFormat(harness)).toBe('token=password:33:alphanumeric');
  });

  test('a new key that it already refers to gets no symbols', () => {
    const { cluster } = withFlux(parsing);
    const notes: string[] = [];
    const sources = adaptToFlux(
      { cluster, workloads: cluster, addNote: (code) => notes.push(code) },
      ['TOKEN', 'other'].map((name) => ({
        by: 'recipe',
        name,
        recipe: { kind: 'password', length: 32, alphabet: 'symbols' },
      })),
      [{ namespace: 'media', name: 'sonarr' }],
    );
    expect(sources.map(({ recipe }) => recipe.alphabet)).toEqual(['alphanumeric', 'symbols']);
    expect(notes).toEqual(['format-breaks-helm']);
  });

  test.for(['one,two', 'one\\two', '{one}', '"one"'])(
    'the entered value %s is written, but unverified',
    async (value) => {
      const harness = open();
      const card = await enter(harness, value);
      expect(harness.vault.secrets.get('media/sonarr')?.versions.at(-1)?.get('token')).toBe(value);
      expect(card.state).toBe('warning');
      expect(shownText(card)).toContain('literal: true');
    },
  );

  test('any other entered value is verified, without a warning', async () => {
    const card = await enter(open(), 'one="{two}"');
    expect(card.state).toBe('success');
    expect(shownText(card)).not.toContain('literal');
  });

  test.for(['sync', 'status'])(
    '%s doesn’t verify such a value until the entry is literal',
    async (command) => {
      const harness = open();
      await enter(harness, 'one\\two');
      expect(shownText(await harness.ask(`secret ${command} media/sonarr`))).toContain('literal: true');
      harness.cluster.workloads.at(-1).workload.references = [{ use: 'valuesFrom', keys: ['token'] }];
      expect(shownText(await harness.ask(`secret ${command} media/sonarr`))).not.toContain('literal');
      expect((await harness.ask('secret sync media/sonarr')).state).toBe('success');
    },
  );

  test.for([
    ['the bot', (harness) => harness.ask(rotation)],
    ['someone else', ({ vault }) => vault.store.write('media/sonarr', { data: { token: 'plain' }, cas: 8 })],
  ])('the doubt ends when %s replaces the value', async ([, replace]) => {
    const harness = open();
    await enter(harness, 'one,two');
    await replace(harness);
    expect(shownText(await harness.ask('secret status media/sonarr'))).not.toContain('literal');
  });

  test('status doesn’t claim an older value after a failed upgrade', async () => {
    const harness = withFlux({ ...parsing, appliedAt: undefined, applyFailure: 'the upgrade failed' });
    harness.cluster.rollout = { state: 'failed', reason: { code: 'reconcile-failed', message: 'failed' } };
    await harness.ask(rotation);
    harness.cluster.add(
      externalSecret('media/sonarr', ['media/sonarr#token'], { refreshTime: new Date().toISOString() }),
    );
    const card = await harness.ask('secret status media/sonarr');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain('the upgrade failed');
    expect(shownText(card)).not.toContain('older value');
  });

  test('status names a ValuesError', async () => {
    const card = await withFlux({ ...parsing, hasValuesError: true }).ask('secret status media/sonarr');
    expect(shownText(card)).toContain('ValuesError');
  });
});
