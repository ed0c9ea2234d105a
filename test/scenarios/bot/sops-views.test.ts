import { describe, expect, test } from 'vitest';
import { talosRecipient } from '../../../playground/git-host/sops-files.ts';
import { people } from '../../../playground/slack/seed.ts';
import { ask, formText, pressAndSee } from './ask.ts';
import {
  addApp,
  appFile,
  encrypted,
  fileAt,
  folder,
  merge,
  message,
  recipient,
  result,
  said,
  secret,
  startWorld,
} from './sops-world.ts';

/* Tests how SOPS files and certificates are shown, and how their leaks are recorded. */

const deployKey = 'bootstrap/github-deploy-key.sops.yaml';
const push = (world, files) => world.gitHost.as('ada').push('main', files);

describe('the views', () => {
  test('show each file with its keys, date, applier and workloads, and the certificates', async () => {
    const world = await startWorld();
    await addApp(world);
    const list = await said(world, 'list');
    expect(list.replace(/\s+/g, ' ')).toContain(
      `${appFile}; keys: token; applied by Flux Kustomization media/jellyseerr`,
    );
    expect(list).toMatch(
      /flux-system\/github-deploy-key +\d+d.*\n.*keys: identity, known_hosts;\s+applied by hand/,
    );
    expect(list).toMatch(/talos\/talsecret\.sops\.yaml/);
    expect(list).toMatch(/network\/envoy-gateway .*expires \d+d/);
    const status = await said(world, 'status tunnel');
    for (const part of [appFile, 'token', 'File last encrypted', 'Deployment media/tunnel'])
      expect(status).toContain(part);
    expect(await said(world, 'status talos/talsecret')).toContain('cluster.id');
    expect(await said(world, 'list flux-system')).toContain('Found 2 bootstrap secrets in flux-system');
    world.slack.openHome(people.admin);
    const home = formText(world, await world.slack.until(() => world.slack.home(people.admin), 'Home'));
    expect(home).toContain(deployKey);
    expect(home).toContain('network/envoy-gateway: Ready');
  });

  test('include `uses`, and the commands for Vault say what to do instead', async () => {
    const world = await startWorld();
    await addApp(world);
    const cloudflare = { apiTokenSecretRef: { name: 'cert-manager-secret', key: 'api-token' } };
    world.kubernetes.put({
      apiVersion: 'cert-manager.io/v1',
      kind: 'ClusterIssuer',
      metadata: { name: 'dns' },
      spec: { acme: { solvers: [{ dns01: { cloudflare } }] } },
    });
    for (const [line, expected] of [
      ['uses tunnel', '• Deployment media/tunnel'],
      ['uses cert-manager-secret', 'ClusterIssuer'],
      ['status cert-manager-secret', 'ClusterIssuer'],
      ['uses talos/talsecret', 'Can’t tell what uses talos/talsecret.sops.yaml'],
      [`history ${appFile}`, `git log --follow -- ${appFile}`],
      ['undo media/tunnel', 'has no record of one'],
      ['sync media/tunnel', '/secret rotate media/tunnel'],
    ])
      expect(await said(world, line)).toContain(expected);
    for (const command of ['uses', 'history'])
      expect(await said(world, `${command} github-deploy-key`, people.requester)).toContain(
        'no secret with that name',
      );
  });

  test('follow the grants, and need one for every namespace if the file has none', async () => {
    const world = await startWorld();
    await addApp(world);
    const loose = 'kubernetes/components/loose.sops.yaml';
    const selection = { by: 'unencrypted_suffix', pattern: '_unencrypted' };
    await push(world, {
      [loose]: await encrypted(world, loose, secret('loose', { token: 'x' })),
      'media/hidden.sops.yaml': await encrypted(
        world,
        loose,
        secret('hidden', { token: 'x' }, { namespace: 'media' }),
        { selection },
      ),
    });
    const own = await said(world, 'list', people.requester);
    expect(own).toContain('media/tunnel');
    expect(own).not.toMatch(/loose|hidden|talos|deploy-key|envoy/);
    for (const line of [
      'status media/hidden.sops.yaml',
      `rotate ${loose}`,
      'leaked media/hidden.sops.yaml --confirm',
    ])
      expect(await said(world, line, people.requester)).toMatch(
        /no secret with that name|None of the secrets/,
      );
    expect(await said(world, 'list')).toMatch(/loose\.sops\.yaml[^]*media\/hidden\.sops\.yaml/);
  });

  test('name a damaged file, and still show the others', async () => {
    const world = await startWorld();
    await push(world, {
      [deployKey]: `<<<<<<< HEAD\n${await fileAt(world, deployKey)}`,
      'x.sops.yaml': 'token: in-clear-7f12\n',
    });
    const list = await said(world, 'list');
    expect(list).toMatch(/can’t read this SOPS file, because the YAML is invalid on line/);
    expect(list).toContain('because the file is not encrypted with SOPS');
    expect(list).toContain('flux-system/sops-age');
    expect(list).not.toContain('in-clear');
    expect(await said(world, `rotate ${deployKey}`)).toContain('because the YAML is invalid');
  });

  test('read a file once, and then only the head', async () => {
    const world = await startWorld();
    const requestsOf = async (line: string) => {
      const from = world.transcript.length;
      await said(world, line);
      return world.transcript
        .slice(from)
        .map(({ url }) => url)
        .filter((url) => url.includes('/repos/'));
    };
    await said(world, 'list');
    expect(await requestsOf('list')).toEqual([expect.stringContaining('/git/ref')]);
    await push(world, {
      'bootstrap/copy.sops.yaml': await encrypted(world, deployKey, secret('copy', { a: 'b' })),
    });
    expect((await requestsOf('status copy')).filter((url) => url.includes('/contents/'))).toEqual([
      expect.stringContaining('copy.sops.yaml'),
    ]);
  });

  test('say what is missing while the Git host is down', async () => {
    const world = await startWorld();
    world.gitHost.faults.down = true;
    const list = await said(world, 'list');
    expect(list).toContain('Couldn’t list every SOPS file');
    expect(list).toContain('media/sonarr');
    expect(list).toMatch(/cert-manager\/cert-manager-secret.*\n.*file unknown/);
    expect(await said(world, 'status flux-system/github-deploy-key')).toContain(
      'Couldn’t list every SOPS file',
    );
    expect(await said(world, 'leaked flux-system/github-deploy-key')).toContain(
      'Couldn’t list every SOPS file',
    );
  });

  test('show the inventory without a Git host', async () => {
    const world = await startWorld({ git: undefined });
    expect(await said(world, 'status cert-manager-secret')).toContain(
      'Flux Kustomization cert-manager/cert-manager',
    );
  });
});

