import { describe, expect, onTestFinished, test } from 'vitest';
import { cloudflareToken } from '../../../playground/git-host/sops-files.ts';
import { refreshByHand } from '../../../playground/kubernetes/argo-cd/user-actions.ts';
import { bringByPage, pageLinkIn } from '../../real/bring-value.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import {
  addApp,
  appFile,
  changeUnit,
  editByHand,
  encrypted,
  fetchNow,
  fileAt,
  folder,
  merge,
  message,
  result,
  said,
  secret,
  startWorld,
  tokenInGit,
  waitFor,
} from './sops-world.ts';

/* Tests that a SOPS value is only called live with evidence from the revision that Flux has applied. */

const push = (world, files) => world.gitHost.as('ada').push('main', files);
const inSecret = ({ kubernetes }) => kubernetes.secretValue('media', 'tunnel', 'token');
const artifact = { sourceRef: { kind: 'ExternalArtifact', name: 'flux-system', namespace: 'flux-system' } };
const bucket = { sourceRef: { ...artifact.sourceRef, kind: 'Bucket' } };

async function withApp(spec?: object, options?: object) {
  const world = await startWorld();
  await addApp(world, options);
  if (spec) await changeUnit(world, spec);
  return world;
}

async function replaced(world) {
  await said(world, 'rotate media/tunnel --kind hex');
  await merge(world);
  return result(world);
}

describe('after Flux has applied the merge', () => {
  test('a revert before the verdict isn’t green', async () => {
    const world = await withApp();
    const [old, token] = [await fileAt(world, appFile), inSecret(world)];
    await said(world, 'rotate media/tunnel --kind hex');
    world.kubernetes.setBehavior('media/tunnel', { pullMs: Infinity });
    await merge(world);
    await message(world, /applied, now checking its workloads/);
    await push(world, { [appFile]: old });
    fetchNow(world);
    await waitFor(() => inSecret(world) === token, 'the revert');
    world.kubernetes.setBehavior('media/tunnel', {});
    expect(await result(world)).toMatchObject({
      state: expect.not.stringMatching('success'),
      text: expect.stringContaining('but then was reverted'),
    });
  });

  test('a later edit corrects a green result', async () => {
    const world = await startWorld({}, { watchSeconds: 600 });
    await addApp(world);
    expect((await replaced(world)).state).toBe('success');
    await push(world, { [appFile]: await encrypted(world, appFile, secret('tunnel', { token: 'later' })) });
    fetchNow(world);
    expect((await message(world, /but then the file changed again/)).state).toBe('warning');
  });
});

describe('a setting that may keep or override the value is named', () => {
  test('in the Flux Kustomization', async () => {
    const { state, text } = await replaced(await withApp({ ignore: [{ paths: ['/data'] }] }));
    expect(state).toBe('warning');
    expect(text).toContain('spec.ignore in Flux Kustomization media/jellyseerr may make Flux keep');
    expect(text).toContain('kubectl apply');
  });

  test('in a revision that Flux applies after the merge', async () => {
    const world = await withApp();
    await said(world, 'rotate media/tunnel --kind hex');
    world.kubernetes.setBehavior('media/tunnel', { pullMs: Infinity });
    await merge(world);
    await message(world, /applied, now checking its workloads/);
    await changeUnit(world, { ignore: [{ paths: ['/data'] }] });
    world.kubernetes.setBehavior('media/tunnel', {});
    const { state, text } = await result(world);
    expect(state).toBe('warning');
    expect(text).toContain('Since the merge, spec.ignore in Flux Kustomization media/jellyseerr may keep');
  });

  test('in a kustomization file', async () => {
    const world = await withApp();
    const list = `${folder}/kustomization.yaml`;
    await push(world, {
      [list]: `${await fileAt(world, list)}patches:\n  - path: token.yaml\n`,
      [`${folder}/token.yaml`]: JSON.stringify(secret('tunnel', { token: 'fixed' })),
    });
    const { state, text } = await replaced(world);
    expect(state).toBe('warning');
    expect(text).toContain(`patches in ${list} may override`);
    expect(text).not.toContain('kubectl apply');
  });
});

