import { describe, expect, test } from 'vitest';
import { talosRecipient } from '../../../playground/git-host/sops-files.ts';
import { people } from '../../../playground/slack/seed.ts';
import { bringByPage, pageLinkIn } from '../../real/bring-value.ts';
import {
  addApp,
  appFile,
  editByHand,
  encrypted,
  fetchNow,
  fileAt,
  folder,
  merge,
  message,
  recipient,
  result,
  said,
  secret,
  startWorld,
  tokenInGit,
  waitFor,
} from './sops-world.ts';

/* Tests replacing a value in a SOPS file. The mock of Flux can't decrypt, so a pod gets the ciphertext. */

const push = (world, files, branch = 'main') => world.gitHost.as('ada').push(branch, files);
const generation = ({ kubernetes }) => kubernetes.object('Deployment', 'media', 'tunnel').metadata.generation;
const reloader = { annotations: { 'reloader.stakater.com/auto': 'true' } };

describe('the age key', () => {
  test('is never written or edited, whichever way it is recognised', async () => {
    const world = await startWorld();
    const [byKey, byName] = ['bootstrap/other.sops.yaml', 'bootstrap/sops-age.sops.yaml'];
    await push(world, {
      [byKey]: await encrypted(world, byKey, secret('other', { 'a.agekey': 'x' }, { namespace: 'media' })),
      'bootstrap/flux.agekey.sops': await fileAt(world, 'talos/talsecret.sops.yaml'),
      [byName]: await encrypted(
        world,
        byName,
        secret('sops-age', { key: 'x' }, { namespace: 'flux-system' }),
      ),
    });
    for (const line of [
      'rotate flux-system/sops-age --kind hex',
      'set media/other',
      'new flux-system/sops-age key --category bootstrap',
      'new media/other more --category bootstrap',
      'new media/sops-age key --category bootstrap',
      'new media/fresh key --kind age --category bootstrap',
      'status flux-system/sops-age',
      'undo flux-system/sops-age',
      'remove flux-system/sops-age key',
      'rotate bootstrap/flux.agekey.sops',
    ])
      expect(await said(world, line), line).toContain('runbooks/age-key.md');
    expect(world.gitHost.pulls()).toEqual([]);
  });

  test('is not overwritten in Vault either', async () => {
    const world = await startWorld();
    world.vault.write('media/age', { identity: 'the-key' }, 'ada');
    const data = [{ secretKey: 'age.agekey', remoteRef: { key: 'media/age', property: 'identity' } }];
    world.kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { namespace: 'media', name: 'sops-age' },
      spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' }, data },
    });
    await waitFor(() => world.kubernetes.secretValue('media', 'sops-age', 'age.agekey'), 'the Secret');
    expect(await said(world, 'set media/sops-age identity')).toContain('runbooks/age-key.md');
    expect(await said(world, 'remove media/sops-age identity')).toContain('runbooks/age-key.md');
  });
});

describe('a file with one value', () => {
  test('gets an entered value, and its pod is restarted and verified', async () => {
    const world = await startWorld();
    await addApp(world);
    const old = await tokenInGit(world);
    const page = await bringByPage(
      pageLinkIn(await said(world, 'rotate media/tunnel')),
      'entered-7f12-token',
    );
    expect(page.given).toContain('added to the pull request');
    await merge(world);
    expect(await result(world)).toMatchObject({
      state: 'success',
      text: expect.stringContaining('live in 1 workload'),
    });
    expect(await tokenInGit(world)).not.toBe(old);
    expect(world.kubernetes.valuesOf('media/tunnel')).toEqual([await tokenInGit(world)]);
    expect(JSON.stringify(world.transcript) + world.log()).not.toContain('entered-7f12');
  });

  test('needs the propose permission, and refuses flags for Vault', async () => {
    const world = await startWorld({
      grants: [
        { to: [people.requester], may: ['read', 'rotate'], namespaces: ['*'] },
        { to: [people.admin], may: ['admin'], namespaces: ['*'] },
      ],
    });
    expect(await said(world, 'rotate cert-manager-secret --kind hex', people.requester)).toContain(
      'permission',
    );
    expect(await said(world, 'rotate cert-manager-secret --no-restart')).toContain('--restart');
    expect(await said(world, 'rotate cert-manager-secret --kind hex --dry-run')).toContain(
      'secret.sops.yaml',
    );
    expect(world.gitHost.pulls()).toEqual([]);
  });

  test('restarts a workload of Reloader once, even if Flux applies the merge first', async () => {
    const world = await startWorld();
    await addApp(world, reloader);
    const before = generation(world);
    await said(world, 'rotate media/tunnel --kind hex');
    // The bot can't see the merge until Reloader has acted.
    await merge(world, () => Object.assign(world.gitHost.faults, { status: 503 }));
    fetchNow(world);
    await waitFor(() => generation(world) > before, 'Reloader');
    world.gitHost.faults.status = 0;
    expect((await result(world)).state).toBe('success');
    expect(generation(world)).toBe(before + 1);
    expect(world.kubernetes.valuesOf('media/tunnel')).toEqual([await tokenInGit(world)]);
  });

  test('loses its approval if its age key is reported meanwhile', async () => {
    const world = await startWorld();
    await addApp(world);
    await said(world, 'rotate media/tunnel --kind hex');
    await said(world, 'leaked flux-system/sops-age --confirm');
    await message(world, /A new value isn’t safe in/);
    await world.gitHost.as('ada').merge(1);
    expect((await message(world, /treat the new value as leaked too/)).state).toBe('warning');
  });
});

