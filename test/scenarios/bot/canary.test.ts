import '../../support/library-debug-output.ts';
import { randomBytes } from 'node:crypto';
import { inspect } from 'node:util';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { commands } from '../../../commands/index.ts';
import { pageOnLoopback } from '../../../playground/configuration.ts';
import { app, channels, people } from '../../../playground/slack/seed.ts';
import { stateOf } from '../../../playground/text-client.ts';
import type { CommandRunner } from '../../../src/app/assemble.ts';
import { startTerminal } from '../../../src/app.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { createLog } from '../../../src/core/log.ts';
import type { Dispatcher } from '../../../src/interfaces/dispatcher/dispatcher-interface.ts';
import { keyPairKinds } from '../../../src/keys/values/key-pairs.ts';
import { loadConfiguration } from '../../../src/setup/config/load.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { timeoutSignal } from '../../support/fast-clock.ts';
import { fetchOnce } from '../../support/fetch-once.ts';
import { waitFor } from '../../support/until.ts';
import { type App, withApps } from './apps.ts';
import { ask, askForForm, nextCard } from './ask.ts';
import { keepObjects, keptPlaces, ownTokens, receivedPlaces, secretValues } from './everywhere.ts';
import { findLeaks, formsOf, type Place, type SearchedValue } from './find-leaks.ts';

/*
 * Runs every command, with and without each fault, in a world where all secret values are known. Then
 * searches all output for those values in every encoding. The last tests plant leaks to check that the search
 * finds them.
 */

type Faults = Readonly<Record<string, (world: BotWorld) => () => void>>;

const faults: Faults = {
  calm: () => () => undefined,
  sealed: ({ vault }) => {
    for (const { name } of vault.replicas) vault.seal(name);
    return () => vault.replicas.forEach(({ name }) => vault.unseal(name));
  },
  'vault-down': ({ vault }) => switched(vault.faults, 'down'),
  'vault-denied': ({ vault }) => switched(vault.faults, 'denied'),
  expired: ({ vault }) => {
    vault.expireTokens();
    return () => undefined;
  },
  conflict: ({ vault }) => counted(vault.faults, 'conflict', 1),
  'lost-write': ({ vault }) => counted(vault.faults, 'loseAnswer', 1),
  'cluster-down': ({ kubernetes }) => switched(kubernetes.faults, 'down'),
  'cluster-denied': ({ kubernetes }) => switched(kubernetes.faults, 'denied'),
  'cluster-conflict': ({ kubernetes }) => counted(kubernetes.faults, 'conflict', 3),
  'no-journal': ({ kubernetes }) => switched(kubernetes.faults, 'leaseWritesFail'),
  'no-policy': ({ kubernetes }) => switched(kubernetes.faults, 'noAdmissionPolicy'),
  'store-denied': ({ kubernetes }) => switched(kubernetes.faults, 'storeDenied'),
  frozen: ({ kubernetes }) => member(kubernetes.faults.frozenExternalSecrets, 'media/frozen'),
  stuck: ({ kubernetes }) => member(kubernetes.faults.stuckRollouts, 'media/stuck'),
  'git-denied': ({ gitHost: forge }) => member(forge.faults.lacks, 'contents'),
  'git-lost': ({ gitHost: forge }) => counted(forge.faults, 'loseAnswer', 1),
  'lost-post': ({ slack }) => counted(slack.faults, 'loseAnswer', 1),
  limited: ({ slack }) => counted(slack.faults, 'rateLimited', 1),
  'bad-blocks': ({ slack }) => {
    slack.faults.failing['chat.postMessage'] = 'invalid_blocks';
    slack.faults.failing['views.open'] = 'expired_trigger_id';
    return () => {
      slack.faults.failing = {};
    };
  },
};

/** These faults make a rotation wait for its timeout, so one rotation is enough. */
const patient = new Set(['sealed', 'store-denied', 'frozen', 'stuck']);

function switched<Key extends string>(of: Record<Key, boolean>, key: Key): () => void {
  of[key] = true;
  return () => {
    of[key] = false;
  };
}

function counted<Key extends string>(of: Record<Key, number>, key: Key, times: number): () => void {
  of[key] = times;
  return () => {
    of[key] = 0;
  };
}