describe('a leak', () => {
  test('names the file, the workloads and the next step, and can’t be closed while the ciphertext is the same', async () => {
    const world = await startWorld();
    await addApp(world, { values: { token: 'old', user: 'me' } });
    await said(world, 'leaked media/tunnel token --confirm');
    const todo = await said(world, 'todo media');
    for (const part of [appFile, 'Deployment media/tunnel', '/secret rotate media/tunnel token'])
      expect(todo).toContain(part);
    expect(await said(world, 'status media/tunnel')).toContain('Replace “token” in media/tunnel');
    expect(await said(world, 'leaked media/tunnel --replaced --confirm')).toContain(
      'still has the leaked value',
    );
    await push(world, {
      [appFile]: await encrypted(world, appFile, secret('tunnel', { token: 'new', user: 'me' })),
    });
    expect(await said(world, 'todo media')).toMatch(/is gone.*leaked media\/tunnel --replaced/);
    await push(world, { [appFile]: null });
    expect(await said(world, 'todo media')).toContain('was removed, which revokes nothing');
    expect((await ask(world, '/secret leaked media/tunnel --replaced --confirm')).state).toBe('success');
    expect(await said(world, 'todo media')).not.toContain(appFile);
  });

  test('of a whole file gives its closing step once some of its values have changed', async () => {
    const world = await startWorld();
    await addApp(world, { values: { token: 'old', user: 'me' } });
    await said(world, 'leaked media/tunnel --confirm');
    expect(await said(world, 'todo media')).not.toContain('--replaced');
    const whole = await fileAt(world, appFile);
    await push(world, { [appFile]: whole.replace(/(token: "?ENC\[AES256_GCM,data:)/, '$1AAAA') });
    expect(await said(world, 'todo media')).toMatch(
      /haven’t changed: “user”.*rotate media\/tunnel user.*leaked media\/tunnel --replaced/,
    );
  });

  test('counts a file with any name, if Flux applies its Secret', async () => {
    const world = await startWorld();
    await addApp(world, { name: 'secret.yaml' });
    expect(await said(world, 'status media/tunnel')).toContain(`${folder}/secret.yaml`);
    await said(world, 'leaked media/tunnel --confirm');
    expect(await said(world, 'leaked media/tunnel --replaced')).toContain('still has the leaked value');
    await said(world, 'leaked flux-system/sops-age --confirm');
    expect(await said(world, 'todo flux-system')).toContain(`${folder}/secret.yaml`);
  });

  test('stays open while its file or the repository can’t be read', async () => {
    const world = await startWorld();
    const whole = await fileAt(world, deployKey);
    await said(world, 'leaked flux-system/github-deploy-key --confirm');
    await said(world, `leaked ${talosRecipient} --confirm`);
    await push(world, { [deployKey]: whole.slice(0, -200), 'talos/talsecret.sops.yaml': null });
    const closings = ['flux-system/github-deploy-key', talosRecipient].map(
      (each) => `leaked ${each} --replaced`,
    );
    for (const line of [...closings, 'status flux-system/github-deploy-key', 'leaked flux-system'])
      expect(await said(world, line), line).toContain(`can’t read ${deployKey}`);
    expect(await said(world, 'status media/nothing', people.requester)).toContain('1 damaged SOPS file');
    await push(world, { [deployKey]: null });
    world.gitHost.faults.down = true;
    for (const line of closings) expect(await said(world, line)).toContain('couldn’t be listed');
    world.gitHost.faults.down = false;
    for (const line of closings) expect(await said(world, line)).toContain('Have you replaced');
  });

  test('of a file that no deployer applies is recorded, and only shown with a grant for it', async () => {
    const world = await startWorld();
    await push(world, {
      'media/x.sops.yaml': await fileAt(world, 'talos/talsecret.sops.yaml'),
      'Top.sops.yaml': await fileAt(world, 'talos/talsecret.sops.yaml'),
    });
    await said(world, 'leaked flux-system/github-deploy-key media/x.sops.yaml Top.sops.yaml --confirm');
    const todo = await said(world, 'todo');
    for (const path of [deployKey, 'media/x.sops.yaml', 'Top.sops.yaml']) expect(todo).toContain(path);
    expect(await said(world, 'todo', people.requester)).not.toContain('sops.yaml');
    expect((await ask(world, '/secret leaked Top.sops.yaml --withdraw --confirm')).state).toBe('success');
  });

  test('of the age key lists the files that it opens, and stops all encryption for its recipient', async () => {
    const world = await startWorld();
    await addApp(world);
    await said(world, 'leaked flux-system/sops-age --confirm');
    const todo = await said(world, 'todo');
    for (const part of [deployKey, appFile, 'runbooks/age-key.md']) expect(todo).toContain(part);
    expect(todo).not.toContain('talsecret');
    for (const line of [
      'rotate media/tunnel --kind hex',
      'set flux-system/github-deploy-key identity',
      'new media/restic password --category bootstrap',
      'new media/tunnel more --category bootstrap',
    ])
      expect(await said(world, line)).toMatch(/whose age key has leaked[^]*runbooks\/age-key\.md/);
    expect(world.gitHost.pulls()).toEqual([]);
    expect(await said(world, 'leaked flux-system/sops-age --replaced --confirm')).toContain('still opens');

    await push(world, {
      '.sops.yaml': (await fileAt(world, '.sops.yaml')).replace(recipient, talosRecipient),
    });
    await push(world, {
      [appFile]: await encrypted(world, appFile, secret('tunnel', { token: 'old' })),
      [deployKey]: await encrypted(
        world,
        deployKey,
        secret('key', { a: 'b', c: 'd' }, { namespace: 'flux-system' }),
      ),
    });
    expect(await said(world, 'todo')).toContain(`${appFile}: not replaced since the report: token`);
    expect(await said(world, 'rotate media/tunnel --kind hex')).toContain('waiting for approval');
    await merge(world);
    expect((await result(world)).text).toMatch(/old age key is still open.*secret todo/);
    const steps = await said(world, 'todo');
    expect(steps).toContain(`${appFile}: replaced since`);
    expect(steps).toMatch(/\n.{0,9}bootstrap\/sops-age.sops.yaml: the key still opens it/);
    expect(await said(world, 'set flux-system/key a')).toMatch(
      /sops rotate -i \S+ &&[^]*sops set .* &&[^]*git commit/,
    );
  });

  test('of an age key only counts the files that the viewer may not see', async () => {
    const world = await startWorld();
    await addApp(world);
    const path = 'bootstrap/backup.sops.yaml';
    const key = secret('backup', { 'a.agekey': 'x' }, { namespace: 'media' });
    await push(world, { [path]: await encrypted(world, path, key), 'broken.sops.yaml': 'a: ENC[' });
    await said(world, `leaked media/backup ${recipient} --confirm`);
    expect(await said(world, 'todo')).toMatch(/broken\.sops\.yaml/);
    for (const line of ['todo', 'status media/backup', 'leaked media/backup --replaced']) {
      const text = await said(world, line, people.requester);
      expect(text, line).toContain(appFile);
      expect(text, line).toMatch(/\d files that you may not see/);
      expect(text, line).not.toMatch(/deploy-key|broken|cert-manager/);
    }
  });

  test('of the age key asks for its recipient if several may be it', async () => {
    const world = await startWorld();
    const path = 'bootstrap/sops-age.sops.yaml';
    const key = secret('sops-age', { 'age.agekey': 'x' }, { namespace: 'flux-system' });
    await push(world, {
      [path]: await encrypted(world, path, key, { recipients: [recipient, talosRecipient] }),
    });
    const question = await ask(world, '/secret leaked flux-system/sops-age --confirm');
    expect(question.text).toContain('Which recipient');
    expect(await said(world, 'todo')).not.toContain('age key');
    const label = `${talosRecipient.slice(0, 12)}…${talosRecipient.slice(-6)}`;
    const preview = await pressAndSee(world, question.entry, label);
    await pressAndSee(world, preview.entry, 'Add the leak to the to-do list');
    await message(world, /Leak report/);
    const todo = await said(world, 'todo');
    expect(todo).toContain('talos/talsecret.sops.yaml');
    expect(todo).not.toContain(deployKey);
  });

  test('of an age key that Flux doesn’t use isn’t taken for the key of its own file', async () => {
    const world = await startWorld();
    const path = 'bootstrap/backup.sops.yaml';
    const key = secret('backup', { 'a.agekey': 'x' }, { namespace: 'media' });
    await push(world, { [path]: await encrypted(world, path, key) });
    expect(await said(world, 'leaked media/backup --confirm')).toContain('Which recipient');
  });

  test('of a key that no cluster has is reported by its recipient', async () => {
    const world = await startWorld();
    await said(world, `leaked ${talosRecipient} --confirm`);
    expect(await said(world, 'rotate talos/talsecret')).toContain('whose age key has leaked');
  });
});
