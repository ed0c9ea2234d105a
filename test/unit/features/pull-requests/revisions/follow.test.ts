import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { gitHostFault } from '../../../../support/fake-git-host.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { timeoutSignal } from '../../../../support/fast-clock.ts';
import { readByName } from '../../../../support/git-harness.ts';
import { grant, mediaPerson, shownText, syncPerson } from '../../../../support/harness.ts';
import { entry, file, folder, listing, openReview } from './review.ts';

const hex = expect.stringMatching(/^[0-9a-f]{64}$/);
const planned = 'media/jellyseerr';
const jellyfinFile = 'kubernetes/apps/media/jellyfin/app/externalsecret.yaml';

const extracting = (spec, data?: Record<string, string>, key = planned) => {
  delete spec.data;
  spec.dataFrom = [{ extract: { key } }];
  if (data !== undefined) spec.target.template = { data };
};

describe('the merged manifest decides', () => {
  test.each([
    [
      'the path',
      ({ spec }) => (spec.data = [entry('media/requests', 'api-key')]),
      { 'media/requests': { 'api-key': hex } },
    ],
    ['the key', ({ spec }) => (spec.data = [entry(planned, 'token')]), { [planned]: { token: hex } }],
    ['the name', ({ metadata }) => (metadata.name = 'requests'), { [planned]: { 'api-key': hex } }],
    ['the Secret', ({ spec }) => (spec.target.name = 'requests'), { [planned]: { 'api-key': hex } }],
    [
      'an extract',
      ({ spec }) => extracting(spec, undefined, 'media/all'),
      { 'media/all': { 'api-key': hex } },
    ],
    [
      'a template’s key',
      ({ spec }) => extracting(spec, { A: '{{ .TOKEN }}' }),
      { [planned]: { TOKEN: hex } },
    ],
  ])('%s', async (_, change, written) => {
    const review = await openReview();
    change(review.manifest);
    review.push();
    await review.merge();
    expect(review.written()).toEqual(written);
    expect(review.card().state).toBe('success');
    expect(review.text()).toContain(`name: ${review.manifest.spec.target.name},`);
  });

  test('the namespace', async () => {
    const review = await openReview({ deployer: 'argocd' });
    review.manifest.metadata.namespace = 'home';
    review.push();
    await review.merge();
    expect(review.title()).toBe('home/jellyseerr has been created');
  });

  test('the file', async () => {
    const review = await openReview();
    review.push({
      [file]: undefined,
      [`${folder}/secret.yaml`]: stringify(review.manifest),
      [`${folder}/kustomization.yaml`]: listing('./secret.yaml'),
    });
    await review.merge();
    expect(review.written()).toEqual({ [planned]: { 'api-key': hex } });
    expect(review.card().state).toBe('success');
  });

  test('an existing ExternalSecret that gets the key instead', async () => {
    const review = await openReview();
    const other = parse(readByName);
    other.spec.data.push(entry('media/jellyfin', 'jellyseerr-api-key'));
    review.push({
      [file]: undefined,
      [`${folder}/kustomization.yaml`]: listing(),
      [jellyfinFile]: stringify(other),
    });
    await review.merge(other);
    expect(review.written()).toEqual({
      'media/jellyfin': { 'api-key': expect.stringContaining('CANARY'), 'jellyseerr-api-key': hex },
    });
    expect(review.title()).toBe('jellyseerr-api-key in media/jellyfin has been added');
  });

  test('a key that is added to an existing secret', async () => {
    const review = await openReview({ line: 'secret new media/jellyfin another --kind hex' });
    review.manifest.spec.data[1] = entry('media/jellyfin', 'renamed');
    review.push();
    await review.merge();
    expect(Object.keys(review.written()['media/jellyfin'])).toEqual(['api-key', 'renamed']);
    expect(review.card().state).toBe('success');
  });

  test('both keys of a pair', async () => {
    const review = await openReview({ line: 'secret new media/jellyseerr identity --kind ssh' });
    review.manifest.spec.data = [entry(planned, 'deploy'), entry(planned, 'deploy.pub')];
    review.push();
    await review.merge();
    expect(review.written()[planned]['deploy.pub']).toMatch(/^ssh-ed25519 /);
  });

  test('the key that the advice names', async () => {
    const review = await openReview();
    extracting(review.manifest.spec, { API_KEY: '{{ index . "api-key" }}' });
    review.push();
    await review.merge();
    expect(review.text()).toContain('key: API_KEY }');
  });
});

