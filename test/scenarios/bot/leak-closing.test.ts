/** A leak stays on the to-do list while something may have its value, whichever command delivers the replacement. */

import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { grants } from '../../../playground/configuration.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { until } from '../../support/until.ts';
import { ask, buttonsOf, cardsOf, pressAndSee } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({
    configuration: { grants: grants.map((each) => ({ ...each, paths: ['**'] })) },
    limits: { pauseSeconds: 0 },
  });
});

afterAll(() => world.close());

const [kept, key] = ['SESSION_SECRET', 'WEBHOOK_SECRET'];

const envFrom = (name: string) => ({ envFrom: [{ secretRef: { name } }] });

const variable = (name: string, secretKey: string) => ({
  env: [{ name: secretKey, valueFrom: { secretKeyRef: { name, key: secretKey } } }],
});

const mounted = (secretName: string) => ({
  container: { volumeMounts: [{ name: 'secret', mountPath: '/secret' }] },
  pod: { volumes: [{ name: 'secret', secret: { secretName } }] },
});

/** Kubernetes reports whole seconds, so events are only ordered if they are this far apart. */
async function letTimePass(): Promise<void> {
  const end = Date.now() + 2_100;
  await until('two seconds', () => Date.now() > end);
}

/** Each test has its own namespace, with the path `NAMESPACE/app`. */
async function openLab(namespace: string) {
  const { kubernetes, vault } = world;
  const path = `${namespace}/app`;
  const values = { [kept]: randomUUID(), [key]: randomUUID(), OTHER_KEY: 'other' };
  const run = (line: string) => ask(world, `/secret ${line}`, { about: namespace });
  vault.write(path, values, 'ada');
  const has = (name: string): boolean =>
    kubernetes
      .containersOf(`${namespace}/${name}`)
      .some(
        (each) =>
          each.isRunning && Object.values({ ...each.variables, ...each.filesAtStart }).includes(values[key]),
      );
  async function putSecret(name: string, keys: readonly string[], target = name): Promise<void> {
    const data = keys.map((each) => ({ secretKey: each, remoteRef: { key: path, property: each } }));
    const spec = {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      target: { name: target },
      data,
    };
    kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name, namespace },
      spec,
    });
    const syncedKeys = () => Object.keys(kubernetes.object('Secret', namespace, target)?.data ?? {});
    await until(`the Secret ${target}`, () => syncedKeys().length === keys.length);
  }
  const templateOf = (name: string, container: object, pod: object = {}) => ({
    metadata: { labels: { app: name } },
    spec: { containers: [{ name: 'app', image: 'registry.example/app:1', ...container }], ...pod },
  });
  async function putWorkload(name: string, container: object, pod?: object): Promise<void> {
    const spec = {
      replicas: 1,
      selector: { matchLabels: { app: name } },
      template: templateOf(name, container, pod),
    };
    kubernetes.put({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name, namespace }, spec });
    await until(`a pod of ${name}`, () =>
      kubernetes.containersOf(`${namespace}/${name}`).some((each) => each.isRunning),
    );
  }
  async function startCronJob(name: string, container: object, pod?: object): Promise<void> {
    const template = templateOf(name, container, { ...pod, restartPolicy: 'Never' });
    const spec = { schedule: '0 3 1 1 *', jobTemplate: { spec: { template } } };
    kubernetes.put({ apiVersion: 'batch/v1', kind: 'CronJob', metadata: { name, namespace }, spec });
    kubernetes.setBehavior(`${namespace}/${name}`, { jobMs: 3_000_000 });
    kubernetes.runCronJob(`${namespace}/${name}`);
    await until(`a run of ${name}`, () => has(name));
  }
  async function endJobs(name: string): Promise<void> {
    for (const { metadata } of kubernetes.objects('Job', namespace))
      kubernetes.remove('Job', namespace, metadata.name);
    await until(`the end of ${name}`, () => !has(name));
  }
  async function reportLeak(target = 'app') {
    await letTimePass();
    const preview = await run(`leaked ${namespace}/${target} ${key} --location vault-only`);
    const result = await pressAndSee(world, preview.entry, 'Rotate 1 value', { about: namespace });
    await until('the report is in the thread', () =>
      cardsOf(world).some(({ text }) => text.includes(`Leak report for ${namespace}/`)),
    );
    return { preview, result };
  }
  const todo = () => ask(world, `/secret todo ${namespace}`);
  const isOpen = async () => /leak.*WEBHOOK_SECRET|WEBHOOK_SECRET.*leak/.test((await todo()).text);
  const podsOf = (name: string) =>
    kubernetes
      .objects('Pod', namespace)
      .flatMap(({ metadata }) => (metadata.labels.app === name ? metadata.name : []));
  const isReadable = () => vault.versions(path).find(({ version }) => version === 1).state === 'live';
  return {
    run,
    has,
    putSecret,
    putWorkload,
    startCronJob,
    endJobs,
    reportLeak,
    todo,
    isOpen,
    podsOf,
    isReadable,
  };
}

