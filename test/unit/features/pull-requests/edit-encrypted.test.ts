import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { talosRecipient } from '../../../../playground/git-host/sops-files.ts';
import { createEncrypter } from '../../../../src/adapters/clients/sops/write-secret.ts';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { BranchName } from '../../../../src/core/names/git.ts';
import { KeyName, ResourceName } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { LeakedObjects } from '../../../../src/keys/leaks/leaked-objects.ts';
import { objectName } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { gitSource, kustomization, sightOf } from '../../../support/flux-objects.ts';
import { type GitHarness, openGitHarness } from '../../../support/git-harness.ts';
import { admin, shownText } from '../../../support/harness.ts';
import { recordsIn, signed } from '../../../support/records.ts';

/* An existing encrypted file: a person changes it with sops and opens the pull request, and the bot follows that. */

const call = { signal: new AbortController().signal, requestId: 'test' };
const file = 'kubernetes/apps/media/jellyseerr/app/secret.sops.yaml';
const ask = 'secret new media/jellyseerr smtp --category bootstrap';
const lastOf = (harness: GitHarness): Card => harness.messages.at(-1)?.at(-1) as Card;
const titleOf = (harness: GitHarness): string => plainText(lastOf(harness).title);

async function encrypted(
  harness: GitHarness,
  names: readonly string[],
  value = 'x',
  recipient?: string,
): Promise<string> {
  const encrypter = createEncrypter({ random: randomBytes, clock: systemClock });
  const rules = harness.gitHost.fileAt('main', '.sops.yaml') ?? '';
  const values = new Map(names.map((name) => [KeyName.parse(name), new SecretValue(value)]));
  return encrypter.encryptSecret(
    { name: ResourceName.parse('jellyseerr'), type: 'Opaque', labels: {}, values, substituted: false },
    {
      ...encrypter.ruleFor({ path: '.sops.yaml', text: rules }, file),
      ...(recipient && { recipients: [recipient] }),
    },
  );
}

async function withFile(options: { readonly expiryDays?: number } = {}): Promise<GitHarness> {
  const harness = openGitHarness(options);
  harness.gitHost.put(file, await encrypted(harness, ['token']));
  const list = file.replace('secret.sops', 'kustomization');
  harness.gitHost.put(list, `${harness.gitHost.fileAt('main', list)}  - ./secret.sops.yaml\n`);
  return harness;
}

/** Simulates a user's edit with git and sops, on the branch that the message names. */
function push(harness: GitHarness, text: string): BranchName {
  const [, branch = ''] = /switch -c (\S+)/.exec((harness.messages[0] ?? []).map(shownText).join()) ?? [];
  const name = BranchName.parse(branch);
  harness.gitHost.pushTo(name, file, text);
  return name;
}

async function proposed(harness: GitHarness, by = 'robin'): Promise<BranchName> {
  await harness.ask(ask);
  const branch = push(harness, await encrypted(harness, ['token', 'smtp']));
  await harness.follow(() => titleOf(harness).endsWith('open the pull request'));
  harness.gitHost.openBy(by, branch, 'Change it');
  await harness.follow(() => titleOf(harness).includes('waiting for approval'));
  return branch;
}

async function approve(harness: GitHarness, by: string, branch: BranchName): Promise<void> {
  const head = await harness.gitHost.head(branch);
  if (head === undefined) throw new Error('no branch');
  harness.gitHost.approve(by, head);
}

async function inClear(harness: GitHarness): Promise<string> {
  const good = await encrypted(harness, ['token', 'smtp']);
  return good.replace(/smtp: ENC\[.*\]/, 'smtp: in-clear-7f12');
}

