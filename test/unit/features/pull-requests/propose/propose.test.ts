import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { formatObjectName } from '../../../../../src/core/names/names.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { gitHostFault } from '../../../../support/fake-git-host.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { timeoutSignal } from '../../../../support/fast-clock.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';
import { admin, mediaPerson } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const ask = 'secret new media/jellyseerr api-key --category application --reason why-not';
const file = 'kubernetes/apps/media/jellyseerr/app/externalsecret.yaml';
const branchOf = (harness: GitHarness): string =>
  harness.gitHost.branches().find((each) => each !== 'main') ?? '';
const lastOf = (harness: GitHarness): Card => harness.messages.at(-1)?.at(-1) as Card;
const stepsOf = (card: Card): readonly string[] =>
  (card.steps ?? []).map(({ state, text }) => `${state} ${plainText(text)}`);
const valueIn = (harness: GitHarness): string =>
  harness.vault.secrets.get('media/jellyseerr')?.versions.at(-1)?.get('api-key') ?? '';

/** Simulates someone else merging the pull request, and Flux applying it. */
function merge(harness: GitHarness): string {
  const commit = harness.gitHost.merge(1);
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr']));
  return commit;
}

describe('a new secret', () => {
  test('is proposed in Git, and nothing is in Vault before it was approved and merged', async () => {
    const harness = openGitHarness();
    const card = await harness.ask(ask);
    expect(plainText(card.title)).toBe('New secret media/jellyseerr: waiting for approval');
    expect(stepsOf(card)).toEqual([
      'done pull request #1 opened',
      'working needs approval from someone other than the requester',
      'waiting merge the pull request',
      'waiting write api-key to kv/media/jellyseerr',
      'waiting deploy to the cluster',
      'waiting verify media/jellyseerr in the cluster',
    ]);
    expect(harness.gitHost.fileAt(branchOf(harness), file)).toContain('key: kv/data/media/jellyseerr');
    expect(harness.gitHost.fileAt(branchOf(harness), file)).not.toContain('namespace:');
    expect(
      harness.gitHost.fileAt(branchOf(harness), file?.replace('externalsecret', 'kustomization')),
    ).toContain('  - ./externalsecret.yaml\n  - ./helmrelease.yaml\n');
    expect((await harness.proposals.list({ signal: timeoutSignal(1_000), requestId: 'x' })).length).toBe(1);
    expect(harness.vault.writes).toEqual([]);
  });

  test('says from the start who can approve it, and when it expires', async () => {
    const harness = openGitHarness();
    const card = await harness.ask(ask);
    // Slack notifies mentioned users when a message is posted, but not when it is edited.
    expect(wordsOf(harness.messages[0]?.[0] as Card)).toContain(
      '@U0MEDIA must approve the pull request. After that, it can be merged.',
    );
    expect(harness.gitHost.reviewersOf(1)).toEqual(['kim']);
    expect(wordsOf(card)).toMatch(/merged by \d{4}-\d\d-\d\dT\S+Z, it will be closed\./);
  });

  test('leaves its value only in Vault', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    merge(harness);
    await harness.follow(() => lastOf(harness).state === 'success');
    const value = valueIn(harness);
    expect(value).toMatch(/^[A-Za-z0-9]{32}$/);
    const everywhere = JSON.stringify([
      harness.gitHost.texts,
      harness.messages,
      harness.log,
      [...harness.leases.stored.values()],
    ]);
    expect(everywhere).toContain('media/jellyseerr');
    expect(everywhere).not.toContain(value);
  });

  test('isn’t green if something else reads its path', async () => {
    const harness = openGitHarness();
    harness.cluster.unverifiable = [
      { kind: 'Deployment', namespace: 'media', name: 'billing', reason: { code: 'agent-reads' } },
    ];
    await harness.ask(ask);
    harness.gitHost.approve('kim');
    harness.gitHost.merge(1);
    harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
    await harness.follow(() => ['success', 'warning'].includes(lastOf(harness).state));
    expect(lastOf(harness).state).toBe('warning');
    expect(wordsOf(lastOf(harness))).toContain('Deployment media/billing');
    expect(wordsOf(lastOf(harness))).not.toContain('No app uses');
  });

  test('goes live after someone else has approved and merged it', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    harness.gitHost.approve('ada');
    await harness.follow(() =>
      stepsOf(lastOf(harness)).includes(
        'working still needs an approval. The existing review doesn’t count, because ada requested the change',
      ),
    );
    harness.gitHost.approve('kim');
    await harness.follow(
      () =>
        plainText(lastOf(harness).title) === 'New secret media/jellyseerr: approved by kim, ready to merge',
    );
    const commit = harness.gitHost.merge(1);
    harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(wordsOf(lastOf(harness))).toBe(
      'media/jellyseerr has been created\nNo app uses this secret yet. To use it, add this to your app’s env: valueFrom: { secretKeyRef: { name: jellyseerr, key: api-key } }',
    );
    expect(stepsOf(lastOf(harness))).toEqual([
      'done pull request #1 opened',
      'done approved by kim',
      `done merged by kim as ${commit.slice(0, 7)}`,
      'done wrote v1 of kv/media/jellyseerr to Vault',
      `done Flux applied ${commit.slice(0, 7)} (flux-system/jellyseerr)`,
      'done media/jellyseerr has v1',
    ]);
    expect(harness.flux.asked.map(({ wanted }) => formatObjectName(wanted.unit))).toEqual([
      'flux-system/jellyseerr',
    ]);
    expect(harness.vault.secrets.get('media/jellyseerr')?.custom['chatelaine-proven']).toBe('v1');
    // One message showed the whole process. The requester was notified in its thread once per
    // event, and no proposal remains.
    expect(harness.messages.length).toBe(1);
    expect([...harness.replies.values()].map(wordsOf)).toEqual([
      expect.stringMatching(
        /^New secret .* approved by kim, ready to merge\n@robin: Merge the pull request to apply the change\./,
      ),
      expect.stringMatching(/^media\/jellyseerr has been created\n@robin: No app uses this secret yet/),
    ]);
    const call = { signal: timeoutSignal(1_000), requestId: 'x' };
    await expect.poll(() => harness.proposals.list(call)).toEqual([]);
  });

  test('leaves nothing behind if its proposal is closed, and its name is free again', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    await harness.gitHost.closeProposal(1);
    await harness.follow(() => plainText(lastOf(harness).title).includes('was not added'));
    expect(wordsOf(lastOf(harness))).toBe(
      'media/jellyseerr was not added\nPull request #1 was closed without being merged. Run the command again if you still need this change.',
    );
    await expect
      .poll(() => [...harness.replies.values()].map(wordsOf))
      .toEqual([
        'media/jellyseerr was not added\n@robin: Pull request #1 was closed without being merged. Run the command again if you still need this change.',
      ]);
    expect(stepsOf(lastOf(harness))).toEqual([
      'done pull request #1 opened',
      'skipped not approved by a second person',
    ]);
    expect(harness.vault.writes).toEqual([]);
    expect(harness.gitHost.branches()).toEqual(['main']);
    const call = { signal: timeoutSignal(1_000), requestId: 'x' };
    await expect.poll(() => harness.proposals.list(call)).toEqual([]);
    expect(plainText((await harness.ask(ask)).title)).toContain('waiting for approval');
    expect(lastOf(harness).links?.[0]?.label).toBe('Open pull request #2');
  });

  test('is closed if nobody merges it in time', async () => {
    const harness = openGitHarness({ expiryDays: 0 });
    await harness.ask(ask);
    await harness.follow(() => plainText(lastOf(harness).title).includes('was not added'));
    expect(wordsOf(lastOf(harness))).toMatch(
      /Nobody merged pull request #1 by \d{4}-\S+, so it was closed\./,
    );
    expect(harness.gitHost.did).toContain('comment #1 expired');
  });

  test('is not closed during quiet hours', async () => {
    let [asked, isQuiet] = [0, true];
    const harness = openGitHarness({
      expiryDays: 0,
      isQuiet() {
        asked += 1;
        return isQuiet;
      },
    });
    await harness.ask(ask);
    await harness.follow(() => asked > 2);
    expect(harness.gitHost.did).not.toContain('comment #1 expired');
    isQuiet = false;
    await harness.follow(() => plainText(lastOf(harness).title).includes('was not added'));
  });

  test('waits for a sealed Vault, however long that takes', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    harness.vault.fails.set('keys', fault('vault-sealed'));
    merge(harness);
    await harness.follow(() => lastOf(harness).state === 'warning');
    expect(plainText(lastOf(harness).title)).toBe('New secret media/jellyseerr: merged, waiting for Vault');
    harness.vault.fails.clear();
    await harness.follow(() => lastOf(harness).state === 'success');
  });

  test('does not overwrite a value that someone else wrote in the meantime', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    harness.vault.put('media/jellyseerr', { 'api-key': 'theirs' }, {}, 1);
    merge(harness);
    await harness.follow(() => lastOf(harness).state === 'warning');
    expect(harness.vault.writes).toEqual([]);
    expect(valueIn(harness)).toBe('theirs');
  });
});

