/** Several clusters through the one-time page, forms, old buttons and MCP tools, and in `undo`, `adopt` and `--mount`. */

import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { commands } from '../../../commands/index.ts';
import { grants, pageOnLoopback, signing } from '../../../playground/configuration.ts';
import { people } from '../../../playground/slack/seed.ts';
import type { Entry } from '../../../playground/slack/shapes.ts';
import { startTerminal } from '../../../src/app.ts';
import { silentLog } from '../../../src/core/log.ts';
import { ToolRunner } from '../../../src/interfaces/terminal/mcp/tool-runner.ts';
import { readConfiguration } from '../../../src/setup/config/load.ts';
import { fastClock, timeoutSignal } from '../../support/fast-clock.ts';
import {
  appState,
  type FleetWorld,
  type FleetWorldOptions,
  type MockCluster,
  startFleetWorld,
  untilLoaded,
} from '../../support/fleet-world.ts';
import { until } from '../../support/until.ts';
import { ask, askForForm, cardsOf, nextCard, pressAndSee, runAnyway } from './ask.ts';

async function start(shape: FleetWorldOptions['shape']): Promise<FleetWorld> {
  const world = await startFleetWorld({ shape, configuration: await pageOnLoopback() });
  onTestFinished(() => world.close());
  await untilLoaded(world);
  return world;
}

function valueIn({ kubernetes }: MockCluster): string | undefined {
  return kubernetes.secretValue('media', 'jellyfin-secret', 'api-key');
}