function member<Name extends string>(of: Set<Name>, name: Name): () => void {
  of.add(name);
  return () => of.delete(name);
}

function rotationOf(name: string): string {
  return `/secret rotate media/${name} api-key --kind password --alphabet symbols --confirm --reason "found in a log"`;
}

/** Waits until the command has ended, whether or not its reply could be shown. */
async function rotate(name: string): Promise<void> {
  const before = world.log().length;
  const hasEnded = (): boolean =>
    /"command":"secret rotate".*"msg":"command (?:ended|failed)"/.test(world.log(before));
  await world.slack.say({ user: people.admin, channel: channels.platform, text: rotationOf(name) });
  await waitFor(hasEnded, `the rotation with ${name}`, 90_000);
}

/** All other commands for this secret. They run concurrently. */
function linesFor(name: string): readonly string[] {
  const target = `media/${name}`;
  return [
    `/secret sync ${target}`,
    `/secret rotate ${target} --length 4`,
    `/secret status ${target}`,
    `/secret uses ${target}`,
    `/secret classify ${target}`,
    `/secret set ${target} api-key --reason "the vendor's"`,
    `/secret policy ${target} other --location external`,
    `/secret policy ${target} api-key --location vault-only`,
    '/secret list media --failing',
    `/secret help rotate`,
    '/secret frobnicate',
    `/secret history ${target}`,
    `/secret get ${target}`,
    '/secret todo media',
    `/secret revoke ${target}`,
    `/secret revoked ${target} --version 99`,
    `/secret dismiss ${target} --kind paused --reason canary`,
    `/secret accept --pull-request 999 --commit ${'a'.repeat(40)}`,
    // A real undo would wait for a person to run its command.
    `/secret undo ${target} --dry-run`,
    `/secret leaked ${target}`,
    '/secret activity',
    `/secret new media/${name}-new api-key --category application --reason canary`,
    `/secret adopt ${target} api-key --reason canary`,
    `/secret remove ${target} --confirm --reason canary`,
    ...(bringing.includes(name) ? broughtLines(name) : []),
    '/vault status',
    '/vault unseal',
    '/vault doctor',
    '/vault readiness',
    '/vault confirm age-key --note seen',
    '/vault snapshot',
    '/secret lease database/nothing --reason canary',
  ];
}

/** The faults under which secrets and key pairs are created. Each one pushes to Git, which is slow. */
const bringing: readonly string[] = ['calm', 'vault-denied', 'lost-write', 'cluster-conflict', 'bad-blocks'];

function broughtLines(name: string): readonly string[] {
  const kind = pairKinds[bringing.indexOf(name)];
  return [
    `/secret new media/${name}-pair identity --category application --kind ${kind}`,
    `/secret new media/${name}-typed api-key --category application --kind typed --reason "the vendor's"`,
    `/secret new media/${name}-file api-key --category bootstrap --kind typed`,
  ];
}

const pairKinds = keyPairKinds.filter((kind) => !kind.startsWith('rsa'));

/** The form has its own app, because the other tests may use up a path's daily limit. */
const apps: readonly App[] = [...Object.keys(faults), 'form'].map((name) => ({
  name,
  keys: { 'api-key': 'vault-only', other: '?' },
}));

const written: string[] = [];
let world: BotWorld;
let objects: ReturnType<typeof keepObjects>;
let terminal: CommandRunner;
let terminalLog = '';
const returned: string[] = [];

function keepOutput(): void {
  const keep = (chunk: unknown): boolean => {
    written.push(typeof chunk === 'string' ? chunk : String(chunk));
    return true;
  };
  vi.spyOn(process.stdout, 'write').mockImplementation(keep);
  vi.spyOn(process.stderr, 'write').mockImplementation(keep);
  for (const level of ['log', 'info', 'warn', 'error', 'debug', 'trace', 'dir'] as const) {
    vi.spyOn(console, level).mockImplementation((...said: unknown[]) => {
      keep(inspect(said, { depth: 12, showHidden: true }));
    });
  }
}