test('the message shows the new destination before the merge', async () => {
  const review = await openReview();
  review.manifest.spec.data = [entry('media/requests', 'token')];
  review.push();
  await review.harness.follow(() => review.text().includes('was edited'));
  expect(review.text()).toContain('write token to kv/media/requests');
  expect(review.text()).not.toContain('kv/media/jellyseerr');
  // A pod of the previous release ignores the summary, and must still find the plan.
  const [{ record }] = await review.harness.proposals.list({ signal: timeoutSignal(5_000) });
  expect(record.path).toBe(planned);
});

test('the message warns before the merge if pods already use a Secret with the new name', async () => {
  const review = await openReview();
  review.harness.cluster.run(workload('media/requests'));
  review.manifest.spec.target.name = 'requests';
  review.push();
  await review.harness.follow(() => review.text().includes('was edited'));
  expect(review.text()).toContain('merging will overwrite its contents');
});

test('a key that already has a value is left alone', async () => {
  const review = await openReview();
  review.seed('media/requests', { 'api-key': 'theirs' });
  review.manifest.spec.data = [entry('media/requests', 'api-key')];
  review.push();
  await review.merge();
  expect(review.harness.vault.writes).toEqual([]);
  expect(review.text()).toContain('api-key already has a value, which is left alone.');
});

describe('a key that the reviewer added', () => {
  async function asked(options = {}) {
    const review = await openReview(options);
    review.manifest.spec.data = [entry('media/requests', 'api-key'), entry('media/requests', 'session')];
    review.push();
    await review.merge();
    return review;
  }

  test('is generated only when someone chooses that', async () => {
    const review = await asked();
    expect(review.card().actions.map(({ label }) => label)).toEqual(['Generate a value', 'Enter the value']);
    expect(review.written()).toEqual({});
    await review.harness.ask('secret new media/jellyseerr session --kind uuid');
    await review.harness.follow(() => review.card().state === 'success');
    expect(review.written()).toEqual({
      'media/requests': { 'api-key': hex, session: expect.stringMatching(/^[0-9a-f-]{36}$/) },
    });
  });

  test('is generated by its button, with a warning, even if it is named like a login', async () => {
    const review = await openReview();
    review.manifest.spec.data = [entry(planned, 'api-key'), entry(planned, 'DB_PASSWORD')];
    review.push();
    await review.merge();
    await review.harness.runAnyway(review.card().actions[0].command);
    await review.harness.follow(() => review.card().state === 'success');
    expect(review.text()).toContain('DB_PASSWORD gets a random value');
  });

  test('can be entered on a page that shows the final path', async () => {
    const review = await asked({ page: true });
    const link = (await review.harness.ask(review.card().actions[1].command)).links[0];
    const { request } = await review.harness.store.find(link.url.split('/').at(-1), {
      signal: timeoutSignal(5_000),
    });
    expect(request.subject.where).toBe('kv/media/requests');
  });

  test('can’t be decided by another user who may only propose', async () => {
    const review = await asked({ grants: [grant(9, syncPerson.id, ['propose'], ['media'])] });
    const answer = await review.harness.ask('secret new media/jellyseerr session', syncPerson);
    expect(shownText(answer)).toContain('permission to rotate');
  });
});

