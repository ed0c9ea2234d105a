import { describe, expect, test, vi } from 'vitest';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { VaultPath } from '../../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../../src/core/ports/secret-sync.ts';
import { remindDeletedPaths } from '../../../../src/features/pull-requests/watch/destroy-reminder.ts';
import { pathsLastReadBy } from '../../../../src/features/unread-paths/exports.ts';
import { deletedPathRecords } from '../../../../src/workflows/proposals/deleted-paths.ts';
import { externalSecret, objectName } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { type GitHarness, openGitHarness, readByName, readWhole } from '../../../support/git-harness.ts';
import { mediaPerson, shownText } from '../../../support/harness.ts';
import { openLoss } from '../../../support/lost-data.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { recordsIn } from '../../../support/records.ts';
import { until } from '../../../support/until.ts';

const ask = 'secret remove media/plex --confirm';
const folder = 'kubernetes/apps/media/plex/app';
const lastOf = (harness: GitHarness): Card => harness.messages.at(-1)?.at(-1) as Card;
const stepsOf = (card: Card): readonly string[] =>
  (card.steps ?? []).map(({ state, text }) => `${state} ${plainText(text)}`);
const branchOf = (harness: GitHarness): string =>
  harness.gitHost.branches().find((each) => each !== 'main') ?? '';
const isDeleted = (harness: GitHarness): boolean =>
  harness.vault.secrets.get('media/plex')?.deleted.has(7) === true;

/** A harness in which only `media/plex` reads its own path. */
function open(options: Parameters<typeof openGitHarness>[0] = {}): GitHarness {
  const harness = openGitHarness(options);
  harness.vault.put('media/plex', { claim: 'x' });
  harness.cluster.add(externalSecret('media/plex', ['media/plex']));
  return harness;
}

/** Merges the pull request, and prunes like Flux. */
function merge(harness: GitHarness): void {
  harness.gitHost.merge(1);
  harness.cluster.external.delete('media/plex');
}