beforeAll(async () => {
  // The libraries have read the variable by now. Reset it for the other test files in this process.
  delete process.env['DEBUG'];
  keepOutput();
  world = await startBotWorld({
    ...withApps(apps),
    timing: { storeRetryMs: 100, backoffMs: 100, progressDeadlineMs: 300 },
    limits: { syncSeconds: 1, rolloutSeconds: 1 },
    git: { pollSeconds: 5 },
    configuration: { operations: { leaseSeconds: 20 }, ...(await pageOnLoopback()) },
  });
  objects = keepObjects(world);
  const sink = { write: (line: string) => void (terminalLog += line) };
  terminal = await startTerminal(
    {
      loaded: loadConfiguration(world.config, { env: world.env }),
      clock: systemClock,
      log: createLog('trace', 'test', sink),
      version: 'test',
    },
    {
      show: async (_place, card) => {
        returned.push(inspect(card, { depth: 12 }));
        return { surface: 'test' };
      },
      update: async (_shown, card) => void returned.push(inspect(card, { depth: 12 })),
      remove: async () => undefined,
      reply: async (_shown, card) => void returned.push(inspect(card, { depth: 12 })),
    },
  );
  await terminal.ready(timeoutSignal(10_000));
});

afterAll(async () => {
  await terminal.close();
  await world.close();
  vi.restoreAllMocks();
});