describe('nothing is written if the result is unclear', () => {
  const withPatch = `${listing('./externalsecret.yaml')}patches:\n  - target: { kind: ExternalSecret }\n    path: p.yaml\n`;
  const renamed = (manifest, name) =>
    stringify({ ...manifest, metadata: { name }, spec: { ...manifest.spec, target: { name } } });
  test.each([
    ['reads no new key', ({ spec }) => void (spec.secretStoreRef.name = 'vault-apps')],
    ['depends on a variable', ({ spec }) => void (spec.data = [entry('media/${APP}', 'api-key')])],
    ['several Vault paths', ({ spec }) => void spec.data.push(entry('media/other', 'session'))],
    ['no longer adds', () => ({ [file]: undefined })],
    ['defines 2 ExternalSecrets', (each) => ({ [file]: `${renamed(each, 'a')}---\n${renamed(each, 'b')}` })],
    ['changes how the ExternalSecret is built', () => ({ [`${folder}/kustomization.yaml`]: withPatch })],
    [
      'is known to deploy',
      (each) => ({
        [file]: undefined,
        'elsewhere/a.yaml': stringify({ ...each, metadata: { name: 'a', namespace: 'media' } }),
      }),
    ],
    [
      'Helm logic',
      (each) => ({
        [`${folder}/Chart.yaml`]: 'name: app\n',
        [file]: undefined,
        [`${folder}/templates/secret.yaml`]: `# {{ if .Values.enabled }}\n${stringify(each)}# {{ end }}\n`,
      }),
    ],
    [
      'whether the ExternalSecret still reads',
      ({ spec }) => {
        extracting(spec);
        spec.target.template = { templateFrom: [{ configMap: { name: 'template', items: [{ key: 'a' }] } }] };
      },
    ],
  ])('%s', async (why, change) => {
    const review = await openReview();
    review.push(change(review.manifest));
    await review.merge();
    expect(review.text()).toContain(why);
    expect(review.text()).toContain('secret status');
    expect(review.written()).toEqual({});
  });
});

test('an edit that can’t be read yet is read again', async () => {
  const review = await openReview();
  const { gitHost } = review.harness;
  review.manifest.spec.data = [entry('media/requests', 'api-key')];
  review.push();
  gitHost.fails.set('changedFiles', [gitHostFault('forge-unreachable')]);
  await review.merge();
  expect(review.written()).toEqual({ 'media/requests': { 'api-key': hex } });
});

test.each([
  ['as planned', undefined, ({ spec }) => (spec.data = [entry('media/jellyfin', 'api-key')])],
  [
    'edited',
    ({ spec }) => extracting(spec),
    ({ spec }) => (spec.data = [entry('media/jellyfin', 'api-key')]),
  ],
])('a manifest %s isn’t green if the one in the cluster reads something else', async (_, edit, patch) => {
  const review = await openReview();
  edit?.(review.manifest);
  if (edit !== undefined) review.push();
  const patched = structuredClone(review.manifest);
  patch(patched);
  await review.merge(patched);
  expect(review.card().state).toBe('warning');
  expect(review.text()).toContain('doesn’t pass api-key from kv/media/jellyseerr on to its Secret');
});

