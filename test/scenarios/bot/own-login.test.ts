/** `--own-login` without a configuration file, on the mock servers. test/real/pods/tutorial runs it in a terminal. */

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import type { Received } from '../../../playground/http-stand-in.ts';
import { startWorld } from '../../../playground/world.ts';
import { stoppedEarly } from '../../../src/app/own-login/cards.ts';
import { openOwnLoginMode } from '../../../src/app/own-login/own-login.ts';
import { suggestionFormatter } from '../../../src/app/own-login/suggestions.ts';
import { readValueFile } from '../../../src/app/value-file.ts';
import { runWrite } from '../../../src/app/write/write.ts';
import { startTerminal } from '../../../src/app.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { createLog } from '../../../src/core/log.ts';
import { runCli } from '../../../src/interfaces/terminal/cli.ts';
import { openQuestions } from '../../../src/interfaces/terminal/questions.ts';
import { createTerminalSurface } from '../../../src/interfaces/terminal/terminal-surface.ts';
import { deployReadmeApp } from '../../support/readme-app.ts';
import { objectsOf } from './apps.ts';

const app = 'media/jellyfin';
const rotate = `secret rotate ${app} api-key`;

interface Run {
  /** What the person types at each prompt. Without it, there is no terminal. */
  readonly types?: readonly (string | (() => string))[];
  readonly yes?: boolean;
  readonly output?: 'json';
  readonly storeAddress?: string | undefined;
  readonly context?: string;
  /** Adds another cluster to the kubeconfig. */
  readonly hasStaging?: boolean;
  readonly token?: string;
  readonly kubeToken?: string;
  readonly stdin?: string;
  readonly files?: ReadonlyMap<string, string>;
  readonly stop?: AbortController;
  readonly keepsNewValue?: boolean;
}

