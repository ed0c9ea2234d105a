/** `chatelaine try` on the mock servers. test/real/pods/tutorial runs the installed package with real pods. */

import { exec } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, type TestContext, test } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { startNetworkLink } from '../../../playground/network-link.ts';
import { app, people } from '../../../playground/slack/seed.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { startVault } from '../../../playground/vault/stand-in.ts';
import { startWorld } from '../../../playground/world.ts';
import { slackTokens, startTrial } from '../../support/trial.ts';
import { formText, press } from './ask.ts';

const program = `'${process.execPath}' '${join(import.meta.dirname, '../../../src/main.ts')}'`;
const rotate = '/secret rotate media/jellyfin api-key';
const ctrlC = '\u0003';

async function open({ onTestFinished }: TestContext, env: Record<string, string> = slackTokens) {
  const received: Received[] = [];
  const world = await startWorld({ record: (request) => void received.push(request), rateLimits: false });
  const { slack, vault, kubernetes } = world;
  const account = kubernetes.object('ServiceAccount', 'chatelaine', 'chatelaine');
  kubernetes.remove('ServiceAccount', 'chatelaine', 'chatelaine');
  const home = mkdtempSync(join(tmpdir(), 'chatelaine-try-'));
  writeFileSync(join(home, 'kubeconfig'), kubernetes.kubeconfig(kubernetes.adminToken));
  writeFileSync(join(home, '.vault-token'), vault.rootToken);
  // Stands in for a port-forward.
  const link = await startNetworkLink(Number(new URL(vault.url).port));
  const login = { VAULT_ADDR: `http://127.0.0.1:${link.port}`, KUBECONFIG: 'kubeconfig' };
  const trials: ReturnType<typeof startTrial>[] = [];
  const start = () =>
    trials[trials.push(startTrial({ program, slack, home, env: { ...login, ...env } })) - 1];
  onTestFinished(async () => {
    for (const each of trials) each.kill();
    if (process.env['SHOW_CHAT'])
      console.log(trials.map((each) => each.screen()).join('\n'), trials[0]?.chat());
    link.close();
    await world.close();
    rmSync(home, { recursive: true });
  });
  const writes = () =>
    received.filter(
      ({ server, method, url }) =>
        server !== 'slack' &&
        method !== 'GET' &&
        method !== 'LIST' &&
        !/reviews|capabilities|dryRun=All/.test(url),
    );
  const installBot = () =>
    kubernetes.put({ ...account, metadata: { ...account.metadata, resourceVersion: undefined } });
  const asScript = '--own-login --yes --store-address http://vault-active.security.svc:8200';
  const runCli = (words: string) =>
    promisify(exec)(`${program} ${words} ${asScript}`, { cwd: home, env: { ...login, HOME: home } });
  return { ...world, home, link, received, start, runCli, writes, installBot };
}

