/** Scenarios in which a script, an agent or the schedule makes a change, so that nobody can be asked. */

import { expect } from 'vitest';
import { runCopy } from '../copy-secret.ts';
import { applyManifests } from '../servers/manifests.ts';
import { until } from '../servers/until.ts';
import { vaultCall } from '../support.ts';
import { externalSecretManifest, workloadManifest } from './app-manifests.ts';
import type { App } from './apps.ts';
import { alertSeat, openChat } from './chat.ts';
import { type Scene, scenario } from './scenario.ts';

const mailPassword = 'first-mail-password-1234';

/** The app serves its mail password, which a `kv put` then drops from Vault. */
async function startAppThatLosesKey(
  { bot, apps }: Scene,
  beforeLoss?: (app: App) => Promise<void>,
): Promise<App> {
  const { adminApi, vault } = bot.cluster;
  const name = 'mailer';
  const app = await apps.declare(name, { SMTP_PASSWORD: mailPassword });
  const reader = externalSecretManifest(apps.namespace, name);
  const spec = { secretStoreRef: reader.spec.secretStoreRef, dataFrom: [{ extract: { key: app.id } }] };
  await applyManifests(adminApi, [{ ...reader, spec }]);
  const secret = `/api/v1/namespaces/${apps.namespace}/secrets/${name}`;
  await until(() => adminApi.need('GET', secret), { what: `the Secret ${app.id}` });
  const script = 'TOKEN=$SMTP_PASSWORD; serve; idle';
  await applyManifests(adminApi, [workloadManifest(apps.namespace, { name, script, probe: true })]);
  await app.untilServing();
  await beforeLoss?.(app);
  const put = { options: { cas: 1 }, data: { TOKEN: app.initialValue } };
  expect((await vaultCall(vault.address, vault.rootToken)('POST', `kv/data/${app.id}`, put)).status).toBe(
    200,
  );
  return app;
}

/** The app reads its file once. */
function startAppWithFile({ apps }: Scene): Promise<App> {
  return apps.start({
    state: { secret: { secretName: 'web' } },
    container: { envFrom: [] },
    script: 'TOKEN=$(cat /state/TOKEN); serve; idle',
    probe: true,
  });
}

async function expectKeyKept(app: App): Promise<void> {
  expect(await app.valueInVault(3)).toBeUndefined();
  expect(await app.runningValues()).toEqual([mailPassword]);
}

async function expectNewValue(app: App): Promise<void> {
  const rotated = await app.valueInVault(2);
  expect(rotated).toBeDefined();
  expect(await app.runningValues()).toEqual([rotated]);
}

const rotation = ({ id }: App): string => `secret rotate ${id} TOKEN --location vault-only`;

export function scriptedRotations(): void {
  scenario('a script doesn’t restart an app without a key that Vault has lost', async (scene) => {
    const app = await startAppThatLosesKey(scene);
    for (const flag of ['', '--yes', '--confirm']) {
      const { code, result } = await scene.bot.runScript(`${rotation(app)} ${flag}`);
      expect([flag, code, result.plan?.findings]).toEqual([flag, 1, ['removed-other-key']]);
      await expectKeyKept(app);
    }
  });

  scenario('no sync takes a removed key from a pod, and the question’s repair works', async (scene) => {
    const { bot, chat } = scene;
    const app = await startAppThatLosesKey(scene);
    const { plan } = await bot.callTool('secret_sync', { target: app.id });
    expect(plan?.findings).toEqual(['removed-other-key']);
    await bot.callTool('secret_sync', { target: app.id, plan: plan.id });
    await expectKeyKept(app);

    // This also refreshes the cache of whichever bot pod answers.
    const readTodo = async () => {
      await chat.ask(`/secret status ${app.id}`);
      const shown = await chat.ask(`/secret todo ${scene.apps.namespace}`);
      return shown.text.includes('SMTP_PASSWORD') && shown;
    };
    const todo = await until(readTodo, { what: 'the to-do list to name the key', deadlineMs: 120_000 });
    expect(todo.text).not.toContain('[Sync');
    const earlier = new Set(chat.messages().map(({ entry }) => entry.ts));
    await chat.press(todo, `Show how to recover ${app.id}`);
    await chat.message(
      'the steps to recover',
      ({ entry, text }) => !earlier.has(entry.ts) && text.includes('To copy SMTP_PASSWORD back'),
    );
    const question = await chat.ask(`/secret sync ${app.id}`);
    expect(question.text).toContain('This leaves an app without a key that it had');
    await expectKeyKept(app);

    expect(await runCopy(bot.cluster, question.text)).toMatchObject({ status: 0 });
    const { state, text } = await chat.ask(`/secret sync ${app.id} --restart`);
    expect(state, text).toBe('success');
    expect(await app.runningValues()).toEqual([mailPassword]);
  });

  scenario('a script restarts an app that mounts its file', async (scene) => {
    const app = await startAppWithFile(scene);
    expect((await scene.bot.runScript(rotation(app))).code).toBe(0);
    await expectNewValue(app);
  });
}

/** A night covers the whole cluster, and ends at the first failure, so no other scenario may run beside this one. */
export function scheduledRotations(): void {
  scenario(
    'the schedule skips an app that would lose a key, and restarts one that mounts its file',
    async (scene) => {
      const { bot, chat } = scene;
      const { adminApi, vault } = bot.cluster;
      const schedule = async ({ id }: App): Promise<void> => {
        const line = `/secret policy ${id} TOKEN --location vault-only --every 90d --auto`;
        expect((await chat.ask(line)).state).toBe('success');
        const overdue = { 'chatelaine-rotated': `TOKEN=2020-01-01T00:00:00Z|${alertSeat.user}` };
        await vaultCall(vault.address, vault.rootToken)('PATCH', `kv/metadata/${id}`, {
          custom_metadata: overdue,
        });
      };
      // The leader checks every minute, but skips a night that it has already claimed.
      const claim = '/apis/coordination.k8s.io/v1/namespaces/chatelaine/leases/auto-rotations';
      await until(() => adminApi.need('GET', claim), { what: 'the first night', deadlineMs: 300_000 });
      const [mailer, withFile] = await Promise.all([
        startAppThatLosesKey(scene, schedule),
        startAppWithFile(scene),
      ]);
      await schedule(withFile);
      await adminApi.need('DELETE', claim);
      const { text } = await openChat(bot.slack, alertSeat).message(
        'the result of the night',
        ({ state, text: shown }) =>
          state !== 'working' && /scheduled/i.test(shown) && shown.includes(withFile.id),
      );
      expect(text).toMatch(new RegExp(`${mailer.id}[^]*SMTP_PASSWORD`));
      await expectKeyKept(mailer);
      await expectNewValue(withFile);
    },
  );
}