async function open() {
  const received: Received[] = [];
  const world = await startWorld({ record: (request) => void received.push(request) });
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-own-'));
  onTestFinished(async () => void (await Promise.all([world.close(), rm(folder, { recursive: true })])));
  const { kubernetes, vault } = world;
  kubernetes.remove('ServiceAccount', 'chatelaine', 'chatelaine');
  const server: string = kubernetes.objects('ClusterSecretStore')[0].spec.provider.vault.server;

  async function run(line: string, options: Run = { yes: true }) {
    const { types, yes = false, stop = new AbortController() } = options;
    const { signal } = stop;
    const before = received.length;
    const kubeconfig = JSON.parse(kubernetes.kubeconfig(options.kubeToken ?? kubernetes.adminToken));
    if (options.hasStaging) {
      kubeconfig.clusters.push({ ...kubeconfig.clusters[0], name: 'staging' });
      kubeconfig.contexts.push({ name: 'staging', context: { cluster: 'staging', user: 'playground' } });
    }
    await writeFile(join(folder, 'config'), JSON.stringify(kubeconfig));
    const input = Object.assign(new PassThrough(), { isTTY: true });
    const replies = [...(types ?? [])];
    let text = '';
    const write = (more: string): void => {
      text += more;
      if (more !== '> ') return;
      const reply = replies.shift() ?? '\u0003';
      setImmediate(() => input.write(`${typeof reply === 'string' ? reply : reply()}\r`));
    };
    let logged = '';
    const common = {
      clock: systemClock,
      version: 'test',
      log: createLog('debug', 'test', { write: (entry) => void (logged += entry) }),
    };
    const formatCommand = suggestionFormatter(commands, {
      cluster: {},
      ownLogin: { yes, storeAddress: undefined },
    });
    const style = { colours: false, width: 120, formatCommand, isBrief: types !== undefined };
    const stdin = Readable.from([Buffer.from(options.stdin ?? '')]);
    const env = { VAULT_ADDR: vault.url, VAULT_TOKEN: options.token ?? vault.rootToken, HOME: folder };
    const own = {
      ...common,
      env,
      cluster: { kubeconfig: 'config', context: options.context },
      folder,
      signal,
    };
    const { adapt, adaptSurface, loaded, ...setup } = await openOwnLoginMode({
      ...own,
      command: '',
      runWrite: (words, _stop, mayWrite) =>
        runWrite({ ...own, mayWrite, input, style, write, writeError: write }, words),
      yes,
      output: options.output ?? 'text',
      files: options.files,
      keepsNewValue: options.keepsNewValue,
      storeAddress: 'storeAddress' in options ? options.storeAddress : server,
      questions: openQuestions({
        ...common,
        input,
        write,
        signal,
        style,
        hasPerson: types !== undefined,
        interrupted: stoppedEarly,
      }),
      readValueFile: (file, call) => readValueFile(file, stdin, call),
    });
    const limits = { ...loaded.configuration.limits, settleSeconds: 1, pauseSeconds: 0 };
    const runner = await startTerminal(
      { ...common, ...setup, loaded: { ...loaded, configuration: { ...loaded.configuration, limits } } },
      adaptSurface(createTerminalSurface({ style, write, redraws: false, listsSteps: true })),
    );
    signal.addEventListener('abort', () => void runner.close());
    await runner.ready(signal);
    const code = await runCli(
      { dispatcher: adapt(runner), style, output: 'text', signal, write },
      line.split(' '),
    );
    await runner.close();
    if (process.env['SHOW_CHAT']) console.log(`$ ${line}\n${text}`);
    const requests = received.slice(before).map(({ method, url }) => `${method} ${url}`);
    const writes = requests.filter((each) => !/^GET |dryRun=All|selfsubject|capabilities-self/.test(each));
    const reads = requests.filter((each) => /^GET .*\/(?:data|secrets)\//.test(each));
    return { code, text, logged, writes, reads };
  }
  const value = (key = 'api-key') => kubernetes.secretValue('media', 'jellyfin-secret', key);
  const annotate = (path: string, custom: object) =>
    fetch(`${vault.url}/v1/kv/metadata/${path}`, {
      method: 'PATCH',
      headers: { 'x-vault-token': vault.rootToken, 'content-type': 'application/merge-patch+json' },
      body: JSON.stringify({ custom_metadata: custom }),
    });
  /** A user who can read everything, and only patch these resources. */
  const limitedUser = (patches: readonly string[], reads: readonly string[] = ['*']): string => {
    const [apiVersion, metadata] = ['rbac.authorization.k8s.io/v1', { name: 'limited' }];
    const rules = [
      { apiGroups: ['*'], resources: reads, verbs: ['get', 'list', 'watch'] },
      { apiGroups: ['*'], resources: patches, verbs: ['patch'] },
    ];
    const subject = { kind: 'ServiceAccount', namespace: 'media', name: 'limited' };
    kubernetes.put({
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { ...metadata, namespace: 'media' },
    });
    kubernetes.put({ apiVersion, kind: 'ClusterRole', metadata, rules });
    kubernetes.put({
      apiVersion,
      kind: 'ClusterRoleBinding',
      metadata,
      roleRef: { kind: 'ClusterRole', ...metadata },
      subjects: [subject],
    });
    return kubernetes.issueToken('media', 'limited');
  };
  return { kubernetes, vault, server, run, value, annotate, limitedUser };
}

test('a person confirms the Vault and the plan, and only the value, its metadata and annotations are written', async () => {
  const { run, value, vault, server } = await open();
  const { code, text, logged, writes, reads } = await run(rotate, {
    types: ['y', 'y'],
    storeAddress: undefined,
  });
  expect(text).toMatch(
    /Context +playground \(other clusters.*Vault +http.*reads v7 with your token.*Run this plan\? .*… .*✓ Rotated api-key/s,
  );
  expect(text).toContain(`reads from ${server}. Is that the same Vault as ${vault.url},`);
  expect([code, reads]).toEqual([0, []]);
  expect(
    writes.filter((each) => !/^PATCH .*\/(?:kv\/(?:meta)?data|externalsecrets|deployments)\//.test(each)),
  ).toEqual([]);
  expect(vault.read(app).data['api-key']).toBe(value());
  expect(vault.custom(app)['chatelaine-proven']).toContain('8');
  expect(text + logged).not.toContain(value());
});

test('a person confirms the Vault only once, and a script still has to name the store', async () => {
  const { run, server } = await open();
  const first = await run(rotate, { types: ['y', ''], storeAddress: undefined });
  expect(first.text).toContain('Saved this answer');
  const second = await run(rotate, { types: [''], storeAddress: undefined });
  expect(second.text).not.toContain('same Vault');
  expect(second.text).toContain(`(${server} in the cluster)`);
  expect((await run(rotate, { yes: true, storeAddress: undefined })).text).toContain('add --store-address');
});

test('with several clusters in the kubeconfig, a script has to name the context beside the store', async () => {
  const { run, server } = await open();
  const refused = await run(rotate, { yes: true, hasStaging: true });
  expect(refused.text.replace(/\s+/g, ' ')).toContain(
    `add --store-address ${server} --context playground (both, because your kubeconfig has several clusters)`,
  );
  expect([refused.code, refused.writes]).toEqual([1, []]);
  expect((await run(rotate, { yes: true, hasStaging: true, context: 'playground' })).code).toBe(0);
});

test('a secret in a KV v1 mount is refused for that reason', async () => {
  const { run, kubernetes } = await open();
  const [{ apiVersion, kind, spec }] = kubernetes.objects('ClusterSecretStore');
  const vault = { ...spec.provider.vault, path: 'plain', version: 'v1' };
  kubernetes.put({ apiVersion, kind, metadata: { name: 'plain' }, spec: { provider: { vault } } });
  for (const each of objectsOf({ name: 'legacy', spec: { secretStoreRef: { kind, name: 'plain' } } }))
    kubernetes.put(each);
  for (const [line, exitCode] of [
    ['secret rotate media/legacy api-key', 1],
    ['secret new media/legacy --no-old-data', 1],
    ['secret new media/legacy', 2],
  ] as const) {
    const { code, text, writes } = await run(line);
    expect(text).toContain('uses KV v1');
    expect.soft([code, writes]).toEqual([exitCode, []]);
  }
});

test('nothing is written until the Vault and the plan are both confirmed', async () => {
  const { run } = await open();
  for (const [line, options, message] of [
    [rotate, { types: [''] }, /was not rotated/],
    [rotate, { types: [] }, /interrupted/],
    [rotate, {}, /add --yes/],
    [rotate, { types: ['', 'y'], storeAddress: undefined }, /Nothing shows that/],
    [rotate, { yes: true, storeAddress: undefined }, /add --store-address http/],
    [rotate, { yes: true, storeAddress: 'https://other.example.org' }, /Nothing shows that/],
    [`${rotate} --plan 0123456789ab`, { yes: true }, /plan has changed/],
    [`secret undo ${app} --version 6`, { yes: true }, /Undo the changes/],
    [`secret set ${app} api-key`, { yes: true }, /--from-file/],
    [`secret set ${app} api-key`, { types: ['y', 'first-line\rsecond-line'] }, /several lines/],
    ['secret rotate media/*', { yes: true }, /requires a running bot.*chatelaine init/s],
    ['secret rotate network/envoy-gateway', { yes: true }, /certificate requires a running bot/],
    [`secret policy ${app} --every 90d --auto`, { yes: true }, /schedule requires a running bot/],
  ] as const) {
    const { code, text, writes } = await run(line, options);
    expect.soft(text).toMatch(message);
    expect.soft(text).not.toContain('-line');
    expect.soft([code, writes], text).toEqual([1, []]);
  }
});

test('a plan that changes during the prompt is shown again', async () => {
  const { run, vault } = await open();
  const writeMeanwhile = (): string => (vault.write(app, vault.read(app).data, 'kim') ? 'y' : '');
  const { text, writes } = await run(rotate, { types: [writeMeanwhile, ''] });
  expect(text).toMatch(/as v8.*The plan has changed.*as v9/s);
  expect(writes).toEqual([]);
});

test('a value that crashes the app is undone with the user’s token, unless they switch that off', async () => {
  const { run, value, kubernetes } = await open();
  const old = value();
  kubernetes.setBehavior(app, { crashes: 'on new value' });
  const undone = await run(rotate);
  expect(undone.text).toMatch(/Undid the rotation of api-key.*healthy again/s);
  expect([undone.code, value(), undone.reads]).toEqual([3, old, [`GET /v1/kv/data/${app}?version=7`]]);
  const again = `${rotate} --no-rollback --location vault-only`;
  const question = await run(again);
  expect([question.code, question.writes]).toEqual([1, []]);
  const [, plan] = /Run anyway: .* (--plan \w{12}) .*--own-login .*--yes/.exec(question.text);
  const kept = await run(`${again} ${plan}`);
  expect(kept.text).toContain('you specified --no-rollback');
  expect(kept.reads).toEqual([]);
  expect(value()).not.toBe(old);
});

test('set takes a value at a hidden prompt or from standard input, and undo brings the last one back', async () => {
  const { run, value } = await open();
  const typed = await run(`secret set ${app} api-key`, { types: ['y', 'typed-value-1'] });
  expect([typed.code, value()]).toEqual([0, 'typed-value-1']);
  expect(typed.text + typed.logged).not.toContain('typed-value-1');
  const piped = await run(`secret set ${app} api-key --from-file -`, { yes: true, stdin: 'piped-value-2\n' });
  expect([piped.code, value()]).toEqual([0, 'piped-value-2']);
  const undone = await run(`secret undo ${app}`, { types: ['y'] });
  expect([undone.code, value()]).toEqual([0, 'typed-value-1']);
});

test('a question’s buttons are choices, and a saved answer isn’t reported as a rotation', async () => {
  const { run, vault, annotate } = await open();
  const path = 'home/home-assistant';
  const line = `secret rotate ${path} mqtt-password`;
  await annotate(path, { 'chatelaine-locations': null });
  const script = await run(line);
  expect(script.text).toContain('which of these is true?');
  expect(script.text).not.toContain('--plan');
  expect([script.code, script.writes]).toEqual([1, []]);
  const saved = await run(line, { types: ['1', 'y'] });
  expect(saved.text.split('Type a number')[0].split(/\s+/).length).toBeLessThan(60);
  expect(saved.text).toContain('(Chatelaine may generate one)');
  expect(script.text).toContain('--location LOCATION');
  expect(saved.text).not.toContain('--location LOCATION');
  expect(vault.custom(path)['chatelaine-locations']).toBe('mqtt-password=shared');
  expect(saved.code).toBe(1);
  await annotate(path, { 'chatelaine-locations': null });
  const rotated = await run(line, { types: ['2', 'y'] });
  expect(rotated.code, rotated.text).toBe(0);
});

test('the answer that a key protects stored data is saved without a confirmation', async () => {
  const { run, vault, annotate } = await open();
  const path = 'home/home-assistant';
  await annotate(path, { 'chatelaine-locations': null });
  const { text } = await run(`secret rotate ${path} mqtt-password`, { types: ['3'] });
  expect(text).not.toContain('[y/N');
  expect(vault.custom(path)['chatelaine-encryption-keys']).toBe('mqtt-password=yes');
});

test('new provides the first values of an app, and writes no metadata before them', async () => {
  const { run, kubernetes, vault } = await open();
  const keys = { N8N_ENCRYPTION_KEY: '?', OPENAI_API_KEY: '?', DB_USER: '?' };
  for (const each of objectsOf({ name: 'notebook', keys })) kubernetes.put(each);
  await expect
    .poll(() => JSON.stringify(kubernetes.object('ExternalSecret', 'media', 'notebook').status))
    .toContain('False');
  const line = 'secret new media/notebook';
  const script = await run(line);
  expect(script.text).toContain('have data from before?');
  const mistyped = await run(`${line} --no-old-data`, {
    yes: true,
    files: new Map([['OTHER', '-']]),
    stdin: 'x',
  });
  expect(mistyped.text).toContain('isn’t one of the missing ones');
  const existing = await run(`secret new ${app}`);
  expect([script, mistyped, existing].flatMap(({ writes }) => writes)).toEqual([]);
  const files = new Map([['DB_USER', '-']]);
  const { code, text, writes } = await run(line, {
    types: ['2', 'y', 'from-the-vendor'],
    files,
    stdin: 'notebook\n',
  });
  expect(text).toMatch(/get one from OpenAI.*Enter OPENAI_API_KEY.*✓ Created/s);
  expect(text).not.toContain('from-the-vendor');
  expect([code, writes[0]]).toEqual([0, 'POST /v1/kv/data/media/notebook']);
  expect(vault.read('media/notebook').data).toEqual({
    N8N_ENCRYPTION_KEY: expect.any(String),
    OPENAI_API_KEY: 'from-the-vendor',
    DB_USER: 'notebook',
  });
});

test('in a terminal, new --copy does the copy itself', async () => {
  const { run, vault, kubernetes } = await open();
  const metadata = { namespace: 'media', name: 'ledger-secret' };
  kubernetes.put({ apiVersion: 'v1', kind: 'Secret', metadata, data: { 'api-key': btoa('running-value') } });
  for (const each of objectsOf({ name: 'ledger' })) kubernetes.put(each);
  await expect
    .poll(() => JSON.stringify(kubernetes.object('ExternalSecret', 'media', 'ledger').status))
    .toContain('False');
  const { code, text } = await run('secret new media/ledger --copy', { types: ['y', 'y'] });
  expect(code, text).toBe(0);
  expect(vault.read('media/ledger').data).toEqual({ 'api-key': 'running-value' });
  expect(text).not.toMatch(/running-value|--from-secret/);
});

test('after Ctrl-C, the message and status say what is open, and sync finishes the job', async () => {
  const { run, vault, value } = await open();
  const stop = new AbortController();
  vault.onChange(() => stop.abort(stoppedEarly()));
  const stopped = await run(rotate, { yes: true, stop });
  expect(stopped.text).toMatch(/Vault may have a new version.*secret sync media\/jellyfin/s);
  expect(stopped.text).not.toContain('bot pod');
  expect((await run(`secret status ${app}`)).text).toContain(`secret sync ${app}`);
  expect((await run(`secret sync ${app}`)).code).toBe(0);
  expect(value()).toBe(vault.read(app, 8).data['api-key']);
});

test('if the token expires after the write, the apps still get the value', async () => {
  const { run, vault, value } = await open();
  const token = vault.tokenFor(['chatelaine', 'default'], 3600);
  vault.onChange(() => vault.expireTokens());
  const { text } = await run(rotate, { yes: true, token });
  expect(text).toMatch(/Version 8 is in Vault.*couldn’t check \(your Vault token is invalid or has expired/s);
  expect(value()).toBe(vault.read(app, 8).data['api-key']);
});

test('it stops if a bot is installed while the value is being entered', async () => {
  const { run, kubernetes } = await open();
  const metadata = { namespace: 'home', name: 'bot', labels: { 'app.kubernetes.io/name': 'chatelaine' } };
  const install = () =>
    kubernetes.put({ apiVersion: 'v1', kind: 'ServiceAccount', metadata }) ? 'typed' : '';
  const { text, writes } = await run(`secret set ${app} api-key`, { types: ['y', install] });
  expect(text).toContain('ServiceAccount home/bot');
  expect(writes).toEqual([]);
});

test('it stops where a bot is installed, even during the prompt, or if it can’t find out', async () => {
  const { run, kubernetes, limitedUser } = await open();
  const kubeToken = limitedUser(
    ['*'],
    ['clustersecretstores', 'secretstores', 'externalsecrets', 'deployments'],
  );
  const blind = await run(rotate, { yes: true, kubeToken });
  expect(blind.text).toMatch(/can’t tell whether a bot manages.*list serviceaccounts/);
  const metadata = { namespace: 'home', name: 'bot', labels: { 'app.kubernetes.io/name': 'chatelaine' } };
  const install = (): string =>
    kubernetes.put({ apiVersion: 'v1', kind: 'ServiceAccount', metadata }) ? 'y' : '';
  const remote = await run(rotate, { types: [install] });
  expect(remote.text).toMatch(/from elsewhere, as the ServiceAccount home\/bot.*api-key --cluster NAME/s);
  kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { ...kubernetes.object('Deployment', 'media', 'sonarr').spec, replicas: 0 },
  });
  const local = await run(`secret set ${app} api-key --from-file value.txt`);
  expect(local.text.replace(/--context \S+/, '--context NAME')).toContain(
    `kubectl exec -n home -i --kubeconfig config --context NAME deploy/bot -- /nodejs/bin/node /app/chatelaine.js secret set ${app} api-key --from-file - < FILE`,
  );
  const several = await run(`secret set ${app} --from-file one=a.txt --from-file two=b.txt`);
  expect(several.text).toContain(`secret set ${app} one two`);
  expect(several.text).not.toContain('--from-file');
  expect([blind, remote, local].map(({ code, writes }) => [code, writes])).toEqual(
    Array.from({ length: 3 }, () => [1, []]),
  );
});

test.each([
  ['chatelaine-rotated-at-issuer', 'at its issuer'],
  ['chatelaine-proven-clusters', 'to another cluster'],
])('it refuses a path with %s in its metadata', async (key, message) => {
  const { run, annotate } = await open();
  await annotate(app, { [key]: 'other=x' });
  for (const line of [rotate, `secret sync ${app}`, `secret policy ${app} --every 90d`]) {
    const { text, writes } = await run(line);
    expect(text).toContain(message);
    expect(writes).toEqual([]);
  }
});

test('it checks the permissions before it writes, and says if the token couldn’t undo', async () => {
  const { run, vault, limitedUser } = await open();
  const unsynced = await run(rotate, { yes: true, kubeToken: limitedUser(['deployments']) });
  expect(unsynced.text).toMatch(/permission to patch ExternalSecret/);
  const unrestarted = await run(`${rotate} --restart`, {
    yes: true,
    kubeToken: limitedUser(['externalsecrets']),
  });
  expect(unrestarted.text).toMatch(/permission to patch Deployment/);
  const token = vault.tokenFor(['chatelaine', 'default'], 300);
  const undo = await run(`secret undo ${app} --version 6 --confirm`, { yes: true, token });
  expect(undo.text).toMatch(/token doesn’t have read on kv\/data\/media\/jellyfin/);
  expect([unsynced, unrestarted, undo].flatMap(({ writes }) => writes)).toEqual([]);
  const plan = await run(`${rotate} --dry-run`, { token });
  expect(plan.text).toMatch(/can’t restore v7.*token expires at/s);
  expect([plan.code, plan.writes]).toEqual([0, []]);
});

test('a key that the bot knows gets the README’s prompts, and a script still gets the question', async () => {
  const { run, kubernetes, vault } = await open();
  await deployReadmeApp({ kubernetes, vault });
  const readme = await readFile('README.md', 'utf8');
  const [, line, sample] = /^\$ chatelaine (secret rotate .*)\n([^`]+)```/m.exec(readme);
  expect((await run(line, { yes: true, types: [''] })).text).toContain('which of these is true?');
  const { text } = await run(line, { types: ['y', 'y'], storeAddress: undefined });
  expect(text.replaceAll('\r', '').split('\n')).toEqual(expect.arrayContaining(sample.trim().split('\n')));
});

test('rotate asks for a vendor’s value, but only a person, and only if that is the whole request', async () => {
  const { run, vault, annotate } = await open();
  const path = 'network/external-dns';
  const line = `secret rotate ${path} api-token`;
  vault.write(path, { ...vault.read(path).data, other: 'x' }, 'kim');
  await annotate(path, { 'chatelaine-locations': 'other=vault-only' });
  for (const [typed, options] of [
    [line, { yes: true, types: [''] }],
    [line, { output: 'json', types: [''] }],
    [`${line} --kind hex`, { types: [''] }],
    [`${line} other`, { types: [''] }],
  ] as const)
    expect.soft((await run(typed, options)).text).not.toContain('It won’t be shown');
  for (const types of [
    ['from-the-vendor', ''],
    ['y', ''],
    ['y', 'y', 'n'],
    ['y', 'from-the-vendor ', 'n'],
  ])
    expect((await run(line, { types })).writes).toEqual([]);
  const { code, text } = await run(line, { types: ['y', 'from-the-vendor'] });
  expect(text).toMatch(
    /Restart .*from Cloudflare.*https:\/\/dash\.cloudflare\.com.*Enter api-token.*✓ Set.*then revoke the old one/s,
  );
  expect([code, vault.read(path).data['api-token']]).toEqual([0, 'from-the-vendor']);
});

test('entering: set hides a token that is pasted too early, and says to revoke the old one', async () => {
  const { run, annotate } = await open();
  await annotate('network/external-dns', { 'chatelaine-locations': 'other=vault-only' });
  const types = ['too-early', 'y', 'from-the-vendor'];
  const { text } = await run('secret set network/external-dns api-token', { types });
  expect(text).not.toContain('too-early');
  expect(text).toMatch(/wasn’t shown or used.*✓ Set.*then revoke the old one/s);
});

test.each([
  ['network/external-dns api-token', 'a likely vendor'],
  ['media/plex claim-token', 'a recorded vendor'],
])(
  'entering: rotate %s, of %s, doesn’t say to keep or revoke a value that is marked as revoked',
  async (key) => {
    const { run } = await open();
    await run(`secret leaked ${key}`);
    expect((await run(`secret rotate ${key}`, { types: [''] })).text).toContain(
      'has leaked, so revoke it there now',
    );
    const marked = await run(`secret mark-revoked ${key}`);
    expect(marked.writes, marked.text).not.toEqual([]);
    const { text } = await run(`secret rotate ${key}`, { types: ['y', 'from-the-vendor'] });
    expect(text).toMatch(/already marked as revoked.*Version \d is/s);
    expect(text).not.toMatch(/Keep the old|revoke the old/);
  },
);

test('entering: rotate asks for a value that comes from elsewhere', async () => {
  const { run, annotate, value } = await open();
  await annotate(app, { 'chatelaine-locations': 'api-key=shared' });
  const { text } = await run(rotate, { types: ['y', 'from-the-database'] });
  expect(value(), text).toBe('from-the-database');
});

test('every command that is offered for a vendor’s token runs, and one of them closes its to-do item', async () => {
  const { run } = await open();
  const todo = async () => (await run('secret todo media')).text;
  const replaced = await run('secret rotate media/plex claim-token', { types: ['y', 'from-the-vendor'] });
  expect(await todo()).toMatch(/old value of claim-token/);
  const unknown = await run('secret rotate media/plex other');
  expect(unknown.text).toContain('secret new media/plex other (requires the bot)');
  const texts = [replaced.text, await todo(), (await run('secret status media/plex')).text];
  const offered = new Set(texts.join('').match(/(?<=: chatelaine ).*/g));
  expect([...offered].join()).toMatch(/mark-revoked.*dismiss/);
  for (const line of offered) {
    const { code, text } = await run(line.replace('--own-login', '--dry-run'));
    expect.soft(code, `${line}\n${text}`).toBe(0);
  }
  expect((await run('secret dismiss media/plex --reason later')).code).toBe(0);
  expect((await run('secret dismiss media/plex --reopen')).code).toBe(0);
  expect((await run([...offered][0].replace(' --own-login', ''), { types: ['y'] })).code).toBe(0);
  expect(await todo()).not.toMatch(/old value of claim-token/);
});

test.each([
  [
    'agrees',
    { types: ['y', 'wrong', 'y'] },
    {},
    /offers the last working value.*enter the value next.*\n✗ [^\n]*crashes[^\n]*\n[^\n]*exit[^\n]*\n· Undo .*will revert api-key.*Put the old value \(v7\) back\?.*✓ Undid/s,
  ],
  [
    'asks for details',
    { types: ['y', 'wrong', '?', ''] },
    {},
    /a copy of v7.*back\? .*previous version is v7.*back\? .*secret undo.*was not undone/s,
  ],
  ['presses Ctrl-C', { types: ['y', 'wrong'] }, {}, /Put the old value \(v7\) back\?.*was not undone\n$/s],
  [
    'has a leak',
    { types: ['y', 'wrong', 'y'] },
    { 'chatelaine-leaked': 'v7' },
    /^(?!.*secret undo).*set a working one instead/s,
  ],
  [
    'gave --no-rollback',
    { types: ['y', 'wrong', 'y'], keepsNewValue: true },
    {},
    /^(?!.*(?:secret undo| back\?)).*new value stays.*crashes.*don’t go back/s,
  ],
  ['gave --yes', { yes: true, types: ['wrong', 'y'] }, {}, /stays until you undo/],
])('an entered value crashes the app, and the person %s', async (who, options, custom, message) => {
  const { run, value, kubernetes, annotate } = await open();
  const old = value();
  await annotate(app, custom);
  kubernetes.setBehavior(app, { crashes: 'on new value' });
  const { code, text } = await run(`secret set ${app} api-key`, options);
  expect(text).toMatch(message);
  expect([code, value()]).toEqual([3, who === 'agrees' ? old : 'wrong']);
});

test('a leak is only recorded, and a crash then doesn’t restore its value', async () => {
  const { run, value, vault, kubernetes } = await open();
  const leaked = value();
  const report = `secret leaked ${app} api-key`;
  expect((await run(report, { types: ['n'] })).writes).toEqual([]);
  const { code, text, writes } = await run(report, { types: ['y'] });
  expect(text).toContain('Recorded the leak');
  expect({ code, writes }).toEqual({ code: 1, writes: [`PATCH /v1/kv/metadata/${app}`] });
  expect((await run(`secret todo ${app}`)).text).toContain('has leaked');
  kubernetes.setBehavior(app, { crashes: 'on new value' });
  expect((await run(rotate)).code).toBe(3);
  expect(vault.read(app).data['api-key']).not.toBe(leaked);
});

test('a leak names the vendor first, and doesn’t repeat a value that was typed as a key', async () => {
  const { run } = await open();
  expect((await run('secret leaked media/plex claim-token')).text).toMatch(/revoke it at Plex.*Recorded/s);
  expect((await run('secret leaked network')).text).toContain('isn’t fully recorded');
  const token = 'Zq8Lw2Xv7Nb4Kd9Rt3Hy6Mc1Pf5Js0Ga';
  for (const word of ['hunter2', '--key hunter2', token, `--key ${token}`]) {
    const { text, writes } = await run(`secret leaked media/plex ${word}`);
    expect(writes).toEqual([]);
    expect.soft(text).not.toMatch(/hunter2|Zq8/);
  }
});

test.each(['rotate', 'set'])('a leak’s dry run suggests %s with --no-rollback', (name) => {
  const format = suggestionFormatter(commands, { cluster: {} }, true);
  expect(format(`/secret ${name} ${app} api-key`)).toMatch(/api-key --no-rollback --own-login$/);
});

test('after two wrong values, the offered undo restores the one that worked', async () => {
  const { run, value, kubernetes } = await open();
  const old = value();
  kubernetes.setBehavior(app, { crashes: 'on new value' });
  await run(`secret set ${app} api-key`, { types: ['y', 'wrong', 'n'] });
  const { text } = await run(`secret set ${app} api-key`, { types: ['y', 'also-wrong', 'y'] });
  expect(text).toContain('Put the old value (v7) back?');
  expect(value(), text).toBe(old);
});

test('if the offered undo doesn’t cure the app, no second undo is suggested', async () => {
  const { run, kubernetes } = await open();
  kubernetes.setBehavior(app, { crashes: 'on new value' });
  const agree = () => {
    kubernetes.setBehavior(app, { crashes: 'always' });
    return 'y';
  };
  const { code, text } = await run(`secret set ${app} api-key`, { types: ['y', 'wrong', agree] });
  expect(text).toMatch(/✗ Undid .*doesn’t work(?!.*secret undo).*secret sync/s);
  expect(code).toBe(3);
});

test('rotate --no-rollback doesn’t offer the old value, even after it has asked for a vendor’s', async () => {
  const { run, kubernetes } = await open();
  for (const [target, key, ...typed] of [
    [app, 'api-key', 'y'],
    ['media/plex', 'claim-token', 'y', 'from-the-vendor'],
  ]) {
    kubernetes.setBehavior(target, { crashes: 'on new value' });
    const line = `secret rotate ${target} ${key} --no-rollback`;
    const { code, text, reads } = await run(line, { types: [...typed, 'y'], keepsNewValue: true });
    expect.soft(text).not.toMatch(/secret undo| back\?/);
    expect.soft([code, reads], text).toEqual([3, []]);
  }
});

test('a caution in the plan isn’t repeated', async () => {
  const { run } = await open();
  const { text } = await run('secret rotate media/sonarr SONARR_API_KEY', { types: ['y'] });
  expect(text).toMatch(/✓ Rotated.*Now update.*SONARR_API_KEY at kv\/sonarr/s);
  expect(text.match(/Clients that keep/g)).toHaveLength(1);
});

test('an undo only warns about the keys that it reverts, or says that it can’t tell', async () => {
  const { run } = await open();
  await run('secret rotate home/paperless secret-key');
  const unknown = await run('secret undo home/paperless --version 1');
  expect(unknown.text).toMatch(/can’t tell which keys have changed.*db-password is also stored/s);
  const { text } = await run('secret undo home/paperless', { types: ['y'] });
  expect(text).toMatch(/✓ Undid.*reverted secret-key.*No other key changed/s);
  expect(text).not.toMatch(/db-password|PostgreSQL password/);
});

test('a person and a script get the same question about a first value as in Slack', async () => {
  const { run, kubernetes } = await open();
  for (const each of objectsOf({ name: 'wiki', keys: { APP_SECRET: '?' } })) kubernetes.put(each);
  await expect
    .poll(() => JSON.stringify(kubernetes.object('ExternalSecret', 'media', 'wiki').status))
    .toContain('False');
  expect((await run('secret new media/wiki', {})).text).toContain('--source APP_SECRET=vault-only');
  const { text } = await run('secret new media/wiki', { types: ['1', ''] });
  expect(text).toMatch(/It protects stored data.*APP_SECRET \(password/s);
});
