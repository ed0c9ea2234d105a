/** Tests that a rotation restarts an app once, and that Flux doesn't undo or repeat the restart. */

import { expect } from 'vitest';
import { scripts } from '../../pods/app-manifests.ts';
import type { App } from '../../pods/apps.ts';
import type { Shown } from '../../pods/chat.ts';
import { rotate } from '../../pods/commands.ts';
import { hasCrashed } from '../../pods/pod.ts';
import { commandIn } from '../instructions.ts';
import { chatOf, expectGreen, expectGreenRotation } from '../slack.ts';
import { paths, reconcile, untilReady } from './flux.ts';
import { appFiles, type GitApp } from './repository.ts';
import { type Loop, pushApps } from './setup.ts';

export function driftCorrection(loop: Loop): Promise<void> {
  return expectOneRestart(loop, loop.web);
}

/** An app that only gets its value through Helm. */
function throughHelm(name: string, release: object = {}): GitApp {
  return {
    container: { envFrom: [], env: [{ name: 'TOKEN', value: '{{ .Values.token }}' }] },
    release: { ...release, valuesFrom: [{ kind: 'Secret', name, valuesKey: 'TOKEN', targetPath: 'token' }] },
    externalSecret: {
      target: { template: { metadata: { labels: { 'reconcile.fluxcd.io/watch': 'Enabled' } } } },
    },
  };
}

export async function valuesFrom(loop: Loop): Promise<void> {
  await expectOneRestart(loop, await deploy(loop, 'blog', throughHelm('blog')));
}

export async function failedUpgrade(loop: Loop): Promise<void> {
  const app = await deploy(loop, 'shop', {
    ...throughHelm('shop', { timeout: '30s' }),
    script: scripts.crashesAtOnce,
  });
  await untilReady(loop, paths.release('shop', 'apps'));
  const { state, text } = await chatOf(loop).ask(rotate(app));
  expect(state, text).toBe('warning');
  expect(text).toContain('may already have the new value');
  await app.podThat('has crashed with the new value', hasCrashed);

  // The bot never saw the pods that had the first version, so it doesn't choose that one by itself.
  const undo = await chatOf(loop).send(`/secret undo ${app.id} --version 1`);
  const isOver = (shown: Shown): boolean => /^(✅|🟠|🔴)/u.test(shown.text);
  const asked = await undo.until('a command', (shown) => isOver(shown) || shown.text.includes('kv rollback'));
  await loop.person.type(commandIn(asked.text, /vault kv rollback/));
  const undone = await undo.until('a result', isOver);
  expect(undone.state, undone.text).toBe('success');
  await untilReady(loop, paths.release('shop', 'apps'));
  expect(await app.runningValues()).toEqual([app.initialValue]);
}

export async function reloader(loop: Loop): Promise<void> {
  const photos = await deploy(loop, 'photos', { annotations: { 'reloader.stakater.com/auto': 'true' } });
  await expectOneRestart(loop, photos);
  const template = await loop.person.type(
    `kubectl get deployment photos -n apps -o jsonpath='{.spec.template}'`,
  );
  expect(template).toContain('STAKATER_PHOTOS_SECRET');
  expect(template).not.toContain('chatelaine.dev/restarted-by');
}

async function deploy(loop: Loop, name: string, options: GitApp): Promise<App> {
  const app = await loop.apps.declare(name);
  await pushApps(loop, { [name]: appFiles(name, options) });
  await app.untilServing();
  return app;
}

async function expectOneRestart(loop: Loop, app: App): Promise<void> {
  const name = app.id.replace('apps/', '');
  const release = paths.release(name, 'apps');
  const revision = async (): Promise<number> => {
    const { metadata } = await loop.adminApi.need('GET', `/apis/apps/v1/namespaces/apps/deployments/${name}`);
    return Number(metadata.annotations['deployment.kubernetes.io/revision']);
  };
  await untilReady(loop, release);
  const before = await revision();
  const value = await expectGreenRotation({ ...loop, web: app });

  await reconcile(loop, paths.kustomization(name));
  await reconcile(loop, release);
  // An upgrade applies the chart in another way than drift correction does.
  await reconcile(loop, release, true);
  await expectGreen(loop, `/secret status ${app.id}`);
  expect(await revision()).toBe(before + 1);
  expect(await app.runningValues()).toEqual([value]);
}