describe('a key that an edit of its ExternalSecret has dropped', () => {
  async function afterEdit(namespace: string, container: object) {
    const lab = await openLab(namespace);
    await Promise.all([
      lab.putSecret('app', [kept, key]),
      lab.putSecret('hook', [key]),
      lab.putSecret('other', [kept]),
      lab.putSecret('extra', [kept, 'OTHER_KEY']),
    ]);
    await Promise.all([
      lab.putWorkload('app', container),
      lab.putWorkload('hook', envFrom('hook')),
      lab.putWorkload('other', envFrom('other')),
    ]);
    await letTimePass();
    return lab;
  }

  test('restarts the older pod, and no pod that started after the edit or has an unedited ExternalSecret', async () => {
    const lab = await afterEdit('dropped', envFrom('app'));
    await lab.putSecret('app', [kept]);
    await letTimePass();
    await lab.putWorkload('later', envFrom('app'));
    const bystanders = () => [...lab.podsOf('other'), ...lab.podsOf('later')];
    const before = bystanders();
    // Its location is unknown, so a person would have to replace it.
    expect((await lab.run(`leaked dropped/hook ${key}`)).text).toMatch(
      /will also restart.*\s+• Deployment dropped\/app\n/,
    );
    const { preview, result } = await lab.reportLeak('hook');
    expect(preview.text).toMatch(/will restart too:\s+• Deployment dropped\/app\n(?!\s*•)/);
    expect(result.state).toBe('success');
    expect(lab.has('app')).toBe(false);
    expect(bystanders()).toEqual(before);
  });

  test('doesn’t restart a pod that couldn’t start again, and stays open', async () => {
    const lab = await afterEdit('required', { ...envFrom('app'), ...variable('extra', kept) });
    await Promise.all([lab.putSecret('app', [kept]), lab.putSecret('extra', ['OTHER_KEY'])]);
    const before = lab.podsOf('app');
    expect((await lab.reportLeak('hook')).result.text).toContain('Deployment required/app');
    expect([lab.podsOf('app'), lab.has('app'), await lab.isOpen()]).toEqual([before, true, true]);
    expect((await lab.todo()).text).toContain('Repair the manifest');
  });

  function edit(namespace: string, change: object): void {
    const { apiVersion, kind, spec } = world.kubernetes.object('ExternalSecret', namespace, 'app');
    const metadata = { name: 'app', namespace };
    world.kubernetes.put({ apiVersion, kind, metadata, spec: { ...spec, ...change } });
  }

  const reading = (path: string, property: string) => ({
    secretKey: property,
    remoteRef: { key: path, property },
  });

  test('stays open while the edit fails, and then restarts a pod that started in the meantime', async () => {
    const lab = await afterEdit('failing', envFrom('other'));
    edit('failing', { data: [reading('failing/app', kept), reading('failing/missing', 'TOKEN')] });
    await letTimePass();
    await letTimePass();
    await lab.putWorkload('later', envFrom('app'));
    const { result } = await lab.reportLeak('hook');
    expect(result.text).toMatch(/Deployment failing\/later .*ExternalSecret failing\/app was edited/);
    expect(result.text).not.toContain('Couldn’t sync');
    expect([lab.has('later'), await lab.isOpen()]).toEqual([true, true]);
    world.vault.write('failing/missing', { TOKEN: randomUUID() }, 'ada');
    await until('the repair', () => 'TOKEN' in world.kubernetes.object('Secret', 'failing', 'app').data);
    await lab.run('sync failing/hook');
    expect([lab.has('later'), await lab.isOpen()]).toEqual([false, false]);
  });

  test('stays open if the ExternalSecret is Ready, but ignores edits', async () => {
    const lab = await afterEdit('ignored', envFrom('other'));
    edit('ignored', { refreshPolicy: 'CreatedOnce', data: [reading('ignored/app', kept)] });
    await letTimePass();
    await letTimePass();
    await lab.putWorkload('later', envFrom('app'));
    expect((await lab.reportLeak('hook')).result.text).toContain('Deployment ignored/later');
    expect([lab.has('later'), await lab.isOpen()]).toEqual([true, true]);
  });

  test('stays open for a Job that started before the edit', async () => {
    const lab = await afterEdit('early-job', envFrom('other'));
    await lab.startCronJob('backup', envFrom('app'));
    await lab.putSecret('app', [kept]);
    expect((await lab.reportLeak('hook')).result.text).toContain('Job early-job/backup');
    expect(await lab.isOpen()).toBe(true);
  });
});

test.each([
  ['variable', { container: envFrom('app'), pod: {} }],
  ['file', mounted('app')],
])('stays open until a CronJob’s pod that has it as a %s has ended', async (how, { container, pod }) => {
  const lab = await openLab(`job-${how}`);
  await lab.putSecret('app', [key]);
  await lab.putWorkload('app', envFrom('app'));
  await lab.startCronJob('backup', container, pod);
  expect((await lab.reportLeak()).result.state).toBe('failure');
  expect((await lab.run(`sync job-${how}/app`)).text).toContain(`Job job-${how}/backup`);
  expect((await lab.todo()).text).toContain('A pod that Chatelaine can’t restart');
  expect(lab.isReadable()).toBe(true);
  await lab.endJobs('backup');
  const synced = await lab.run(`sync job-${how}/app`);
  expect([synced.state, synced.text]).toEqual(['success', expect.stringContaining('Deleted the leaked')]);
  expect([await lab.isOpen(), lab.isReadable()]).toEqual([false, false]);
});

test('without a workload, only a person closes it, and its version stays until they delete it', async () => {
  const lab = await openLab('renamed');
  await lab.putSecret('app', [key], 'app-secret');
  expect((await lab.reportLeak()).result.state).toBe('failure');
  const synced = await lab.run('sync renamed/app');
  expect([synced.state, synced.text]).toEqual(['warning', expect.stringContaining('--unused')]);
  const { entry } = await lab.todo();
  const confirm = `Nothing uses the old ${key} in renamed/app`;
  expect(buttonsOf(entry).map(({ text }) => text.text)).toEqual([confirm]);
  expect((await pressAndSee(world, entry, confirm)).state).toBe('success');
  expect((await lab.run('sync renamed/app')).state).toBe('success');
  expect([await lab.isOpen(), lab.isReadable()]).toEqual([false, true]);
  expect((await lab.todo()).text).toContain('Delete the leaked versions');
});