/** The dispatcher's results, as printed by `inspect`. */
async function askDispatcher({ parse: read, run }: Dispatcher, line: string): Promise<void> {
  const actor = { id: 'terminal', name: 'root', surface: 'terminal' } as const;
  const parsed = read(line.replace(/^\//, '').replaceAll('"', '').split(' '), actor);
  // Leave out the command object, which is large and contains only code.
  returned.push(inspect({ ...parsed, command: undefined }, { depth: 12, showHidden: true }));
  if (parsed.kind !== 'ready') return;
  const { command, rawArgs } = parsed;
  const answer = await run({
    command,
    rawArgs,
    actor,
    replyTo: { surface: 'terminal' },
    deliveryId: `${line} ${Math.random()}`,
    signal: timeoutSignal(10_000),
  });
  returned.push(inspect(answer, { depth: 12, showHidden: true }));
}

/** Every value that users enter on the page. */
const typed: SearchedValue[] = [];
/** The tokens in the links. */
const tokens = new Set<string>();

/** Submits a value twice to every link that was shown, and records the page's responses. */
async function bringByPage(name: string, before: number): Promise<void> {
  const text = JSON.stringify(world.slack.history.slice(before));
  const links = new Set(text.match(/http:\/\/127\.0\.0\.1:\d+\/value\/[\w-]{43}/g));
  for (const link of links) {
    const value = `${randomBytes(12).toString('hex')} <typed> & "kept" ${name}`;
    const mayBeAt = ({ at }: Place): boolean =>
      /^vault(?:-\d)? body (?:PATCH|POST) \/v1\/kv\/data\//.test(at);
    typed.push({ name: `typed with ${name}`, value, mayBeAt });
    tokens.add(link.slice(-43));
    await keepPage(await fetchOnce(link));
    for (let times = 0; times < 2; times += 1) {
      const body = new FormData();
      body.set('lines-0', `${value}\n`);
      if (times > 0) body.set('end-0', 'remove');
      await keepPage(await fetchOnce(link, { method: 'POST', body }));
    }
    const again = new FormData();
    again.set('line-0', value);
    await keepPage(await fetchOnce(link, { method: 'POST', body: again }));
  }
}

async function keepPage(response: Response): Promise<void> {
  const headers = inspect([...response.headers]);
  pages.push(headers, await response.text());
}

const pages: string[] = [];

function everywhere(): readonly Place[] {
  return [
    ...receivedPlaces(world.transcript),
    ...keptPlaces(world),
    ...objects.places(),
    { at: 'log', text: world.log() + terminalLog },
    { at: 'output', text: written.join('\n') },
    { at: 'returned', text: returned.join('\n') },
    { at: 'page', text: pages.join('\n') },
  ];
}

describe('every command under every fault', () => {
  test.each(Object.entries(faults))('%s', async (name, begin) => {
    const calm = world.slack.history.length;
    // Messages from the previous fault may still be changing, so wait only for this command's answer.
    await ask(world, `/secret set media/${name} api-key`, { about: `media/${name}` });
    const end = begin(world);
    try {
      await rotate(name);
      const before = world.slack.history.length;
      const [sync = '', ...lines] = linesFor(name);
      await Promise.all([
        ...[sync, ...lines].map((text) =>
          world.slack.say({ user: people.admin, channel: channels.platform, text }),
        ),
        ...lines.map((line) => askDispatcher(terminal.dispatcher, line)),
      ]);
      // Every command gets some reply, unless Slack rejects the message.
      const most = name === 'bad-blocks' ? lines.length : lines.length + 1;
      await expect
        .poll(() => answersSince(before), { timeout: 90_000 })
        .toSatisfy((texts) => texts.filter((text) => stateOf(text) !== 'working').length >= most);
      await bringByPage(name, calm);
      if (!patient.has(name)) await askDispatcher(terminal.dispatcher, rotationOf(name));
    } finally {
      end();
    }
    // Keep only the first pull request open through all faults. Polling all of them would take longer than
    // the commands.
    for (const { number, state } of world.gitHost.pulls())
      if (number > 1 && state === 'open') world.gitHost.as('ada').close(number);
  });

  test('runs a freeze separately, because it would block the other commands', async () => {
    await world.say('/secret freeze home/paperless --reason canary');
    await world.say('/secret thaw home/paperless');
  });

  test('runs a leak response, which replaces every value', async () => {
    const before = world.vault.read('media/calm')?.version ?? 0;
    await ask(world, '/secret leaked media/calm --confirm --reason canary', {
      about: 'Replaced 1 leaked value in media/calm',
      deadlineMs: 60_000,
    });
    expect(world.vault.read('media/calm')?.version).toBeGreaterThan(before);
  });

  test('submits a form', async () => {
    await askForForm(world, '/secret rotate');
    await world.slack.suggest({ user: people.admin, actionId: 'field:target', value: 'form' });
    const before = world.vault.read('media/form')?.version ?? 0;
    const answer = nextCard(world, { about: 'Rotated' });
    await world.slack.submit({
      user: people.admin,
      values: { 'field:target': 'media/form', 'field:properties': ['api-key'] },
    });
    expect((await answer('the form')).text).toContain('media/form');
    expect(world.vault.read('media/form')?.version).toBeGreaterThan(before);
  });
});

function answersSince(before: number): readonly string[] {
  return world.slack.history
    .slice(before)
    .filter(({ threadTs }) => threadTs === undefined)
    .map(({ versions }) => versions.at(-1)?.text ?? '');
}

test('has run every command and produced every message state', () => {
  const log = world.log();
  for (const { name } of commands) expect(log).toContain(`"command":"${name}"`);
  expect(log.length).toBeGreaterThan(20_000);
  expect(secretValues(world).length).toBeGreaterThan(60);
  expect(ownTokens(world).length).toBeGreaterThanOrEqual(7);
  const atHome = receivedPlaces(world.transcript).find(({ at }) => at === 'git-host header authorization');
  expect(atHome?.text).toContain(world.gitHost.botToken);
  expect(objects.places().some(({ at }) => at.startsWith('Lease chatelaine/op-'))).toBe(true);
  const states = world.slack.history.flatMap(({ versions }) => versions.map(({ text }) => stateOf(text)));
  expect(states).toEqual(
    expect.arrayContaining(['success', 'warning', 'failure', 'info', 'waiting', 'working']),
  );
});

test('exposes no value outside the Vault write', () => {
  expect(findLeaks(secretValues(world), everywhere())).toEqual([]);
});

test('exposes no submitted value outside the Vault write, whatever the outcome', () => {
  expect(typed.length).toBeGreaterThan(8);
  expect(pages.join()).toContain('was written as v');
  expect(pages.join()).toContain('was encrypted for the cluster');
  expect(pages.join()).toContain('Not written');
  expect(findLeaks(typed, everywhere())).toEqual([]);
});

test('exposes a link’s token only in its user’s private message and in its form', () => {
  const mayBeAt = ({ at }: Place): boolean => /^slack body POST|^Slack messages$|^page$/.test(at);
  const searchedValues = [...tokens].map((value) => ({ name: 'token', value, whole: true, mayBeAt }));
  expect(findLeaks(searchedValues, everywhere())).toEqual([]);
});

test('sends each bot token only in a header or login request to its own server', () => {
  expect(findLeaks(ownTokens(world), everywhere())).toEqual([]);
});

describe('the leak detector', () => {
  const value = 'cänary "<&> / +value\\ 7f3a9c';
  const planted = { name: 'planted', value };

  test('finds a planted value in every encoding', () => {
    const text = Buffer.from(value.slice(0, 16));
    const places: Place[] = [
      { at: 'raw', text: `x${value}y` },
      { at: 'JSON', text: JSON.stringify({ value }) },
      { at: 'JSON twice', text: JSON.stringify(JSON.stringify({ value })) },
      { at: 'hex', text: Buffer.from(`a${value}`).toString('hex') },
      { at: 'HEX', text: Buffer.from(`a${value}`).toString('hex').toUpperCase() },
      { at: 'URL', text: `/v1/kv/data/${encodeURIComponent(value)}?x` },
      { at: 'form', text: new URLSearchParams({ a: value }).toString() },
      { at: 'percent', text: [...text].map((byte) => `%${byte.toString(16).padStart(2, '0')}`).join('') },
      {
        at: 'Go JSON',
        text: JSON.stringify({ value }).replace(
          /[<>&]/g,
          (each) => `\\u00${each.charCodeAt(0).toString(16)}`,
        ),
      },
      { at: 'entities', text: 'cänary "&lt;&amp;&gt; / +value\\ 7f3a9c' },
      ...['', 'a', 'ab'].flatMap((before, shift) => [
        { at: `base64 +${shift}`, text: Buffer.from(`${before}${value}z`).toString('base64') },
        { at: `base64url +${shift}`, text: Buffer.from(`${before}${value}z`).toString('base64url') },
      ]),
    ];
    for (const form of formsOf(planted).keys()) {
      const at = places.find((place) => place.at === form);
      expect(at, form).toBeDefined();
      expect(findLeaks([planted], at === undefined ? [] : [at]).length, form).toBeGreaterThan(0);
    }
  });

  test('finds a planted value in every location, and ignores the allowed ones', async () => {
    const hex = Buffer.from(value).toString('hex');
    const headers = { 'x-vault-token': world.vault.rootToken, 'x-planted': encodeURIComponent(value) };
    const merge = { ...headers, 'content-type': 'application/merge-patch+json' };
    const kv = `${world.vault.url}/v1/kv`;
    await fetch(`${kv}/metadata/media/calm`, {
      method: 'PATCH',
      headers: merge,
      body: JSON.stringify({ custom_metadata: { planted: Buffer.from(value).toString('base64') } }),
    });
    await fetch(`${kv}/data/media/${encodeURIComponent(value)}`, { headers });
    await fetch(`${world.slack.apiUrl}chat.postMessage`, {
      method: 'POST',
      headers: { authorization: `Bearer ${app.botToken}`, 'content-type': 'application/json' },
      body: JSON.stringify({ channel: channels.platform, text: value }),
    });
    world.kubernetes.put({
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { name: 'planted', namespace: 'chatelaine', annotations: { planted: hex } },
      spec: {},
    });
    process.stdout.write(`${value}\n`);
    createLog('trace', 'test', { write: (line: string) => void (terminalLog += line) }).info(
      { reason: value },
      'planted',
    );
    returned.push(inspect(new Error(value)));

    const found = new Set(findLeaks([planted], everywhere()).map(({ at }) => at));
    for (const at of [
      'vault url',
      'vault header x-planted',
      'vault body PATCH /v1/kv/metadata/media/calm',
      'custom_metadata',
      'slack body POST /api/chat.postMessage',
      'Slack messages',
      'Lease chatelaine/planted',
      'output',
      'log',
      'returned',
    ]) {
      expect(found).toContain(at);
    }
    const rooted = { name: 'root', value: world.vault.rootToken, whole: true };
    expect(findLeaks([rooted], everywhere()).map(({ at }) => at)).toContain('vault header x-vault-token');
    const atHome = { ...rooted, mayBeAt: ({ at }: Place) => at === 'vault header x-vault-token' };
    expect(findLeaks([atHome], everywhere())).toEqual([]);
  });
});