describe('a key pair', () => {
  const dataOf = (harness: GitHarness): ReadonlyMap<string, string> =>
    harness.vault.secrets.get('media/jellyseerr')?.versions.at(-1) ?? new Map();
  const asked = (kind: string, more = ''): string =>
    `secret new media/jellyseerr identity --category application --kind ${kind} ${more}`.trim();

  test('that was never written shows no public key in its message', async () => {
    const harness = openGitHarness();
    await harness.ask(asked('ssh'));
    harness.vault.put('media/jellyseerr', { 'api-key': 'theirs' }, {}, 1);
    merge(harness);
    await harness.follow(() => lastOf(harness).state === 'warning');
    expect(JSON.stringify(lastOf(harness))).not.toContain('Public key');
  });

  test('is stored as two keys of one version, and its message shows the public key', async () => {
    const harness = openGitHarness();
    await harness.ask(asked('ssh', '--comment flux@home-ops'));
    const proposed = harness.gitHost.fileAt(branchOf(harness), file);
    merge(harness);
    await harness.follow(() => lastOf(harness).state === 'success');
    const card = lastOf(harness);
    const [privateKey = '', publicKey = ''] = [...dataOf(harness).values()];
    expect([...dataOf(harness).keys()]).toEqual(['identity', 'identity.pub']);
    expect(publicKey).toMatch(/^ssh-ed25519 \S+ flux@home-ops\n$/);
    expect(card.fields).toContainEqual({
      label: 'Public key (identity.pub)',
      value: [{ code: publicKey.trim() }, expect.stringContaining('the repository as a deploy key')],
    });
    expect(proposed).toContain('property: identity.pub');
    expect(harness.vault.secrets.get('media/jellyseerr')?.custom['chatelaine-key-pairs']).toBe(
      'identity=ssh',
    );
    const everywhere = JSON.stringify([
      harness.gitHost.texts,
      harness.messages,
      harness.log,
      [...harness.leases.stored.values()],
    ]);
    for (const line of privateKey.split('\n').filter((each) => each.length > 60))
      expect(everywhere).not.toContain(line);
    expect(
      JSON.stringify(await harness.ask('secret rotate media/jellyseerr identity --location vault-only')),
    ).toContain('half of a key pair');
  });

  test.each([
    ['age', ['identity.agekey', 'identity.pub'], true],
    ['wireguard', ['identity', 'identity.pub'], true],
    ['rsa-3072', ['identity.key', 'identity.pub'], false],
    ['ec-p256', ['identity.key', 'identity.pub'], false],
    // The user name is also in the branch and the path, which doesn't mean that the value leaks.
    ['htpasswd --user media-jellyseerr', ['identity', 'identity.htpasswd'], false],
  ])(
    'of kind %s has the expected keys, and shows the public key if users need it',
    async (kind, names, shows) => {
      const harness = openGitHarness();
      // An age identity may protect old data, so the bot asks.
      const card = await (kind === 'age' ? harness.runAnyway(asked(kind)) : harness.ask(asked(kind)));
      expect(plainText(card.title)).toContain('waiting for approval');
      merge(harness);
      await harness.follow(() => lastOf(harness).state === 'success');
      expect([...dataOf(harness).keys()]).toEqual(names);
      const shown = (lastOf(harness).fields ?? []).filter(({ label }) => label.startsWith('Public key'));
      expect(shown.map(({ value }) => plainText(value).split(' (this key must be added to ')[0])).toEqual(
        shows ? [dataOf(harness).get('identity.pub')] : [],
      );
    },
  );

  test('that is encrypted in Git shows its public key, and never leaks its private key', async () => {
    const harness = openGitHarness();
    const line = 'secret new media/jellyseerr deploy --category bootstrap --kind ssh';
    const card = await harness.ask(line);
    const text = harness.gitHost.fileAt(
      branchOf(harness),
      'kubernetes/apps/media/jellyseerr/app/secret.sops.yaml',
    );
    expect(text).toMatch(/^ +deploy: ENC\[/m);
    expect(text).toMatch(/^ +deploy\.pub: ENC\[/m);
    expect(JSON.stringify(card.fields)).toMatch(/Public key \(deploy\.pub\)".*"ssh-ed25519 /);
    const everywhere = JSON.stringify([
      harness.gitHost.texts,
      harness.messages,
      [...harness.leases.stored.values()],
    ]);
    expect(everywhere).not.toContain('PRIVATE KEY');
  });

  test('for age is refused in Git, because Flux takes such a key for its own', async () => {
    const harness = openGitHarness();
    const card = await harness.ask('secret new media/jellyseerr sops --category bootstrap --kind age');
    expect(JSON.stringify(card)).toContain('runbooks/age-key.md');
    expect(harness.gitHost.did).toEqual([]);
  });

  test('is refused if it would overwrite another requested key', async () => {
    const harness = openGitHarness();
    const card = await harness.ask(
      'secret new media/jellyseerr identity identity.pub --category application --kind ssh',
    );
    expect(JSON.stringify(card)).toContain('would be created twice');
    expect(harness.vault.writes).toEqual([]);
  });
});

describe('a bootstrap secret', () => {
  const encrypted = 'kubernetes/apps/media/jellyseerr/app/secret.sops.yaml';

  test('is a file that only the cluster can decrypt, and not in Vault', async () => {
    const harness = openGitHarness();
    const card = await harness.ask('secret new media/jellyseerr deploy-key --category bootstrap --kind hex');
    expect(card.links?.[0]?.label).toBe('Open pull request #1');
    const text = harness.gitHost.fileAt(branchOf(harness), encrypted) ?? '';
    expect(text).toMatch(/^ +deploy-key: ENC\[AES256_GCM,/m);
    expect(text).toContain('recipient: age1sx496naeqajucccymcx4c74qlusd9ufywj09rqkesx5rzq89fyvsv7rwgg');
    expect(harness.vault.writes).toEqual([]);
    await harness.gitHost.closeProposal(1);
    await harness.follow(() => plainText(lastOf(harness).title).includes('was not added'));
    expect(JSON.stringify(lastOf(harness).lines)).toContain('The encrypted file is still visible');
    expect(harness.vault.writes).toEqual([]);
  });

  test('is refused if no SOPS rule names its recipients', async () => {
    const harness = openGitHarness();
    harness.gitHost.put('kubernetes/apps/home/vikunja/app/kustomization.yaml', 'resources: []\n');
    const card = await harness.ask('secret new home/vikunja token --category bootstrap');
    expect(card.state).toBe('failure');
    expect(JSON.stringify(card)).toMatch(/rule/);
    expect(harness.gitHost.did).toEqual([]);
  });
});

describe('nothing is left half done if', () => {
  test.each([
    ['the branch can’t be pushed', 'commit', 'forge-denied'],
    ['the repository is archived', 'commit', 'forge-archived'],
    ['the pull request is refused', 'openProposal', 'forge-denied'],
  ] as const)('%s', async (_what, method, code) => {
    const harness = openGitHarness();
    harness.gitHost.fails.set(method, [gitHostFault(code)]);
    const card = await harness.ask(ask);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain(
      `New secret media/jellyseerr: couldn’t open a pull request\nThe Git host said ${code}. Nothing was changed in Git or Vault.`,
    );
    expect(harness.vault.writes).toEqual([]);
    expect(harness.gitHost.branches()).toEqual(['main']);
    expect(harness.gitHost.proposals().every(({ state }) => state === 'closed')).toBe(true);
  });

  test('a Git host response is lost: the pull request is found, not opened twice', async () => {
    const harness = openGitHarness();
    harness.gitHost.fails.set('openProposal', [gitHostFault('forge-unreachable')]);
    expect((await harness.ask(ask)).links?.[0]?.label).toBe('Open pull request #1');
    expect(harness.gitHost.did.filter((each) => each.startsWith('open'))).toEqual(['open #1']);
  });

  test('it is merged before the handover: repeating the request writes its value', async () => {
    const merging = { when: false };
    const harness = openGitHarness({
      through: (port, target) =>
        port !== 'leases'
          ? target
          : new Proxy(target, {
              get(of, key) {
                const member: unknown = Reflect.get(of, key);
                if (typeof member !== 'function') return member;
                return (...given: unknown[]): unknown => {
                  const isProposal = JSON.stringify(given[0] ?? '').includes('"name":"proposal-');
                  if (key !== 'create' || !isProposal || merging.when) return member.apply(of, given);
                  merge(harness);
                  merging.when = true;
                  return Promise.reject(fault('kubernetes-denied'));
                };
              },
            }),
    });
    const card = await harness.ask(ask);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain('Run the same command again to write the value.');
    expect((await harness.ask(ask)).state).toBe('success');
    expect(valueIn(harness)).toMatch(/^[A-Za-z0-9]{32}$/);
  });
});

describe('refused before anything is written:', () => {
  test.each([
    [
      'a name that exists in the cluster',
      'secret new media/jellyfin api-key --category application',
      'api-key already exists in kv/media/jellyfin',
    ],
    [
      'a path that exists in Vault',
      'secret new home/smtp password --category application',
      'kv/home/smtp already exists in Vault (version 7)',
    ],
    ['no property', 'secret new media/jellyseerr --category application', 'KEYS must be specified'],
    [
      'a name without a namespace',
      'secret new jellyseerr api-key --category application',
      'A new secret needs a namespace and a name',
    ],
    [
      'an invalid name',
      'secret new media/Foo_Bar api-key --category application',
      'after the slash is not a valid Kubernetes name',
    ],
    ['a certificate without names', 'secret new media/web --category certificate', '--dns must be specified'],
    [
      'a value that is easy to guess',
      'secret new media/jellyseerr pin --category application --kind digits --length 4',
      'bits of entropy',
    ],
    [
      'a property of a certificate',
      'secret new media/web tls.key --category certificate --dns web.example.org',
      'KEYS can’t be used when --category is certificate',
    ],
    [
      'a DNS name of an application',
      'secret new media/jellyseerr api-key --category application --dns web.example.org',
      '--dns can’t be used when --category is application',
    ],
    [
      'an alphabet of what has none',
      'secret new media/jellyseerr api-key --category application --kind hex --alphabet symbols',
      '--alphabet can’t be used when --kind is hex',
    ],
  ])('%s', async (_what, line, why) => {
    const harness = openGitHarness();
    harness.vault.put('home/smtp', { password: 'x' });
    const card = await harness.ask(line);
    expect(card.state).toBe('failure');
    expect(JSON.stringify(card)).toContain(why);
    expect(harness.vault.writes).toEqual([]);
    expect(harness.gitHost.did).toEqual([]);
  });

  test('a file with an unusual name does not block a proposal', async () => {
    const harness = openGitHarness();
    harness.gitHost.put('kubernetes/apps/media/jellyseerr/app/my notes.yaml', 'kind: ConfigMap\n');
    harness.gitHost.put('kubernetes/apps/media/jellyfin/app/größe.yaml', 'kind: ConfigMap\n');
    expect((await harness.ask(ask)).state).toBe('waiting');
  });

  test('a second request for the same name', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    const card = await harness.ask(ask, admin);
    expect(JSON.stringify(card)).toContain(
      '@robin has already requested a change to media/jellyseerr in pull request #1',
    );
  });

  test('a user without the permission', async () => {
    const harness = openGitHarness();
    const card = await harness.ask(ask, mediaPerson);
    expect(JSON.stringify(card)).toContain('ou don’t have permission to add or edit secrets');
    expect(harness.vault.writes).toEqual([]);
  });
});