describe('removing a secret', () => {
  test('first shows what would change, and changes nothing', async () => {
    const harness = open();
    const card = await harness.ask('secret remove media/plex');
    expect(card.state).toBe('info');
    expect(plainText(card.title)).toContain('Nothing has changed yet');
    expect(card.actions?.[0]?.command.line).toMatch(/^secret remove media\/plex --confirm --plan \w+$/);
    expect(JSON.stringify(card.fields)).toContain(
      `${folder}/externalsecret.yaml, ${folder}/kustomization.yaml`,
    );
    expect([harness.vault.writes, harness.gitHost.did]).toEqual([[], []]);
  });

  test('is refused if the repository is too large to search for other uses of the path', async () => {
    const harness = open();
    harness.gitHost.putAll(
      Object.fromEntries(Array.from({ length: 2001 }, (_, at) => [`other/${at}.yaml`, ''])),
    );
    expect(shownText(await harness.ask(ask))).toContain('more than 2000 YAML files');
    expect([harness.vault.writes, harness.gitHost.did]).toEqual([[], []]);
  });

  test('removes its file from Git, and after the merge its path from Vault', async () => {
    const harness = open();
    const card = await harness.ask(ask);
    expect(plainText(card.title)).toBe('Remove media/plex: waiting for approval');
    expect(harness.gitHost.fileAt(branchOf(harness), `${folder}/externalsecret.yaml`)).toBeUndefined();
    expect(harness.gitHost.fileAt(branchOf(harness), `${folder}/kustomization.yaml`)).not.toContain(
      'externalsecret',
    );
    expect(harness.vault.writes).toEqual([]);
    merge(harness);
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(plainText(lastOf(harness).title)).toBe('media/plex has been removed');
    expect(stepsOf(lastOf(harness)).at(-1)).toMatch(
      /^done deleted kv\/media\/plex \(v7\) from Vault\. You can restore it until \d{4}-/,
    );
    expect(isDeleted(harness)).toBe(true);
    expect(harness.vault.writes).toEqual(['delete media/plex 1,2,3,4,5,6,7']);
  });

  test('deletes nothing at a path that it reads only in the cluster, because someone redirected it', async () => {
    const harness = open();
    harness.vault.put('security/door', { code: 'x' });
    harness.cluster.add(externalSecret('media/plex', ['security/door']));
    await harness.ask(ask);
    merge(harness);
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(harness.vault.writes).toEqual([]);
  });

  test.each([
    [
      'another ExternalSecret reads it',
      (harness: GitHarness) => harness.cluster.add(externalSecret('home/board', ['find:media'])),
      'it is still referenced by home/board',
    ],
    [
      'an ExternalSecret names it whose store has another address',
      (harness: GitHarness) => harness.cluster.otherReaders.push(objectName('home/elsewhere')),
      'it is still referenced by home/elsewhere',
    ],
    [
      'a workload reads it without External Secrets',
      ({ cluster }: GitHarness) => {
        cluster.unverifiable = [
          { kind: 'Deployment', ...objectName('shop/web'), reason: { code: 'agent-reads' } },
        ];
      },
      'Deployment shop/web may still read it',
    ],
    [
      'a reader appears after the repository was searched',
      ({ vault, cluster }: GitHarness) => {
        const metadata = vault.metadata.bind(vault);
        vault.metadata = (path) => {
          cluster.add(externalSecret('home/late', ['media/plex']));
          return metadata(path);
        };
      },
      'it is still referenced by home/late',
    ],
    [
      'someone has written to it since',
      ({ vault }: GitHarness) => vault.overwrite('media/plex', { claim: 'y' }),
      'v8 was written after the removal was requested. If nothing needs that value, delete the path in Vault yourself',
    ],
    [
      'a file that may refer to it can’t be read',
      (harness: GitHarness) =>
        harness.gitHost.put('kubernetes/chart.yaml', 'key: {{ .Values.folder }}/plex\n'),
      'kubernetes/chart.yaml on main can’t be read, and may refer to it',
    ],
    [
      'another file in Git refers to it',
      (harness: GitHarness) =>
        harness.gitHost.put('kubernetes/other.yaml', readByName.replaceAll('media/jellyfin', 'media/plex')),
      'it is still referenced by kubernetes/other.yaml on main',
    ],
  ])('leaves its path in Vault if %s', async (_what, change, why) => {
    const harness = open();
    await harness.ask(ask);
    merge(harness);
    change(harness);
    await harness.follow(() => plainText(lastOf(harness).title).includes('has been removed'));
    expect(lastOf(harness).state).toBe('warning');
    expect(stepsOf(lastOf(harness)).at(-1)).toBe(
      `unverifiable didn’t delete kv/media/plex from Vault, because ${why}`,
    );
    expect(harness.vault.writes).toEqual([]);
  });

  test.each([
    ['becomes the last reader of its path', [], ['media/plex']],
    ['doesn’t displace a reader with its name in another namespace', ['home/plex'], []],
  ])('%s', async (_what, others, paths) => {
    const harness = open();
    await harness.ask(ask);
    merge(harness);
    for (const name of others) harness.cluster.add(externalSecret(name, ['media/plex']));
    await harness.follow(() => plainText(lastOf(harness).title).includes('has been removed'));
    const source = {
      ...harness.view,
      records: recordsIn(harness.leases),
      call: { signal: timeoutSignal(10_000) },
    };
    expect(await pathsLastReadBy(source, objectName('media/plex'))).toEqual(paths);
  });

  test.each([
    ['media/plex', true],
    ['media/pruned', false],
    ['staging:media/plex', false],
  ])('with an app that ExternalSecret %s left behind, the path is deleted: %s', async (target, expected) => {
    const harness = open();
    await harness.ask(ask);
    merge(harness);
    const reason = { code: 'secret-orphaned', secret: 'plex', target };
    harness.cluster.unverifiable = [{ kind: 'Deployment', ...objectName('media/plex'), reason }];
    await harness.follow(() => plainText(lastOf(harness).title).includes('has been removed'));
    expect(isDeleted(harness)).toBe(expected);
  });

  test('changes nothing if its proposal is closed', async () => {
    const harness = open();
    await harness.ask(ask);
    await harness.gitHost.closeProposal(1);
    await harness.follow(() => plainText(lastOf(harness).title).includes('media/plex was not removed'));
    expect(harness.vault.writes).toEqual([]);
  });

  test('sends one reminder after the grace period, unless someone restored it', async () => {
    for (const since of ['nothing', 'restored', 'leaked']) {
      const isBack = since === 'restored';
      const harness = open({ graceDays: 0 });
      await harness.ask(ask);
      merge(harness);
      await harness.follow(() => lastOf(harness).state === 'success');
      if (isBack) harness.vault.store.mark('media/plex', [7], 'undeleted', 'somebody');
      if (since === 'leaked')
        harness.vault.store.entry('media/plex').custom['chatelaine-leaked-unlisted'] =
          `v7:${new Date().toISOString()}`;
      const shown: Card[] = [];
      const stop = new AbortController();
      const running = remindDeletedPaths({
        deletedPaths: deletedPathRecords(recordsIn(harness.leases)),
        operations: harness.operations,
        vault: harness.vault,
        surface: { show: async (_place, card) => (shown.push(card), { message: '0' }) },
        role: () => 'leader',
        clock: systemClock,
        log: silentLog,
        intervalMs: 5,
      }).run(stop.signal);
      const left = (): boolean =>
        [...harness.leases.stored.keys()].some((name) => name.startsWith('deleted-path-'));
      await until('it is forgotten', () => !left());
      stop.abort();
      await running;
      expect(shown.map(({ title }) => title)).toEqual(
        isBack ? [] : ['kv/media/plex can now be permanently deleted'],
      );
      const text = plainText(shown[0]?.lines?.flat() ?? []);
      if (!isBack) expect(text).toContain('bao kv metadata delete -mount=kv media/plex');
      expect(text.includes('were reported as leaked')).toBe(since === 'leaked');
    }
  });
});