describe('a value that Flux would substitute', () => {
  test.each([
    ['a GitRepository', {}],
    ['a source that can’t be traced', bucket],
  ])('is refused on the page, with %s', async (_what, spec) => {
    const world = await withApp(Object.keys(spec).length > 0 ? spec : undefined);
    const page = await bringByPage(pageLinkIn(await said(world, 'rotate media/tunnel')), 'r7$$Qz');
    expect(page.given).toContain('substitute: disabled');
    expect(world.gitHost.pulls()).toEqual([]);
  });

  test('is refused by `sops set`, and warned of beside `sops edit`', async () => {
    const world = await withApp(undefined, { values: { token: 'a', user: 'b' } });
    expect(await said(world, 'set media/tunnel token')).toContain('Flux would change a dollar sign');
    expect(await said(world, 'new media/tunnel more --category bootstrap')).toContain(
      'Flux substitutes variables',
    );
    expect(await said(world, 'set flux-system/github-deploy-key identity')).not.toContain('dollar sign');
    const annotations = { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' };
    const text = await encrypted(
      world,
      appFile,
      secret('tunnel', { token: 'a', user: 'b' }, { annotations }),
    );
    await push(world, { [appFile]: text });
    expect(await said(world, 'set media/tunnel token')).not.toContain('dollar sign');
  });
});

describe('a file that a deployer applies isn’t left to apply by hand', () => {
  test('from an ExternalArtifact, it is delivered and verified', async () => {
    const world = await withApp(artifact);
    expect((await replaced(world)).state).toBe('success');
    expect(world.kubernetes.valuesOf('media/tunnel')).toEqual([await tokenInGit(world)]);
  });

  test('from a source that can’t be traced, the result says what to check', async () => {
    const { state, text } = await replaced(await withApp(bucket));
    expect(state).toBe('warning');
    expect(text).toContain('Check that the Secret has the new value');
    expect(text).not.toContain('kubectl apply');
  });

  test('with KSOPS, the result names the Application', async () => {
    const world = await startBotWorld({ deployer: 'argocd' });
    onTestFinished(() => world.close());
    const [app, path] = ['apps/home/links', 'apps/home/links/secret.sops.yaml'];
    const named = cloudflareToken.replace('name: cert-manager-secret', 'name: links\n  namespace: home');
    // The mock has no plugins, so a file without an extension stands in for the output.
    await push(world, {
      [path]: named,
      [`${app}/generated`]: JSON.stringify(secret('links', {})),
      [`${app}/kustomization.yaml`]: 'namespace: home\nresources: [generated]\ngenerators: [ksops.yaml]\n',
      'argocd/links.yaml': (await fileAt(world, 'argocd/mealie.yaml')).replaceAll('mealie', 'links'),
    });
    const applications = () => world.kubernetes.objects('Application');
    for (const each of applications()) refreshByHand(world.kubernetes, each);
    await waitFor(
      () =>
        JSON.stringify(applications()).includes('"kind":"Secret"') &&
        world.kubernetes.object('Secret', 'home', 'links'),
      'the Secret',
    );
    const steps = await said(world, 'set home/links api-token');
    await editByHand(world, steps, named.replace('data:3VpG', 'data:AAAA'), path);
    const { text } = await result(world);
    expect(text).toContain('Argo CD Application argocd/links may apply this file');
    expect(text).not.toMatch(/kubectl apply|Flux/);
  });

  test('with a secretGenerator, it is linked to its Secret', async () => {
    const world = await startWorld();
    const [path, list] = [`${folder}/router.env`, `${folder}/kustomization.yaml`];
    const sealed = (data) => `ENC[AES256_GCM,data:${data},iv:eA==,tag:eA==,type:str]`;
    const dotenv = (data) => `APP__PASSWORD=${sealed(data)}\nsops_mac=${sealed('eA==')}\n`;
    // The mock of Flux has no generators, so a file without an extension stands in for its output.
    await push(world, {
      [path]: dotenv('b25l'),
      [`${folder}/generated`]: JSON.stringify(secret('router-b7f2k9m4tc', {})),
      [list]: `${await fileAt(world, list)}  - ./generated\nsecretGenerator:\n  - { name: router, envs: [router.env] }\n`,
    });
    fetchNow(world);
    await waitFor(() => world.kubernetes.object('Secret', 'media', 'router-b7f2k9m4tc'), 'the Secret');
    expect(await said(world, `status ${path}`)).toContain('Flux Kustomization media/jellyseerr');
    await editByHand(world, await said(world, `set ${path} APP__PASSWORD`), dotenv('dHdv'), path);
    const { text } = await result(world);
    expect(text).toContain('Check that its workloads have new pods');
    expect(text).not.toMatch(/hasn’t taken effect|apply it with/);
  });
});