/** Flux has applied the file before. */
function applied(harness: GitHarness): void {
  const inventory = [{ group: '', kind: 'Secret', ...objectName('media/jellyseerr') }];
  const path = 'kubernetes/apps/media/jellyseerr/app';
  harness.flux.sight = sightOf(
    [
      kustomization('flux-system/jellyseerr', {
        path,
        targetNamespace: 'media',
        decryption: { provider: 'sops' },
        inventory,
      }),
    ],
    [gitSource('flux-system/home-ops')],
  );
}

async function statusOf(harness: GitHarness, branch: BranchName): Promise<string | undefined> {
  const head = await harness.gitHost.head(branch);
  return harness.gitHost.statusOf(head ?? '', 'chatelaine/second-person');
}

describe('a change to an existing encrypted file', () => {
  test('is left to a person: the message shows the commands, and the bot changes nothing', async () => {
    const harness = await withFile();
    const card = await harness.ask(`${ask} --reason mail`);
    const text = shownText(card);
    expect(plainText(card.title)).toBe(
      'Change “smtp” in media/jellyseerr: waiting for someone to edit the file',
    );
    expect(text).toMatch(
      /git fetch origin && git switch -c (chatelaine\/edit-media-jellyseerr-\w+) origin\/main/,
    );
    expect(text).toContain(`sops edit ${file}`);
    expect(text).toMatch(
      /git commit -m 'Change smtp in media\/jellyseerr' \S+ && git push -u origin chatelaine\/edit-/,
    );
    expect(card.links).toEqual([
      {
        label: 'Open the pull request',
        url: expect.stringMatching(/\/compare\/main\.\.\.chatelaine\/edit-/),
      },
    ]);
    expect([harness.gitHost.did, harness.vault.writes]).toEqual([[], []]);
  });

  test('is tracked from its pull request to the cluster', async () => {
    const harness = await withFile();
    const branch = await proposed(harness);
    await approve(harness, 'kim', branch);
    await harness.follow(() => titleOf(harness).includes('approved by kim'));
    harness.gitHost.merge(1);
    applied(harness);
    await harness.follow(() => ['warning', 'success'].includes(lastOf(harness).state));
    expect(lastOf(harness).state, shownText(lastOf(harness))).toBe('success');
    expect(titleOf(harness)).toMatch(/^“smtp” in media\/jellyseerr has been updated/);
    expect(harness.gitHost.did.filter((did) => did.startsWith('open'))).toEqual([]);
    expect(harness.vault.writes).toEqual([]);
  });

  test('is not live before Flux has applied it, even though the Secret existed before', async () => {
    const harness = await withFile();
    await proposed(harness);
    harness.flux.outcome = {
      state: 'failed',
      what: 'flux-system/jellyseerr',
      reason: 'BuildFailed',
      message: 'MAC',
    };
    applied(harness);
    harness.gitHost.merge(1);
    await harness.follow(() => lastOf(harness).state === 'warning');
    expect(titleOf(harness)).toBe(
      'The change to “smtp” in media/jellyseerr is merged, but hasn’t taken effect yet',
    );
    expect(shownText(lastOf(harness))).toContain('Flux couldn’t apply flux-system/jellyseerr');
    expect(shownText(lastOf(harness))).toContain('not verified');
  });

  test.each([
    ['reverted', '2020', false, 'was merged, but then reverted'],
    ['reverted, and the Git host then fails', '2020', true, 'is reverted'],
    ['edited again', '2999', false, 'check that it still has your edit'],
  ])('is not live if Flux applies a commit in which it is %s', async (_, year, isHostDown, expected) => {
    const harness = await withFile();
    const { gitHost, flux } = harness;
    const later = gitHost.fileAt('main', file)?.replace(/(lastmodified: \D?)\d{4}/, `$1${year}`) ?? '';
    await proposed(harness);
    applied(harness);
    flux.apply = async () => {
      gitHost.put(file, later);
      const commit = await gitHost.head(gitHost.base);
      if (isHostDown) gitHost.fails.set('head', [fault('forge-unreachable')]);
      return { state: 'applied', commit };
    };
    gitHost.merge(1);
    await harness.follow(() => ['warning', 'success'].includes(lastOf(harness).state));
    expect(lastOf(harness).state).toBe('warning');
    expect(shownText(lastOf(harness))).toContain(expected);
    expect(shownText(lastOf(harness))).not.toContain('✓ Flux applied');
  });

  test('can’t be approved by the requester or by the pull request author', async () => {
    const harness = await withFile();
    const branch = await proposed(harness, 'kim');
    await approve(harness, 'kim', branch);
    await harness.follow(() => shownText(lastOf(harness)).includes('kim opened the pull request'));
    expect(await statusOf(harness, branch)).toBe('pending');
  });

  test('is reported as exposed after a plaintext push, even if the file was encrypted later', async () => {
    const harness = await withFile();
    await harness.ask(ask);
    push(harness, await inClear(harness));
    await harness.follow(() => lastOf(harness).state === 'warning');
    expect(shownText(lastOf(harness))).toContain('a value in the file is not encrypted');
    expect(shownText(lastOf(harness))).toContain('treat it as leaked');
    const branch = push(harness, await encrypted(harness, ['token', 'smtp']));
    harness.gitHost.openBy('robin', branch, 'Change it');
    await harness.follow(() => titleOf(harness).includes('waiting for approval'));
    expect(shownText(lastOf(harness))).toContain('treat it as leaked');
    expect(
      JSON.stringify([harness.messages, harness.log, [...harness.leases.stored.values()]]),
    ).not.toContain('in-clear-7f12');
  });

  test('loses its approval if plaintext is pushed later', async () => {
    const harness = await withFile();
    const branch = await proposed(harness);
    await approve(harness, 'kim', branch);
    await harness.follow(() => titleOf(harness).includes('approved by kim'));
    push(harness, await inClear(harness));
    await approve(harness, 'kim', branch);
    await harness.follow(() => lastOf(harness).state === 'warning');
    expect(titleOf(harness)).toContain('don’t merge the pull request');
    expect(await statusOf(harness, branch)).toBe('pending');
    await harness.gitHost.closeProposal(1);
    await harness.follow(() => titleOf(harness).includes('was not changed'));
    expect(shownText(lastOf(harness))).toContain('treat it as leaked');
  });

  test.each(['before', 'after'])(
    'replaces nothing if the new ciphertext is from another commit, made %s its branch',
    async (when) => {
      const harness = await withFile();
      const { gitHost } = harness;
      await harness.ask(ask);
      const [old, other] = [gitHost.fileAt('main', file), await encrypted(harness, ['token', 'smtp'])];
      if (when === 'before') gitHost.put(file, other);
      const branch = push(harness, `# rotated\n${when === 'before' ? other : old}`);
      gitHost.openBy('robin', branch, 'Change it');
      await approve(harness, 'kim', branch);
      await harness.follow(() => titleOf(harness).includes('approved by kim'));
      if (when === 'after') {
        // Git combines the two changes, and Gitea only reports where the branch began.
        const [beforeMerge, proposal] = [await gitHost.head(gitHost.base), gitHost.proposal.bind(gitHost)];
        gitHost.put(file, `# rotated\n${other}`);
        const mergeCommit = await gitHost.head(gitHost.base);
        gitHost.proposal = async (number) => ({
          ...(await proposal(number)),
          state: 'merged',
          mergeCommit,
          beforeMerge,
        });
      } else gitHost.merge(1);
      applied(harness);
      await harness.follow(() => ['warning', 'success'].includes(lastOf(harness).state));
      expect(shownText(lastOf(harness))).toContain('changed no encrypted value');
    },
  );

  test('is not to be combined by hand after a conflict', async () => {
    const harness = await withFile();
    await proposed(harness);
    harness.gitHost.conflict(1);
    harness.gitHost.put(file, await encrypted(harness, ['token']));
    await harness.follow(() => titleOf(harness).includes('conflict'));
    expect(shownText(lastOf(harness))).toContain('two versions of it can’t be combined');
  });

  test('keeps its branch after a close, because a person pushed it', async () => {
    const harness = await withFile();
    const branch = await proposed(harness);
    await harness.gitHost.closeProposal(1);
    await harness.follow(() => titleOf(harness).includes('was not changed'));
    expect(harness.gitHost.branches()).toContain(branch);
    expect(shownText(lastOf(harness))).toContain('The branch was not deleted');
  });

  test('is dropped if nobody opens a pull request in time', async () => {
    const harness = await withFile({ expiryDays: 0 });
    await harness.ask(ask);
    await harness.follow(async () => (await harness.proposals.list(call)).length === 0);
    expect(titleOf(harness)).toBe('“smtp” in media/jellyseerr was not changed');
  });

  test('is refused if the file was never encrypted', async () => {
    const harness = openGitHarness();
    harness.gitHost.put(
      file,
      'apiVersion: v1\nkind: Secret\nmetadata:\n  name: jellyseerr\nstringData:\n  token: x\n',
    );
    const text = shownText(await harness.ask(ask));
    expect(text).toContain('because the file is not encrypted with SOPS');
    expect(text).not.toContain('token: x');
  });
});