test('nobody is told to destroy a path while Vault may have lost data', async () => {
  const harness = open({ graceDays: 0 });
  await harness.ask(ask);
  merge(harness);
  await harness.follow(() => lastOf(harness).state === 'success');
  harness.cluster.external.delete('media/plex');
  const advice = async () =>
    shownText(await harness.ask('secret new media/other token --path media/plex --dry-run'));
  expect(await advice()).toContain('kv metadata delete');
  await openLoss(harness);
  expect(await advice()).toContain('Choose another name.');
  expect(await advice()).not.toContain('kv metadata delete');

  const [show, stop] = [vi.fn(), new AbortController()];
  const asked = vi.spyOn(harness.operations, 'permitDeletion');
  const running = remindDeletedPaths({
    ...harness,
    deletedPaths: deletedPathRecords(recordsIn(harness.leases)),
    surface: { show },
    role: () => 'leader',
    clock: systemClock,
    log: silentLog,
    intervalMs: 5,
  }).run(stop.signal);
  await until('the reminder is tried again', () => asked.mock.calls.length > 1);
  stop.abort();
  await running;
  expect(show).not.toHaveBeenCalled();
});

test('a reminder that fails does not block others, and one that Slack will never accept is dropped', async () => {
  const harness = open();
  const retired = deletedPathRecords(recordsIn(harness.leases));
  const record = (id: string, path: string) => ({
    id,
    requestId: id,
    actor: { id: 'U1', name: 'robin', surface: 'slack' as const },
    replyTo: { channel: id },
    target: 'media/plex',
    path: VaultPath.parse(path),
    version: 7,
    at: '2026-01-01T00:00:00.000Z',
    until: '2026-01-31T00:00:00.000Z',
  });
  const call = { signal: timeoutSignal(5_000), requestId: 'x' };
  for (const id of ['aaaaaaaa', 'bbbbbbbb', 'cccccccc']) {
    harness.vault.put(`media/${id}`, { claim: 'x' });
    await harness.vault.deleteVersions(VaultPath.parse(`media/${id}`), [1, 2, 3, 4, 5, 6, 7]);
    await retired.keep(record(id, `media/${id}`), call);
  }
  const told: string[] = [];
  const stop = new AbortController();
  const running = remindDeletedPaths({
    deletedPaths: retired,
    operations: harness.operations,
    vault: harness.vault,
    surface: {
      async show(place) {
        const channel = String(place['channel']);
        told.push(channel);
        if (channel === 'aaaaaaaa') throw fault('slack-unreachable');
        if (channel === 'bbbbbbbb') throw fault('slack-refused');
        return { message: '0' };
      },
    },
    role: () => 'leader',
    clock: systemClock,
    log: silentLog,
    intervalMs: 60_000,
  }).run(stop.signal);
  await until('the last reminder is sent', () => told.includes('cccccccc'));
  await until('two are forgotten', () => {
    const left = [...harness.leases.stored.keys()].filter((name) => name.startsWith('deleted-path-'));
    return left.join() === 'deleted-path-aaaaaaaa';
  });
  stop.abort();
  await running;
});