describe('a new file that a reviewer changes', () => {
  async function proposed() {
    const world = await startWorld();
    await said(world, 'new media/restic password --source password=generate --category bootstrap');
    const [{ branch, body }] = world.gitHost.pulls();
    const [path] = /kubernetes[\w/-]+\.sops\.yaml/.exec(body);
    return { world, branch, path, text: await fileAt(world, path, branch) };
  }

  test.each([
    ['is in plaintext', (text) => text.replace(/ENC\[.*?\]/, 'hunter2')],
    ['has lost its metadata', (text) => text.replace(/^sops:[^]*/m, '')],
    ['is gone', () => null],
  ])('is held, and isn’t green if it %s', async (what, change) => {
    const { world, branch, path, text } = await proposed();
    await push(world, { [path]: change(text) }, branch);
    await message(world, /The pushed version of .* is invalid|is missing from the branch/);
    await world.gitHost.as('ada').merge(1);
    expect((await message(world, /damaged or has a value in plaintext/)).state).toBe('warning');
    const todo = await said(world, 'todo media');
    expect(todo.includes('Git has password in media/restic'), todo).toBe(what === 'is in plaintext');
  });

  test('stays open to a leaked age key after `sops updatekeys`', async () => {
    const { world, branch, path, text } = await proposed();
    await push(world, { [path]: text.replaceAll(recipient, talosRecipient) }, branch);
    await said(world, 'leaked flux-system/sops-age --confirm');
    await message(world, /A new value isn’t safe in/);
    await world.gitHost.as('ada').merge(1);
    expect((await message(world, /treat the new value as leaked too/)).state).toBe('warning');
  });
});