describe('an ExternalSecret that wasn’t edited still gets its value', () => {
  test('if its file is copied for another cluster', async () => {
    const review = await openReview();
    review.push({ 'clusters/edge/externalsecret.yaml': stringify(review.manifest) });
    await review.merge();
    expect(review.written()).toEqual({ [planned]: { 'api-key': hex } });
  });

  const inline = (name) => stringify({ kind: 'ExternalSecret', metadata: { name } });
  test.each([
    [{ target: { kind: 'ExternalSecret', name: 'plex' }, path: 'p.yaml' }, true],
    [{ patch: inline('plex') }, true],
    [{ patch: inline('jellyseerr') }, false],
    [{ target: { kind: 'ExternalSecret', name: 'jelly.*' }, path: 'p.yaml' }, false],
    [{ target: { kind: 'ExternalSecret' }, patch: inline('plex') }, false],
  ])('if a new patch is clearly for another name: %j', async (patch, isWritten) => {
    const review = await openReview();
    const patches = stringify({ patches: [patch] });
    review.push({ [`${folder}/kustomization.yaml`]: `${listing('./externalsecret.yaml')}${patches}` });
    await review.merge();
    expect(planned in review.written()).toBe(isWritten);
  });

  test('if the base branch changed another setting in its file', async () => {
    const review = await openReview({ line: 'secret new media/jellyfin another --kind hex' });
    const { gitHost } = review.harness;
    review.push({ 'README.md': 'Updated' });
    review.manifest.spec.refreshInterval = '5m';
    await mergeWith(review, gitHost, { [jellyfinFile]: stringify(review.manifest) });
    expect(review.written()['media/jellyfin'].another).toEqual(hex);
  });
});

/** Approves the last commit, and merges it with other contents. */
async function mergeWith(review, gitHost, files) {
  gitHost.approve('kim');
  gitHost.merge(1);
  gitHost.putAll(files);
  const mergeCommit = await gitHost.head('main');
  for (const method of ['proposal', 'newestProposal']) {
    const read = gitHost[method].bind(gitHost);
    gitHost[method] = async (...given) => ({ ...(await read(...given)), mergeCommit });
  }
  review.apply();
  await review.settle();
}