async function openPaired(context: TestContext) {
  const world = await open(context);
  const trial = world.start();
  await trial.pair();
  /** Sends a change, and answers the question about the Vault. Resolves at the question about the plan. */
  async function askFor(line: string) {
    await trial.say(line);
    await trial.answer(/same Vault/, 'y');
    await trial.asks(/\[y\/N/);
  }
  return { ...world, trial, askFor };
}

describe.runIf(process.platform === 'linux').concurrent('chatelaine try', () => {
  test('takes the tokens at hidden prompts, and keeps every token and value to itself', async (context) => {
    const { expect } = context;
    const world = await open(context, { CHATELAINE_LOG: 'debug' });
    const { vault, received, home } = world;
    const trial = world.start();
    expect(await trial.answer(/Paste the bot token/, app.appToken)).toMatch(
      /From a manifest.*\n\{"display_information.*\}\n/s,
    );
    expect(await trial.answer(/Paste the bot token/, vault.rootToken)).toContain(
      'That is the app-level token',
    );
    expect(await trial.answer(/Paste the bot token/, 'xoxb-mistyped-token')).toContain('starts with xoxb-');
    expect(await trial.answer(/Paste the bot token/, app.botToken)).toContain('Slack rejected the bot token');
    await trial.answer(/Paste the app-level token/, app.appToken);
    await trial.pair();

    const values = ['vendor-token-one-A7', 'vendor-token-two-B8'];
    for (const [index, value] of values.entries()) {
      const result = trial.expectMessage('Set api-token');
      await trial.say('/secret rotate network/external-dns api-token');
      if (index === 0) await trial.answer(/same Vault/, 'y');
      await trial.answer(/You enter the value next/, 'y');
      await trial.answer(/Enter api-token/, value);
      await trial.shows(/Waiting for the next command/);
      await result();
      expect(vault.read('network/external-dns')?.data['api-token']).toBe(value);
    }
    trial.type(ctrlC);
    expect(await trial.exited).toBe(0);

    const files = globSync(['**/*', '.config/**/*'], { cwd: home, withFileTypes: true }).filter((each) =>
      each.isFile(),
    );
    const saved = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'));
    const toSlack = received.filter(({ server }) => server === 'slack').map(({ body }) => body);
    const everything = JSON.stringify([trial.screen(), saved, toSlack, world.slack.history]);
    for (const secret of [...values, app.botToken, app.appToken, vault.rootToken])
      expect(everything).not.toContain(secret);
    expect(JSON.stringify(received.filter(({ server }) => server === 'slack'))).not.toContain(
      vault.rootToken,
    );
    expect(trial.screen()).toContain('command started');
    expect(trial.screen()).toContain('same Slack app');
  });

  test('a stranger, a wrong code, an unlisted command and an unconfirmed change do nothing', async (context) => {
    const { expect } = context;
    const world = await open(context);
    const { slack, home } = world;
    const trial = world.start();
    const code = await trial.code();
    expect((await trial.say(rotate)).text).toContain('isn’t paired');
    expect((await trial.say('/secret pair bbbbbbbb', people.requester)).text).toContain('isn’t the code');
    const welcome = await trial.say(`/secret pair ${code}`);
    for (const line of [`/secret pair ${code}`, '/secret list', rotate])
      expect((await trial.say(line, people.requester)).text).toContain('trial for one person');
    slack.openHome(people.requester);
    await expect.poll(() => JSON.stringify(slack.home(people.requester))).toContain('trial for one person');

    const refusals = {
      '/secret freeze all --reason test': 'needs the installed bot',
      '/secret new media/fresh TOKEN': 'needs the installed bot',
      '/secret change media/jellyfin': 'To change a secret, run',
      '/secret rotate media/*': 'needs the installed bot',
      '/secret leaked media/jellyfin api-key': 'chatelaine secret leaked',
      [`/secret set media/jellyfin api-key --from-file ${join(home, 'kubeconfig')} --dry-run`]:
        'chatelaine secret set --context playground',
      '/secret set media/jellyfin api-key hunter2-correct': 'Slack has seen it',
    };
    for (const [line, advice] of Object.entries(refusals))
      expect((await trial.say(line)).text).toContain(advice);
    expect(trial.screen()).not.toContain('asked in Slack');
    expect(trial.chat()).not.toContain('hunter2');

    const list = trial.expectMessage('media/jellyfin');
    await press(world, welcome.entry, 'List secrets');
    await list();
    for (const line of [`${rotate} --dry-run`, '/secret undo media/jellyfin --version 6 --dry-run'])
      expect((await trial.say(line)).text).toContain('Dry run: nothing was changed');
    for (const line of ['/vault status', '/secret todo', '/secret status jellyfin', '/secret help'])
      await trial.say(line);
    slack.openHome(people.admin);
    await expect
      .poll(() => slack.home(people.admin) && formText(world, slack.home(people.admin)))
      .toContain('Latest changes');

    expect((await trial.say(`${rotate} --confirm`)).text).toContain('Confirm this in your terminal');
    await trial.answer(/same Vault/, 'y');
    await trial.asks(/Run this plan/);
    expect((await trial.say('/secret sync media/sonarr')).text).toContain('Another change is still open');
    const declined = trial.expectMessage('was not rotated');
    trial.type('\r');
    await declined();

    await trial.say(rotate);
    await trial.asks(/Run this plan/);
    trial.type(ctrlC);
    expect(await trial.exited).toBe(0);
    expect(world.writes()).toEqual([]);
  });

  test('a value that breaks an app is undone, and Slack shows both results', async (context) => {
    const { expect } = context;
    const { trial, askFor, kubernetes, vault } = await openPaired(context);
    const before = vault.read('media/jellyfin')?.data;
    kubernetes.setBehavior('media/jellyfin', { crashes: 'on new value' });
    await askFor(rotate);
    const undone = trial.expectMessage('Undid');
    trial.type('y\r');
    const { text } = await undone();
    expect(text).toMatch(/Nothing watches the app.*Asked by @ada/is);
    expect(vault.read('media/jellyfin')?.data).toEqual(before);
    expect(trial.chat()).not.toContain('🔄');
  });

  test('the to-do list follows a recorded revocation at once', async (context) => {
    const { expect } = context;
    const { trial, askFor, runCli } = await openPaired(context);
    const key = 'network/external-dns api-token';
    await runCli(`secret policy ${key} --location external`);
    await runCli(`secret set ${key} --from-file kubeconfig`);
    expect((await trial.say('/secret todo network')).text).toContain('I revoked');
    await askFor(`/secret mark-revoked ${key}`);
    trial.type('y\r');
    await trial.shows(/Waiting for the next command/);
    expect((await trial.say('/secret todo network')).text).not.toContain('I revoked');
  });

  test('Ctrl-C during a change says what is open, with commands for the CLI', async (context) => {
    const { expect } = context;
    const { trial, askFor, vault } = await openPaired(context);
    await askFor(rotate);
    trial.type('y\r');
    await expect.poll(() => vault.read('media/jellyfin')?.version).toBe(8);
    trial.type(ctrlC);
    await trial.exited;
    for (const text of [trial.screen(), trial.chat()])
      expect(text).toMatch(
        /interrupted after the change had started.*chatelaine secret sync media\/jellyfin/s,
      );
    expect(trial.chat()).not.toContain('🔄');
  });

  test('closing the terminal during an offered undo still tells Slack what is open', async (context) => {
    const { expect } = context;
    const { trial, askFor, kubernetes, vault } = await openPaired(context);
    kubernetes.setBehavior('network/external-dns', { crashes: 'on new value' });
    await askFor('/secret rotate network/external-dns api-token');
    const asking = trial.expectMessage('Your terminal is asking');
    trial.type('y\r');
    await trial.answer(/Enter api-token/, 'a-token-that-is-wrong');
    await asking();
    await trial.answer(/Put the old value/, 'y');
    await expect.poll(() => vault.read('network/external-dns')?.version).toBe(4);
    const ended = trial.expectMessage('The trial has ended');
    trial.kill();
    await ended();
    expect(trial.chat()).toContain('interrupted after the change had started');
    expect(trial.chat()).not.toContain('🔄');
  });

  test('asks before it shares a Slack app', async (context) => {
    const { expect } = context;
    const { start, slack } = await openPaired(context);
    await expect.poll(() => slack.connections).toBe(2);
    const second = start();
    await second.answer(/Something else is connected/, '');
    expect(await second.exited).toBe(0);
    expect(second.screen()).not.toContain('/secret pair');
  });

  test('reports a seal, a dead port-forward and the all-clear', async (context) => {
    const { expect } = context;
    const { trial, vault, link, received } = await openPaired(context);
    const sealed = trial.expectMessage('is sealed');
    for (const { name } of vault.replicas) vault.seal(name);
    expect((await sealed()).text).toMatch(/The Vault node at 127.0.0.1:\d+ is sealed.*bao operator unseal/s);
    const before = received.length;
    expect((await trial.say('/secret status jellyfin')).text).toContain('A trial only sees one address');
    expect((await trial.say('/vault unseal')).text).toContain('bao operator unseal');
    expect(received.slice(before).filter(({ headers }) => 'x-vault-token' in headers)).toEqual([]);
    const unseen = trial.expectMessage('Can’t see Vault from this laptop');
    link.cut('refused');
    expect((await unseen()).text).toContain('kubectl exec -n security svc/vault-active -- bao status');
    expect((await trial.say('/secret list')).text).toContain('Can’t see Vault from this laptop');
    const clear = trial.expectMessage('is unsealed again');
    for (const { name } of vault.replicas) vault.unseal(name);
    await link.restore();
    expect((await clear()).state).toBe('success');
  });

  test('an answer doesn’t count once the address leads to another Vault', async (context) => {
    const { expect, onTestFinished } = context;
    const { trial, askFor, link, writes } = await openPaired(context);
    await askFor(rotate);
    link.cut('refused');
    const seen: Received[] = [];
    const record = (request: Received) => void seen.push(request);
    const other = await startVault({ seed: homelab, port: link.port, clusterId: 'production', record });
    onTestFinished(() => other.close());
    const refused = trial.expectMessage('was not rotated');
    trial.type('y\r');
    expect((await refused()).text).toContain('now leads to another Vault');
    expect((await trial.say('/secret list')).text).toContain('now leads to another Vault');
    expect(seen.filter(({ url }) => !url.includes('/sys/'))).toEqual([]);
    expect(writes()).toEqual([]);
  });

  test('stays with its cluster if the kubeconfig changes', async (context) => {
    const { expect, onTestFinished } = context;
    const { trial, home } = await openPaired(context);
    const other = await startWorld({});
    onTestFinished(() => other.close());
    const file = join(home, 'kubeconfig');
    const original = readFileSync(file, 'utf8');
    writeFileSync(file, other.kubernetes.kubeconfig(other.kubernetes.adminToken));
    const refused = trial.expectMessage('was not rotated');
    await trial.say(rotate);
    expect((await refused()).text).toContain('another API server');
    writeFileSync(file, original.replace(/("?current-context"?: ?)"?[\w-]+"?/, '$1"elsewhere"'));
    await trial.shows(/Waiting for the next command/);
    await trial.say(rotate);
    await trial.asks(/same Vault/);
  });

  test('an expired login is explained, and a new one needs a new trial', async (context) => {
    const { expect } = context;
    const world = await open(context);
    const { vault, home } = world;
    const logIn = () =>
      writeFileSync(join(home, '.vault-token'), vault.tokenFor(['default', 'chatelaine'], 3_600));
    logIn();
    const trial = world.start();
    await trial.pair();
    vault.expireTokens();
    expect((await trial.say('/secret list')).text).toContain('Vault login is missing or has expired');
    const second = world.start();
    expect(await second.exited).toBe(1);
    expect(second.screen()).toContain('Vault login is missing or has expired');
    logIn();
    expect((await trial.say('/secret list')).text).toContain('Vault login is missing or has expired');
  });

  test('ends once a bot is installed, and doesn’t start again', async (context) => {
    const { expect } = context;
    const { trial, askFor, installBot, start, writes, slack } = await openPaired(context);
    await askFor(rotate);
    installBot();
    expect(await trial.exited).toBe(0);
    expect(trial.chat()).toContain('The bot is installed, so the trial has ended');
    expect(slack.connections).toBe(0);
    expect(writes()).toEqual([]);
    const again = start();
    expect(await again.exited).toBe(1);
    expect(again.screen()).toContain('a bot manages the context');
  });
});