describe('an age key that is reported after the request', () => {
  const create = 'secret new media/jellyseerr token --category bootstrap';
  const ownRecipient = ({ gitHost }: GitHarness) => /age1\w+/.exec(gitHost.fileAt('main', '.sops.yaml'))[0];
  const report = (harness: GitHarness, role = ownRecipient(harness)) =>
    new LeakedObjects(recordsIn(harness.leases)).add(
      { kind: 'age-key', target: role, role, reportedAt: new Date().toISOString(), scopes: [], by: admin },
      call,
    );
  const hasEnded = (harness: GitHarness) => async () => (await harness.proposals.list(call)).length === 0;

  test('stops the push of a file that was already encrypted', async () => {
    const harness = openGitHarness();
    const list = harness.leases.list.bind(harness.leases);
    harness.leases.list = async (selector, each) => {
      const found = await list(selector, each);
      // The plan has now read the leaks.
      if (selector.value === 'leak' && found.length === 0) await report(harness);
      return found;
    };
    expect(shownText(await harness.ask(create))).toContain('whose age key has leaked');
    expect(harness.gitHost.did.filter((did) => /^(?:commit|open)/.test(did))).toEqual([]);
  });

  test('takes the approval from a new file', async () => {
    const harness = openGitHarness();
    await harness.ask(create);
    const { branch } = await harness.gitHost.proposal(1);
    await approve(harness, 'kim', branch);
    await harness.follow(() => titleOf(harness).includes('approved by kim'));
    await report(harness);
    await harness.follow(() => titleOf(harness).includes('don’t merge'));
    expect(await statusOf(harness, branch)).toBe('pending');
  });

  test('keeps the merge of a new file from being green', async () => {
    const harness = openGitHarness();
    await harness.ask(create);
    await report(harness);
    harness.gitHost.merge(1);
    applied(harness);
    await harness.follow(hasEnded(harness));
    expect(lastOf(harness).state).toBe('warning');
    expect(shownText(lastOf(harness))).toContain('treat the new value as leaked too');
  });

  test('blocks a pushed file that has gained its recipient', async () => {
    const harness = await withFile();
    await proposed(harness);
    await report(harness, talosRecipient);
    push(harness, await encrypted(harness, ['token', 'smtp'], 'x', talosRecipient));
    await harness.follow(() => titleOf(harness).includes('don’t merge'));
  });

  test('keeps a merge from being green that has only lost its recipient', async () => {
    const harness = await withFile();
    await proposed(harness);
    push(harness, await encrypted(harness, ['token', 'smtp'], 'x', talosRecipient));
    await report(harness);
    harness.gitHost.merge(1);
    applied(harness);
    await harness.follow(hasEnded(harness));
    expect(shownText(lastOf(harness))).toContain('treat the new value as leaked too');
  });

  test('may be in an unreadable record, which suspends the commands and the approval', async () => {
    const harness = await withFile();
    const setUnreadable = async () => {
      await report(harness, talosRecipient);
      const [name, lease] = [...harness.leases.stored].find(([each]) => each.includes('leak-'));
      harness.leases.stored.set(name, signed(lease, 'leak', { kind: 'newer' }));
      return () => harness.leases.stored.delete(name);
    };
    await harness.ask(ask);
    const repair = await setUnreadable();
    await harness.follow(() => titleOf(harness).includes('don’t edit the file yet'));
    expect(shownText(lastOf(harness))).not.toContain('sops edit');
    repair();
    const branch = push(harness, await encrypted(harness, ['token', 'smtp']));
    harness.gitHost.openBy('robin', branch, 'Change it');
    await approve(harness, 'kim', branch);
    await harness.follow(() => titleOf(harness).includes('approved by kim'));
    await setUnreadable();
    await harness.follow(() =>
      shownText(lastOf(harness)).includes('Can’t check whether an age key has leaked'),
    );
    expect(await statusOf(harness, branch)).toBe('pending');
  });

  test('stops the command that would create the Talos secrets', async () => {
    const harness = openGitHarness();
    harness.cluster.existing = ['media'];
    await report(harness);
    const text = shownText(await harness.ask('secret new talos/talsecret token --category bootstrap'));
    expect(text).toContain('whose age key has leaked');
  });
});

