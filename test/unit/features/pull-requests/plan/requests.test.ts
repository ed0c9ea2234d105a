import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type GitHostStandIn, startGitHost } from '../../../../../playground/git-host/stand-in.ts';
import { connectGit, type GitAdapter } from '../../../../../src/adapters/clients/git/connect.ts';
import { type Request, Transport } from '../../../../../src/adapters/clients/http.ts';
import type { Call } from '../../../../../src/core/async/call.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { BranchName, RepositoryName } from '../../../../../src/core/names/git.ts';
import type { KeyName, Namespace, ResourceName, VaultPath } from '../../../../../src/core/names/names.ts';
import type { GitHost } from '../../../../../src/core/ports/git-host.ts';
import { snapshotAt } from '../../../../../src/features/pull-requests/plan/repository.ts';
import type { ManifestChange, RepositorySnapshot } from '../../../../../src/repository/manifests.ts';
import { objectName } from '../../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../../support/fake-flux.ts';
import { sendInRounds } from '../../../../support/send-in-rounds.ts';
import { manifests } from '../manifests/repository.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'r' };
const base = BranchName.parse('main');

const list = (entries: readonly string[]): string =>
  `kind: Kustomization\nresources:\n${entries.map((each) => `  - ./${each}\n`).join('')}`;
const object = (kind: string, name: string): string =>
  `---\napiVersion: v1\nkind: ${kind}\nmetadata:\n  name: ${name}\nspec: {}\n`;
const ten = Array.from({ length: 10 }, (_, index) => index);

/** A hundred apps in ten namespaces, all built by one Flux Kustomization. Every other app has an ExternalSecret. */
function hundredApps(): Record<string, string> {
  const files: Record<string, string> = { 'README.md': 'home\n' };
  for (const space of ten) {
    const folder = `kubernetes/apps/space-${space}`;
    files[`${folder}/kustomization.yaml`] = list(ten.map((app) => `app-${app}/app`));
    for (const app of ten) {
      const at = `${folder}/app-${app}/app`;
      const isOdd = app % 2 === 1;
      files[`${at}/kustomization.yaml`] = list([...(isOdd ? ['externalsecret.yaml'] : []), 'release.yaml']);
      files[`${at}/release.yaml`] = object('HelmRelease', `app-${app}`);
      if (isOdd) files[`${at}/externalsecret.yaml`] = object('ExternalSecret', `app-${app}`);
    }
  }
  return files;
}

let standIn: GitHostStandIn;
const open: GitAdapter[] = [];

beforeAll(async () => {
  standIn = await startGitHost({
    seed: {
      repository: 'owner/cluster',
      files: hundredApps(),
      bot: { login: 'chatelaine', token: 'bot-token' },
      required: [],
      author: 'owner',
    },
  });
});
afterAll(async () => {
  await Promise.all(open.map((each) => each.close()));
  await standIn.close();
});

/** A client with empty caches, and the rounds in which it sends its requests. */
function connect() {
  const { transport, rounds } = sendInRounds(new Transport());
  const adapter = connectGit({
    host: 'github',
    address: standIn.url,
    repository: RepositoryName.parse('owner/cluster'),
    base,
    label: 'chatelaine',
    people: new Map(),
    auth: { kind: 'token', read: () => 'bot-token' },
    clock: systemClock,
    version: '0',
    transport,
  });
  open.push(adapter);
  return { forge: adapter.gitHost, rounds };
}

/** Plans an ExternalSecret for one more app. */
async function plan(forge: GitHost): Promise<ManifestChange> {
  const head = (await forge.head(base, call)) ?? expect.fail('no base');
  const place: RepositorySnapshot = {
    ...snapshotAt(forge, new FakeFlux(), head, call),
    covering: () => ({ id: objectName('flux-system/apps'), path: './kubernetes/apps' }),
    buildersOf: async () => ['flux-system/apps'],
  };
  return manifests().newExternalSecret(place, {
    target: { namespace: 'space-3' as Namespace, name: 'app-4' as ResourceName },
    category: 'application',
    path: 'space-3/app-4' as VaultPath,
    keys: [{ key: 'api-key' as KeyName }],
  });
}

function countOf(rounds: readonly (readonly Request[])[]) {
  const urls = rounds.flat().map(({ url }) => url);
  const folders = urls.filter((url) => /\/contents\/(?:[^.]*)\?/.test(url));
  return {
    requests: urls.length,
    repeated: urls.length - new Set(urls).size,
    folders: folders.length,
    rounds: rounds.length,
    widest: Math.max(...rounds.map((round) => round.length)),
  };
}

describe('planning a new secret in a repository of a hundred apps', () => {
  // The branch, the tree, and everything that Flux builds: 110 kustomizations and 150 files.
  test('reads the tree once and each file once, eight at a time', async () => {
    const { forge, rounds } = connect();
    const { files, notes } = await plan(forge);
    expect(files.map(({ path }) => path)).toEqual([
      'kubernetes/apps/space-3/app-4/app/externalsecret.yaml',
      'kubernetes/apps/space-3/app-4/app/kustomization.yaml',
    ]);
    expect(notes).toEqual([]);
    expect(countOf(rounds)).toEqual({ requests: 262, repeated: 0, folders: 0, rounds: 36, widest: 8 });
  });

  test('reads each directory once if the host truncates the tree, and gives the same plan', async () => {
    const whole = await plan(connect().forge);
    standIn.faults.mostEntries = 100;
    const { forge, rounds } = connect();
    expect(await plan(forge)).toEqual(whole);
    standIn.faults.mostEntries = 100_000;
    expect(countOf(rounds)).toEqual({ requests: 375, repeated: 0, folders: 111, rounds: 53, widest: 8 });
  });

  test('caches the tree of a commit, but not its files', async () => {
    const { forge, rounds } = connect();
    await plan(forge);
    rounds.length = 0;
    await plan(forge);
    expect(rounds.flat().filter(({ url }) => url.includes('/git/trees/'))).toEqual([]);
    expect(countOf(rounds)).toMatchObject({ requests: 261, repeated: 0 });
  });
});