describe('a file that a person edits', () => {
  const values = { token: 'old', user: 'me' };

  test('is delivered in the same way', async () => {
    const world = await startWorld();
    await addApp(world, { values });
    expect(await said(world, 'rotate media/tunnel')).toContain('has several keys');
    const steps = await said(world, 'rotate media/tunnel token');
    expect(steps).toContain('because the file has other encrypted values');
    await editByHand(
      world,
      steps,
      await encrypted(world, appFile, secret('tunnel', { ...values, token: 'new' })),
    );
    expect((await result(world)).state).toBe('success');
    expect(world.kubernetes.valuesOf('media/tunnel')).toContain(await tokenInGit(world));
  });

  test('stops waiting once another commit has replaced its key', async () => {
    const world = await startWorld();
    await addApp(world, { values });
    await said(world, 'set media/tunnel token');
    await push(world, { [appFile]: await encrypted(world, appFile, secret('tunnel', values)) });
    expect((await message(world, /Another commit has changed “token”/)).text).not.toContain('sops set');
  });

  test('replaces nothing if no ciphertext changes', async () => {
    const world = await startWorld();
    await addApp(world, { values });
    const before = generation(world);
    await editByHand(
      world,
      await said(world, 'set media/tunnel token'),
      `# rotated\n${await fileAt(world, appFile)}`,
    );
    expect(await result(world)).toMatchObject({
      state: 'warning',
      text: expect.stringContaining('changed no encrypted value'),
    });
    expect(generation(world)).toBe(before);
  });

  test('is not green if only another key changes', async () => {
    const world = await startWorld();
    await addApp(world, { values });
    const text = (await fileAt(world, appFile)).replace(/(user: "?ENC\[AES256_GCM,data:)/, '$1AAAA');
    await editByHand(world, await said(world, 'set media/tunnel token'), text);
    expect(await result(world)).toMatchObject({
      state: 'warning',
      text: expect.stringContaining('no new value for “token”'),
    });
  });

  test('includes one whose recipients differ from the rules', async () => {
    const world = await startWorld();
    await addApp(world);
    await push(world, {
      [appFile]: await encrypted(world, appFile, secret('tunnel', { token: 'x' }), {
        recipients: [talosRecipient],
      }),
    });
    expect(await said(world, 'rotate media/tunnel')).toContain(
      'the file’s recipients aren’t those of a rule',
    );
  });
});

test('the nearest .sops.yaml decides, for a new file and for an edit', async () => {
  const world = await startWorld();
  await addApp(world);
  const own = `creation_rules:\n  - { path_regex: '^[a-z]+/app/', encrypted_regex: ^(data|stringData)$, age: ${talosRecipient} }\n`;
  await push(world, { 'kubernetes/apps/media/.sops.yaml': own });
  expect(await said(world, 'rotate media/tunnel --kind hex')).toContain('recipients aren’t those of a rule');
  await said(world, 'new media/jellyseerr-mail password --source password=generate --category bootstrap');
  const { files } = await world.gitHost.tree(world.gitHost.pulls()[0].branch);
  const [, text] = [...files].find(
    ([path, each]) => path.startsWith(folder) && each.includes('jellyseerr-mail\n'),
  );
  expect(text.match(/age1\w+/g)).toEqual([talosRecipient]);
});

describe('a file with several Secrets', () => {
  async function withTwoSecrets(namespace: string) {
    const world = await startWorld();
    await addApp(world);
    const second = await encrypted(world, appFile, secret('second', { other: 'x' }, { namespace }));
    await push(world, { [appFile]: `${await fileAt(world, appFile)}---\n${second}` });
    return world;
  }

  test('has one open pull request, whichever name a request uses', async () => {
    const world = await withTwoSecrets('media');
    const branch = /switch -c (\S+)/.exec(await said(world, `set ${appFile} token`))?.[1];
    await push(world, { [appFile]: `# edited\n${await fileAt(world, appFile)}` }, branch);
    await world.gitHost.as('ada').open(branch, 'Change it');
    await message(world, /waiting for approval/);
    expect(await said(world, 'new media/tunnel more --category bootstrap')).toContain(
      'has already requested',
    );
  });

  test('needs a cluster-wide grant if they are in several namespaces, also for one key', async () => {
    const world = await withTwoSecrets('flux-system');
    const answer = await said(world, 'new media/tunnel token --category bootstrap', people.requester);
    expect(answer).toContain('permission');
    expect(answer).not.toContain('sops set');
  });
});

describe('the remaining steps are left to a person', () => {
  async function expectSteps(world, target: string, ...parts: string[]): Promise<void> {
    const before = generation(world);
    expect(await said(world, `rotate ${target} --kind hex`)).toContain('waiting for approval');
    await merge(world);
    const { state, text } = await result(world);
    expect(state).toBe('warning');
    for (const part of parts) expect(text).toContain(part);
    expect(generation(world)).toBe(before);
  }

  test('for a file that is applied by hand, although Flux applies a Secret of that name', async () => {
    const world = await startWorld();
    await addApp(world);
    const path = 'bootstrap/tunnel.sops.yaml';
    await push(world, {
      [path]: await encrypted(world, path, secret('tunnel', { token: 'x' }, { namespace: 'media' })),
    });
    expect(await said(world, 'rotate media/tunnel')).toContain('2 bootstrap secrets have that name');
    await expectSteps(world, path, `FETCH_HEAD:${path}`, 'rollout restart deployment/tunnel');
  });

  test('for a Secret that Flux doesn’t update', async () => {
    const world = await startWorld();
    await addApp(world, { metadata: { annotations: { 'kustomize.toolkit.fluxcd.io/ssa': 'IfNotPresent' } } });
    await expectSteps(world, 'media/tunnel', 'tells Flux not to update');
  });

  test('for a shared file, which needs a grant for every namespace that gets it', async () => {
    const world = await startWorld();
    await addApp(world);
    const share = async (app: string): Promise<void> => {
      const list = `kubernetes/apps/${app}/app/kustomization.yaml`;
      const line = '  - ../../../media/jellyseerr/app/secret.sops.yaml\n';
      await push(world, { [list]: `${await fileAt(world, list)}${line}` });
      fetchNow(world);
    };
    await share('media/sonarr');
    const inventory = () => world.kubernetes.object('Kustomization', 'media', 'sonarr').status.inventory;
    await waitFor(() => JSON.stringify(inventory()).includes('media_tunnel__Secret'), 'Flux');
    await expectSteps(world, appFile, 'deployed in several places');

    await share('home/mealie');
    await waitFor(() => world.kubernetes.object('Secret', 'home', 'tunnel'), 'the second Secret');
    for (const line of ['status media/tunnel', `rotate ${appFile} --kind hex`])
      expect(await said(world, line, people.requester)).toContain('no secret with that name');
  });

  test('for a Secret that Flux substitutes', async () => {
    const world = await startWorld();
    await addApp(world);
    const path = 'kubernetes/apps/media/sonarr/ks.yaml';
    const from = '  postBuild:\n    substituteFrom:\n      - { kind: Secret, name: tunnel }\n';
    await push(world, { [path]: (await fileAt(world, path)).replace('  postBuild:\n', from) });
    fetchNow(world);
    await waitFor(
      () => world.kubernetes.object('Kustomization', 'media', 'sonarr').spec.postBuild.substituteFrom,
      'Flux',
    );
    await expectSteps(world, 'media/tunnel', 'Kustomization media/sonarr: wait for Flux to reconcile it');
  });
});