describe('a Secret that Flux needs before it can apply anything', () => {
  const path = 'bootstrap/github-deploy-key.sops.yaml';

  test('goes to bootstrap/, and after the merge the message explains how to apply it manually', async () => {
    const harness = openGitHarness();
    harness.cluster.existing = ['flux-system', 'media'];
    const rules = harness.gitHost.fileAt('main', '.sops.yaml') ?? '';
    harness.gitHost.put('.sops.yaml', rules.replace('kubernetes/apps/media', 'bootstrap'));
    await harness.ask('secret new flux-system/github-deploy-key token --category bootstrap');
    expect(harness.gitHost.did[0]).toBe(`commit ${path}`);
    harness.gitHost.merge(1);
    await harness.follow(() => titleOf(harness).includes('merged, but hasn’t taken effect yet'));
    expect(shownText(lastOf(harness))).toMatch(
      /git fetch origin refs\/heads\/main && .* sops decrypt .* kubectl apply/,
    );
  });
});

describe('Talos secrets', () => {
  const change = 'secret new talos/talsecret token --category bootstrap';

  test('must be generated with the Talos tool, which the refusal names', async () => {
    const harness = openGitHarness();
    harness.cluster.existing = ['media'];
    expect(shownText(await harness.ask(change))).toContain('talhelper gensecret | sops encrypt');
    expect(harness.gitHost.did).toEqual([]);
  });

  test('are edited manually, and a plaintext value is reported', async () => {
    const harness = openGitHarness();
    const path = 'talos/talsecret.sops.yaml';
    const sealed = 'ENC[AES256_GCM,data:eA==,iv:eA==,tag:eA==,type:str]';
    const text = `cluster:\n  id: ${sealed}\n  certs:\n    - ${sealed}\nsops:\n  mac: ${sealed}\n`;
    harness.gitHost.put(path, text);
    const card = await harness.ask(change);
    expect(shownText(card)).toContain(`sops edit ${path}`);
    const [, branch = ''] = /switch -c (\S+)/.exec(shownText(card)) ?? [];
    harness.gitHost.pushTo(BranchName.parse(branch), path, text.replace(`- ${sealed}`, '- in-clear-7f12'));
    await harness.follow(() => shownText(lastOf(harness)).includes('a value in the file is not encrypted'));
  });
});