/** Enters a value on the page that a message links to, and returns the result of the delivery. */
async function enter(world: FleetWorld, link: Entry, value: string) {
  const [url = ''] = /http:[^"]+\/value\/[\w-]+/.exec(JSON.stringify(link)) ?? [];
  const delivered = nextCard(world, { about: 'Asked by' });
  const body = new FormData();
  body.set('line-0', value);
  expect((await fetch(url, { method: 'POST', body })).status).toBe(200);
  return delivered('the entered value');
}

/** Starts an undo, and returns its message once that shows the rollback command. */
async function startUndo(world: FleetWorld, target: string, send = ask) {
  const ended = send(world, `/secret undo ${target}`, { about: 'Asked by', deadlineMs: 100_000 });
  const find = () => cardsOf(world).find((each) => JSON.stringify(each).includes('--cancel'));
  return { ended, entry: await world.slack.until(find, 'the rollback command', 30_000) };
}

function startAgent(world: FleetWorld): ToolRunner {
  const configuration = {
    ...world.configuration,
    signing: { ...signing, agentKeys: { env: 'AGENT_KEYS' } },
    grants: [{ to: ['agent'], may: ['read', 'rotate'], namespaces: ['*'], clusters: ['*'] }],
  };
  const loaded = readConfiguration(stringify(configuration), world.config, {
    env: { ...world.env, AGENT_KEYS: 'e'.repeat(64) },
    readFile: (path) => readFileSync(path, 'utf8'),
  });
  const options = { loaded, clock: fastClock(1), log: silentLog, version: 'test' };
  const runner = new ToolRunner({
    clock: options.clock,
    async connect(surface) {
      const terminal = await startTerminal(options, surface, 'agent');
      await terminal.ready(timeoutSignal(30_000));
      return terminal;
    },
  });
  onTestFinished(() => runner.close());
  return runner;
}

describe.each(['shared-vault', 'vault-per-cluster'] as const)('with %s', (shape) => {
  const isShared = shape === 'shared-vault';

  test('an MCP tool rotates in both clusters, and names the Vault of each path', async () => {
    const world = await start(shape);
    const rotate = commands.find(({ name }) => name === 'secret rotate')!;
    const { result } = await startAgent(world).run(
      rotate,
      { target: 'media/jellyfin' },
      new AbortController().signal,
    );
    const written = isShared
      ? [{ vault: 'vault', version: 8 }]
      : [
          { vault: 'staging', version: 4 },
          { vault: 'production', version: 8 },
        ];
    expect(result).toMatchObject({ outcome: 'done', paths: written });
    for (const cluster of [world.staging, world.production])
      expect(appState(cluster)).toMatchObject({ synced: true, restarts: 1 });
  });

  test('a policy accepts a namespace, and an expiry date for the only key', async () => {
    const world = await start(shape);
    const preview = await ask(world, '/secret policy media --every 90d', { about: 'media' });
    expect(preview.text).toMatch(/Schedule \d+ keys? in .?media/);
    const inOne = await ask(world, '/secret policy production:media --every 90d', {
      about: 'production:media',
    });
    expect(inOne.text).toMatch(/Schedule \d+ keys? in .?production:media/);
    const dated = await ask(world, '/secret policy production:media/jellyfin --expires 90d', {
      about: 'Updated',
    });
    expect(dated.state).toBe('success');
  });

  test('a leaked token stays on the to-do list across a restart, until every cluster has its replacement', async () => {
    const world = await start(shape);
    const name = isShared ? 'media/jellyfin' : 'staging:media/jellyfin';
    const tool = (command: string, args = {}) =>
      startAgent(world).run(
        commands.find((each) => each.name === command)!,
        args,
        new AbortController().signal,
      );
    expect(
      (await ask(world, `/secret policy ${name} api-key --location external`, { about: 'api-key' })).state,
    ).toBe('success');
    await ask(world, `/secret leaked ${name} --confirm`, { about: 'Leak report' });
    await world.restart();
    await untilLoaded(world);
    const report = await tool('secret todo', { kind: 'leaked' });
    expect(report.result.todo, JSON.stringify(report)).toMatchObject([{ secret: name, next: 'revoke' }]);
    const listed = await ask(world, '/secret todo', { about: 'has leaked' });
    await pressAndSee(world, listed.entry, `I revoked api-key in ${name}`, { about: 'Recorded that' });
    const first = await ask(world, '/secret set staging:media/jellyfin api-key');
    const link = isShared ? await pressAndSee(world, first.entry, 'Run anyway', { about: 'Enter' }) : first;
    await enter(world, link.entry, 'from-the-vendor');
    const isListed = async () =>
      (await ask(world, '/secret todo', { about: ' item' })).text.includes('has leaked');
    expect(await isListed()).toBe(isShared);
    await ask(world, `/secret sync ${name}`, { about: 'Asked by' });
    expect(await isListed()).toBe(false);
  });

  test('a value from the one-time page, and its undo, reach only the named cluster', async () => {
    const world = await start(shape);
    const [before, inProduction] = [valueIn(world.staging), valueIn(world.production)];
    const first = await ask(world, '/secret set staging:media/jellyfin api-key');
    const link = isShared ? await pressAndSee(world, first.entry, 'Run anyway', { about: 'Enter' }) : first;
    expect(/Vault +staging/.test(link.text)).toBe(!isShared);
    // A shared path isn't done until production has it too.
    const outcome = isShared ? 'warning' : 'success';
    expect((await enter(world, link.entry, 'entered-for-staging')).state).toBe(outcome);
    expect(valueIn(world.staging)).toBe('entered-for-staging');

    const { ended } = await startUndo(world, 'staging:media/jellyfin', isShared ? runAnyway : ask);
    const { vault } = world.staging;
    vault.write('media/jellyfin', vault.read('media/jellyfin', isShared ? 7 : 3)!.data, 'ada');
    expect((await ended).state).toBe(outcome);
    expect([valueIn(world.staging), valueIn(world.production)]).toEqual([before, inProduction]);
    expect(appState(world.production)).toMatchObject({ version: isShared ? 9 : 7, restarts: 0 });
  });

  test('a link and a Cancel button from before staging was added still work', async () => {
    const world = await start(shape);
    const inStaging = valueIn(world.staging);
    const { vault } = world.configuration as { vault: object };
    await world.restart({
      clusters: undefined,
      vaults: undefined,
      vault: { ...vault, name: undefined },
      grants,
    });
    await until('the bot to be ready', () => world.bot.problems().length === 0);
    await ask(world, '/secret rotate media/jellyfin api-key');
    const link = await ask(world, '/secret set media/jellyfin api-key');
    const undo = await startUndo(world, 'media/jellyfin');
    await world.restart();
    await untilLoaded(world);

    const pressed = await pressAndSee(world, undo.entry, 'Cancel');
    if (!isShared) await pressAndSee(world, pressed.entry, 'production:media/jellyfin');
    expect((await undo.ended).text).toContain('Cancelled the undo');

    expect((await enter(world, link.entry, 'entered-earlier')).state).toBe('success');
    expect(valueIn(world.production)).toBe('entered-earlier');
    expect(valueIn(world.staging)).toBe(isShared ? 'entered-earlier' : inStaging);
  }, 150_000);

  test('a form offers each cluster’s secrets, and the keys in that cluster’s Vault', async () => {
    const world = await start(shape);
    const { vault } = world.staging;
    vault.write('media/preview', { ...vault.read('media/preview')!.data, extra: 'x' }, 'ada');
    const { id: viewId, hash } = await askForForm(world, '/secret rotate');
    const user = people.admin;
    const search = async (actionId: string, value: string) =>
      (await world.slack.suggest({ user, viewId, actionId, value })).options.map((each) => each.value);
    expect((await search('field:target', 'jellyfin')).toSorted()).toEqual([
      'media/jellyfin',
      'production:media/jellyfin',
      'staging:media/jellyfin',
    ]);
    await world.slack.press({ user, viewId, actionId: 'field:target', value: 'staging:media/preview' });
    await world.slack.until(() => world.slack.modal(user)?.hash !== hash, 'the form to follow', 30_000);
    expect(await search('field:properties', '')).toEqual(['api-key', 'extra']);
  });

  test('adopt changes only the cluster that has the secret', async () => {
    const world = await start(shape);
    const file = 'kubernetes/apps/home/paperless/app/externalsecret.yaml';
    const whole = (await world.gitHost.tree('main')).files.get(file) ?? '';
    const withoutLabel = whole.replace(/ +metadata:\n +labels:\n +cnpg.io\/reload: .*\n/, '');
    await world.gitHost.as('ada').push('main', { [file]: withoutLabel });
    const { kubernetes } = world.production;
    const applied = kubernetes.object('ExternalSecret', 'home', 'paperless')!;
    kubernetes.put({ ...applied, spec: parse(withoutLabel).spec });

    const refused = await ask(world, '/secret adopt staging:home/paperless db-password');
    expect(refused.text).toContain('There is no secret');
    const adopt = async () => (await ask(world, '/secret adopt home/paperless db-password')).text;
    await expect
      .poll(adopt, { timeout: 30_000 })
      .toContain('Enable rotation of db-password in production:home/paperless: waiting for approval');
    expect(world.gitHost.pulls()).toHaveLength(1);
  });
});

test('--mount selects a mount, and is refused if the secret reads another', async () => {
  const world = await start('mount-per-cluster');
  const [staging, production] = world.clusterEntries;
  await world.restart({ clusters: [{ ...staging, mounts: undefined }, production] });
  await untilLoaded(world);
  const remove = async (mount: string) =>
    (await ask(world, `/secret remove staging:media/jellyfin --mount ${mount}`)).text;
  expect(await remove('kv')).toMatch(/isn’t stored in the Vault mount “kv”[^]*--mount vault:staging/);
  expect(await remove('staging')).toMatch(/In Vault +staging\/media\/jellyfin/);
});
