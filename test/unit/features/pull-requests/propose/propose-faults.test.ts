import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { CrashInjector } from '../../../../support/crash-injector.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { gitHostFault } from '../../../../support/fake-git-host.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';
import { signed } from '../../../../support/records.ts';
import { until } from '../../../../support/until.ts';

/* What can go wrong with a repository and its Git host: each problem is reported, and nothing is left half done. */

const ask = 'secret new media/jellyseerr api-key --category application';
const folder = 'kubernetes/apps/media/jellyseerr/app';
const lastOf = (harness: GitHarness): Card => harness.messages.at(-1)?.at(-1) as Card;

describe('nothing is written if', () => {
  test.each<[what: string, path: string, text: string, line: string, words: string]>([
    [
      'the list of a kustomization can’t be edited',
      `${folder}/kustomization.yaml`,
      'resources: &all\n  - ./helmrelease.yaml\ncopies: *all\n',
      ask,
      'kustomization.yaml',
    ],
    [
      '.sops.yaml is broken',
      '.sops.yaml',
      'creation_rules: [\n',
      'secret new media/jellyseerr token --category bootstrap',
      '.sops.yaml',
    ],
    [
      '.sops.yaml has an invalid recipient',
      '.sops.yaml',
      'creation_rules:\n  - age: age1nobody\n',
      'secret new media/jellyseerr token --category bootstrap',
      'age1nobody',
    ],
    [
      '.sops.yaml has an invalid pattern',
      '.sops.yaml',
      'creation_rules:\n  - path_regex: "("\n    age: age1nobody\n',
      'secret new media/jellyseerr token --category bootstrap',
      'path_regex',
    ],
  ])('%s', async (_what, path, text, line, words) => {
    const harness = openGitHarness();
    harness.gitHost.put(path, text);
    const card = await harness.ask(line);
    expect(card.state).toBe('failure');
    expect(JSON.stringify(card)).toContain(words);
    expect(harness.vault.writes).toEqual([]);
    expect(harness.gitHost.did).toEqual([]);
  });

  test('the Git host limits the rate of requests', async () => {
    const harness = openGitHarness();
    harness.gitHost.fails.set('head', [gitHostFault('forge-rate-limited')]);
    const card = await harness.ask(ask);
    expect(card.state).toBe('failure');
    expect(JSON.stringify(card)).toContain('The Git host said forge-rate-limited');
    expect(harness.vault.writes).toEqual([]);
    expect(harness.gitHost.did).toEqual([]);
  });
});

test('a rate limit in the middle of a proposal is waited out', async () => {
  const harness = openGitHarness();
  harness.gitHost.fails.set('commit', [gitHostFault('forge-rate-limited')]);
  harness.gitHost.fails.set('setStatus', [gitHostFault('forge-rate-limited')]);
  expect(plainText((await harness.ask(ask)).title)).toContain('waiting for approval');
  expect(harness.gitHost.did.filter((each) => each.startsWith('open'))).toEqual(['open #1']);
});

test('a merge keeps what others changed on the base branch meanwhile', async () => {
  const harness = openGitHarness();
  await harness.ask(ask);
  harness.gitHost.put('README.md', '# Moved\n');
  harness.gitHost.approve('kim');
  const commit = harness.gitHost.merge(1);
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
  await harness.follow(() => lastOf(harness).state === 'success');
  expect(JSON.stringify(lastOf(harness).steps)).toContain(`as ${commit.slice(0, 7)}`);
  expect(harness.gitHost.fileAt('main', 'README.md')).toBe('# Moved\n');
});

test('a proposal survives a Vault leader election', async () => {
  let refusals = 2;
  const harness = openGitHarness({
    through: (port, target) =>
      port !== 'vault'
        ? target
        : new Proxy(target, {
            get: (of, key) => {
              const member: unknown = Reflect.get(of, key, of);
              if (typeof member !== 'function') return member;
              return (...given: unknown[]): unknown => {
                if (key === 'create' && refusals > 0) {
                  refusals -= 1;
                  return Promise.reject(fault('vault-sealed'));
                }
                return member.apply(of, given);
              };
            },
          }),
  });
  await harness.ask(ask);
  harness.gitHost.merge(1);
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
  await harness.follow(() => lastOf(harness).state === 'success');
  expect(refusals).toBe(0);
  expect(harness.vault.secrets.get('media/jellyseerr')?.versions).toHaveLength(1);
});

test('a proposal that several pods in turn had to abandon is given up, and leaves no branch', async () => {
  const injector = new CrashInjector({ name: 'forge commit', time: 1 }, 'die after', () => undefined);
  const first = openGitHarness({ through: injector.through });
  void first.ask('secret new media/jellyseerr api-key --category application').catch(() => undefined);
  await until('it dies', () => injector.isDead);
  expect(first.gitHost.branches()).toHaveLength(2);
  const lease = [...first.leases.stored.values()].find(({ name }) => name.startsWith('op-')) ?? expect.fail();
  const entry = { ...JSON.parse(lease.annotations['chatelaine.dev/record'] ?? ''), takenOver: 10 };
  first.leases.stored.set(lease.name, signed({ ...lease, owner: '' }, 'journal', entry));
  first.gitHost.fails.set('deleteBranch', [gitHostFault('forge-unreachable')]);
  const last = openGitHarness({ over: first });
  await until('it has ended', () => last.messages.at(-1)?.at(-1)?.state === 'failure');
  await last.operations.close();
  expect(last.gitHost.branches()).toEqual(['main']);
});