describe('removing a key', () => {
  const both = readByName.replace(
    '        property: api-key\n',
    '        property: api-key\n    - secretKey: old\n      remoteRef:\n        key: kv/data/media/jellyfin\n        property: old\n',
  );

  test('removes its entry from Git, and leaves its value in Vault', async () => {
    const harness = openGitHarness();
    harness.gitHost.put('kubernetes/apps/media/jellyfin/app/externalsecret.yaml', both);
    harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#old']));
    const card = await harness.ask('secret remove media/jellyfin old --confirm');
    expect(plainText(card.title)).toBe('Remove “old” from media/jellyfin: waiting for approval');
    expect(
      harness.gitHost.fileAt(branchOf(harness), 'kubernetes/apps/media/jellyfin/app/externalsecret.yaml'),
    ).toBe(readByName);
    harness.gitHost.merge(1);
    harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key']));
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(stepsOf(lastOf(harness)).at(-1)).toBe('done ExternalSecret media/jellyfin no longer reads old');
    expect(JSON.stringify(lastOf(harness).lines)).toContain('The value will not be deleted from Vault');
    expect(harness.vault.writes).toEqual([]);
  });

  const whole = readWhole.replace('        PLEX_CLAIM', '        PLEX_OLD: "{{ .old }}"\n        PLEX_CLAIM');
  const plex = (
    takes: readonly string[] | undefined,
    settled: boolean,
    more: Partial<SyncedSecret> = {},
  ): SyncedSecret =>
    externalSecret('media/plex', ['media/plex'], {
      ...(takes === undefined ? {} : { template: { takes, settled } }),
      ...more,
    });

  /**
   * Removes a key from an ExternalSecret that reads its whole path. `seen` is the cluster state
   * after the merge.
   */
  async function mergeWhole(...seen: readonly SyncedSecret[]): Promise<readonly string[]> {
    const harness = openGitHarness();
    harness.gitHost.put(`${folder}/externalsecret.yaml`, whole);
    harness.vault.put('media/plex', { claim: 'x', old: 'y' });
    harness.cluster.add(plex(['old', 'claim'], true));
    await harness.ask('secret remove media/plex old --confirm');
    expect(harness.gitHost.fileAt(branchOf(harness), `${folder}/externalsecret.yaml`)).toBe(readWhole);
    harness.gitHost.merge(1);
    const ended = harness.follow(() => ['success', 'warning'].includes(lastOf(harness).state));
    for (const each of seen) {
      await until('it is waited for', () => /… waiting for/.test(shownText(lastOf(harness))));
      harness.cluster.add(each);
    }
    await ended;
    return stepsOf(lastOf(harness)).slice(-1);
  }

  test('is verified once the Secret was built from a template without it', async () => {
    expect(await mergeWhole(plex(['claim'], false), plex(['claim'], true))).toEqual([
      'done ExternalSecret media/plex rendered its Secret from a template without old',
    ]);
  });

  test.each([
    ['its template may take everything', plex(undefined, false)],
    ['its Secret can’t change', plex(['claim'], true, { unverifiable: [{ code: 'target-immutable' }] })],
    ['it is read only once', plex(['claim'], false, { unsyncable: { code: 'created-once' } })],
  ])('can’t be verified if %s', async (_why, seen) => {
    expect(await mergeWhole(seen)).toEqual([
      'unverifiable ExternalSecret media/plex reads a whole path, so the removal from its Secret can’t be verified',
    ]);
  });

  test('is refused for the last key', async () => {
    const harness = openGitHarness();
    const card = await harness.ask('secret remove media/jellyfin api-key --confirm');
    expect(JSON.stringify(card)).toContain('would have no keys left');
    expect(JSON.stringify(card)).toContain('"/secret remove media/jellyfin"');
    expect(harness.gitHost.did).toEqual([]);
  });
});

test('removing needs a separate permission', async () => {
  const card = await open().ask(ask, mediaPerson);
  expect(JSON.stringify(card)).toContain('ou don’t have permission to remove secrets');
});