describe('an edit grants nothing', () => {
  const requestedWith = (paths?: string[], may = ['propose']) =>
    openReview({ actor: syncPerson, grants: [grant(9, syncPerson.id, may, ['media'], paths)] });

  test.each([
    ['a path outside the grant', ['media/**'], 'home/new', 'but not this path'],
    [
      'a chosen path, if the grant has none',
      undefined,
      'media/new',
      'only covers the paths that Chatelaine suggests',
    ],
    ['a path that another namespace reads', ['**'], 'home/awaited', 'another namespace already reads'],
    ['a path that exists', ['media/**'], 'media/sonarr', 'already exists in Vault'],
  ])('not %s', async (_, paths, path, why) => {
    const review = await requestedWith(paths);
    review.harness.cluster.add(externalSecret('home/waiting', ['home/awaited#api-key']));
    review.manifest.spec.data = [entry(path, 'api-key')];
    review.push();
    await review.harness.follow(() => review.text().includes('no values will be written'));
    expect(review.text()).not.toMatch(/waiting for approval|ready to merge/);
    await review.merge();
    expect(review.text()).toContain(why);
    expect(review.written()).toEqual({});
  });

  test('but may add a key to a path that the requester can write anyway', async () => {
    const review = await requestedWith(['media/**'], ['propose', 'rotate']);
    review.seed('media/requests', { token: 'theirs' });
    review.manifest.spec.data = [entry('media/requests', 'api-key')];
    review.push();
    await review.merge();
    expect(review.written()).toEqual({ 'media/requests': { token: 'theirs', 'api-key': hex } });
  });

  test.each(['clusters/production/old.yaml', 'kubernetes/apps/media/jellyfin/app/archived.yaml'])(
    'not the path of %s, which this cluster doesn’t deploy',
    async (theirs) => {
      const old = { ...parse(readByName), metadata: { name: 'old', namespace: 'media' } };
      old.spec.target = { name: 'old' };
      old.spec.data = [entry('production/old', 'token')];
      const grants = [grant(9, syncPerson.id, ['propose'], ['media'])];
      const review = await openReview({ actor: syncPerson, grants, files: { [theirs]: stringify(old) } });
      review.seed('production/old', { token: 'theirs' });
      old.spec.data.push(entry('production/old', 'api-key'));
      review.push({ [theirs]: undefined, [file]: stringify(old) });
      await review.harness.follow(() => review.text().includes('was edited'));
      expect(review.text()).toContain('no values will be written');
    },
  );

  test('not a path that only the merge commit has', async () => {
    const review = await openReview();
    review.push({ 'README.md': 'Updated' });
    review.manifest.spec.data = [entry('media/requests', 'api-key')];
    await mergeWith(review, review.harness.gitHost, { [file]: stringify(review.manifest) });
    expect(review.text()).toContain('differs from the one in the pull request’s last commit');
    expect(review.written()).toEqual({});
  });

  test('not the name of an ExternalSecret that something else deploys', async () => {
    const review = await openReview();
    review.harness.cluster.add(externalSecret('media/charted', ['media/charted#token']));
    review.manifest.metadata.name = 'charted';
    review.push();
    await review.harness.follow(() => review.text().includes('was edited'));
    expect(review.text()).toContain('already exists in the cluster');
    await review.merge();
    expect(review.text()).toContain('already exists in the cluster. Once');
    expect(review.written()).toEqual({});
  });

  test('not the key names of another team', async () => {
    const review = await requestedWith();
    review.seed('home/theirs', { token: 'theirs' });
    review.manifest.spec.data.push(entry('home/theirs', 'token'));
    review.push();
    await review.harness.follow(() => review.text().includes('was edited'));
    expect(review.text()).not.toContain('already has a value');
  });

  test('not another namespace', async () => {
    const grants = [grant(9, syncPerson.id, ['propose'], ['media'], ['**'])];
    const review = await openReview({ actor: syncPerson, grants, deployer: 'argocd' });
    review.manifest.metadata.namespace = 'home';
    review.push();
    await review.merge();
    expect(review.title()).toContain('can’t follow the edit');
    expect(review.text()).toContain('don’t have permission');
    expect(review.written()).toEqual({});
  });

  test('not the Secret of another ExternalSecret', async () => {
    const review = await openReview();
    review.manifest.spec.target.name = 'jellyfin';
    review.push();
    await review.merge();
    expect(review.text()).toContain('is managed by ExternalSecret media/jellyfin');
    expect(review.written()).toEqual({});
  });

  test('not a frozen path', async () => {
    const review = await openReview();
    expect((await review.harness.ask('secret freeze shared/smtp --reason audit')).state).toBe('success');
    review.manifest.spec.data = [entry('shared/smtp', 'api-key')];
    review.push();
    review.harness.gitHost.approve('kim');
    review.harness.gitHost.merge(1);
    await review.harness.follow(() => review.title().includes('waiting for the freeze'));
    expect(review.written()).toEqual({});
  });

  test('not a value without approval, before or after the bot has seen the merge', async () => {
    const review = await openReview();
    const { harness } = review;
    harness.gitHost.approve('kim');
    review.manifest.spec.data = [entry('media/requests', 'token')];
    review.push();
    harness.gitHost.merge(1, 'ada');
    review.apply();
    const rotate = async () =>
      shownText(await harness.ask('secret rotate media/jellyseerr token', mediaPerson));
    expect(await rotate()).toContain('was edited and merged');
    await harness.follow(() => review.title().includes('not approved'));
    expect(await rotate()).toContain('until someone else approves');
    expect(review.written()).toEqual({});
    harness.gitHost.approveByComment('kim');
    await review.settle();
    expect(review.written()).toEqual({ 'media/requests': { token: hex } });
  });
});

test('a merge waits while Vault denies the bot, and says so', async () => {
  const review = await openReview();
  review.manifest.spec.data[0].remoteRef.key = 'media/other';
  review.push();
  for (const method of ['metadata', 'keys', 'versionKeys'])
    review.harness.vault.fails.set(method, fault('vault-denied'));
  review.harness.gitHost.approve('kim');
  review.harness.gitHost.merge(1);
  await review.harness.follow(() => review.title().includes('merged, but'));
  expect(review.title()).toContain('merged, but Vault denies Chatelaine access');
  expect(review.text()).not.toContain('NAME');
  review.harness.vault.fails.clear();
  await review.harness.follow(() => 'media/other' in review.written());
});