describe('without a category', () => {
  const line = 'secret remove media/site --confirm';
  const certificate = 'secret new media/site --dns site.example.org';
  const file = 'secret new media/site token --category bootstrap';

  async function withMerged(added: string): Promise<GitHarness> {
    const harness = open();
    harness.gitHost.put('kubernetes/apps/media/site/app/kustomization.yaml', 'resources: []\n');
    expect(shownText(await harness.ask(added))).toContain('for approval');
    harness.gitHost.merge(1);
    // The last resource of a directory can't be removed.
    const own = added === file ? 'secret.sops.yaml' : 'certificate.yaml';
    harness.gitHost.putAll({
      'kubernetes/apps/media/site/app/kustomization.yaml': `resources:\n  - ./${own}\n  - ./service.yaml\n`,
      'kubernetes/apps/media/site/app/service.yaml':
        'apiVersion: v1\nkind: Service\nmetadata:\n  name: site\n',
    });
    return harness;
  }

  test.each([
    ['certificate', certificate],
    ['bootstrap', file],
  ])('finds the category %s, and asks in spite of --confirm', async (category, added) => {
    const card = await (await withMerged(added)).ask(line);
    expect(shownText(card)).toContain(`secret remove media/site --category ${category} --confirm`);
  });

  test('says that a certificate’s private key stays, and how to delete it', async () => {
    const harness = open();
    harness.gitHost.putAll({
      'kubernetes/apps/media/site/app/kustomization.yaml':
        'resources:\n  - ./certificate.yaml\n  - ./service.yaml\n',
      'kubernetes/apps/media/site/app/service.yaml':
        'apiVersion: v1\nkind: Service\nmetadata:\n  name: site\n',
      'kubernetes/apps/media/site/app/certificate.yaml':
        'apiVersion: cert-manager.io/v1\nkind: Certificate\nmetadata:\n  name: site\nspec:\n  secretName: site-tls\n',
    });
    const advice = /the private key stays.* kubectl delete secret site-tls -n media/;
    const preview = await harness.ask('secret remove media/site');
    expect(wordsOf(preview)).toMatch(advice);
    await harness.ask(preview.actions[0].command);
    const body = harness.gitHost.texts.findLast((each) => each.includes('Before you approve'));
    expect(body).toContain('the private key stays');
    expect(body).not.toContain('Vault');
    harness.gitHost.merge(1);
    await harness.follow(() => harness.replies.size > 0);
    expect(wordsOf(lastOf(harness))).toContain('media/site has been removed');
    expect(wordsOf(lastOf(harness))).toMatch(advice);
  });

  test('doesn’t offer the namesake of an ExternalSecret that is only in the cluster', async () => {
    const harness = await withMerged(certificate);
    harness.cluster.add(externalSecret('media/site', ['media/site']));
    expect(await harness.ask(line)).toMatchObject({ state: 'failure' });
  });

  test('doesn’t choose between a Certificate and a file', async () => {
    const harness = await withMerged(file);
    harness.gitHost.putAll({
      'kubernetes/apps/media/site/app/certificate.yaml':
        'apiVersion: cert-manager.io/v1\nkind: Certificate\nmetadata:\n  name: site\nspec:\n  secretName: site-tls\n',
    });
    expect(shownText(await harness.ask(line))).toContain('Both a Certificate and an encrypted Secret');
  });
});

describe('a database that takes a login from the secret', () => {
  function withDatabase(password: string): GitHarness {
    const harness = open();
    harness.vault.put('media/plex', { claim: 'x', other: 'y' });
    const database = { kind: 'Cluster', ...objectName('media/plex-db'), user: 'app' };
    harness.cluster.databases.push({
      ...database,
      reader: objectName('media/plex'),
      password: [password],
      username: [],
    });
    return harness;
  }

  test.each(['media/plex', 'media/plex claim'])('is named by remove %s', async (what) => {
    const harness = withDatabase('claim');
    harness.gitHost.put(
      `${folder}/externalsecret.yaml`,
      readWhole.replace('PLEX_CLAIM', 'OTHER: "{{ .other }}"\n        PLEX_CLAIM'),
    );
    const preview = await harness.ask(`secret remove ${what}`);
    expect(wordsOf(preview)).toContain('The login of user app in Cluster media/plex-db comes from');
    expect(preview.fields.at(-1).value).toContain('Cluster media/plex-db');
    await harness.ask(preview.actions[0].command);
    expect(harness.gitHost.texts.join()).toContain('Cluster media/plex');
  });

  test('isn’t named if it reads another key', async () => {
    const harness = withDatabase('other');
    harness.gitHost.put(
      `${folder}/externalsecret.yaml`,
      readWhole.replace('PLEX_CLAIM', 'OTHER: "{{ .other }}"\n        PLEX_CLAIM'),
    );
    const words = wordsOf(await harness.ask('secret remove media/plex claim'));
    expect(words).toContain('Nothing has changed yet');
    expect(words).not.toContain('plex-db');
  });

  test('is unknown if the databases can’t be listed', async () => {
    const harness = open();
    vi.spyOn(harness.cluster, 'databaseUsers').mockRejectedValue(fault('kubernetes-unreachable'));
    expect(wordsOf(await harness.ask('secret remove media/plex'))).toContain(
      'Check that no database takes a login',
    );
  });
});
