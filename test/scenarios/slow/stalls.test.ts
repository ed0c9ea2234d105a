/** Stalls the API server at each request of a change. The outcome must be the one without the stall. */

import { readFileSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { startTerminal } from '../../../src/app.ts';
import { timeoutSignal } from '../../../src/core/async/timer.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { runCli } from '../../../src/interfaces/terminal/cli.ts';
import { createTerminalSurface } from '../../../src/interfaces/terminal/terminal-surface.ts';
import { readConfiguration } from '../../../src/setup/config/load.ts';
import { fetchOnce } from '../../support/fetch-once.ts';
import { isWrite, profiles } from '../../support/latency.ts';
import { sample } from '../../support/sample.ts';
import { app, inSlowWorld, rotate, rotated, type SlowWorld, undone, until } from './slow-world.ts';

/** The default is longer than a request's timeout, and than a journal may go without a renewal. */
const stallMs = Number(process.env['STALL_SECONDS'] ?? 12) * 1000;

interface Change {
  /** Calls `start` just before the first request that may be stalled. */
  play(world: SlowWorld, start: () => void): Promise<void>;
  readonly expected: object;
  /** The sample has every nth request. */
  readonly sampleEvery: number;
}

const changes: Readonly<Record<string, Change>> = {
  'a good value': { play: rotateInSlack, expected: rotated, sampleEvery: 11 },
  'a bad value': {
    play(world, start) {
      world.kubernetes.setBehavior(app, { crashes: 'on new value', crashAfterMs: 20_000 });
      return rotateInSlack(world, start);
    },
    expected: undone,
    sampleEvery: 17,
  },
  'an entered value': {
    play: enterValue,
    expected: { ...rotated, titles: [`✅ Set api-key in ${app}`] },
    sampleEvery: 29,
  },
  'the CLI': {
    play: rotateInTerminal,
    // The CLI exits, and leaves it to a bot pod to keep watching the app.
    expected: { ...rotated, titles: [], wasGreen: false, takeovers: 1 },
    sampleEvery: 29,
  },
};

function rotateInSlack(world: SlowWorld, start: () => void): Promise<void> {
  start();
  return world.say(rotate);
}

async function enterValue(world: SlowWorld, start: () => void): Promise<void> {
  const findLink = () => /http:[\w/.:]+\/value\/[\w-]{43}/.exec(JSON.stringify(world.slack.history))?.[0];
  // The page's pod makes fewer requests if it has also run the command, so Slack must always choose the other pod.
  const random = vi.spyOn(Math, 'random').mockReturnValue(0.999);
  await world.say(`/secret set ${app} api-key`).finally(() => random.mockRestore());
  await until('the link is shown', () => findLink() !== undefined);
  const body = new FormData();
  body.set('line-0', 'the-entered-value');
  start();
  await (await fetchOnce(findLink(), { method: 'POST', body })).text();
  await until('Vault has the value', () => world.value() === 'the-entered-value', 120_000);
}

async function rotateInTerminal({ config, env, log }: SlowWorld, start: () => void): Promise<void> {
  const readFile = (path: string): string => readFileSync(path, 'utf8');
  const loaded = readConfiguration(readFile(config), config, { env, readFile, terminal: true });
  let text = '';
  const write = (more: string): void => {
    text += more;
  };
  const terminal = { write, writeError: write, style: { colours: false, width: 200 } };
  const options = { loaded, clock: systemClock, log, version: 'test' };
  const runner = await startTerminal(options, createTerminalSurface(terminal));
  try {
    const signal = timeoutSignal(600_000);
    await runner.ready(signal);
    start();
    const code = await runCli({ ...terminal, dispatcher: runner.dispatcher, output: 'text', signal }, [
      'secret',
      'rotate',
      app,
      'api-key',
    ]);
    expect(code, text).toBe(0);
  } finally {
    await runner.close();
  }
}

/** Returns a function that names each request of a change, such as `PUT leases/op 3` for the journal's third save. */
function requestNamer(): (request: Received) => string | undefined {
  const counts = new Map<string, number>();
  return (request) => {
    const { server, method, url, headers } = request;
    const isOwn =
      server === 'kubernetes'
        ? /actor\/|request\/freeze/.test(headers['user-agent'] ?? '')
        : server === 'vault' && isWrite(request) && url.includes(app);
    if (!isOwn) return undefined;
    const path = url.replace(/^.*\/namespaces\/(?:chatelaine\/)?|\?.*|-[0-9a-f]{8,}/g, '');
    const name = `${method} ${path}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return `${name} ${counts.get(name)}`;
  };
}

/** Plays a change, and calls `onRequest` for each of its requests. */
async function play(world: SlowWorld, change: Change, onRequest: (name: string) => void) {
  const nameOf = requestNamer();
  await change.play(world, () => {
    world.latency.onRequest = (request) => {
      const name = nameOf(request);
      if (name !== undefined) onRequest(name);
    };
  });
  return world.outcome();
}

/** Lists the requests of a change without a stall, up to its result. */
function listRequests(change: Change): Promise<readonly string[]> {
  return inSlowWorld({ profile: profiles.home }, async (world) => {
    const names: string[] = [];
    let total = 0;
    world.kubernetes.onChange(({ type, object }) => {
      if (type === 'DELETED' && object.metadata.name.startsWith('lock-')) total = names.length;
    });
    await play(world, change, (name) => names.push(name));
    return names.slice(0, total);
  });
}

for (const [title, change] of Object.entries(changes)) {
  const requests = await listRequests(change);
  describe.each(['all requests', 'writes'] as const)(`${title}, with a stall of %s`, (holds) => {
    const offset = holds === 'writes' ? 5 : 0;
    const picked = sample(requests, (_name, index) => index % change.sampleEvery === offset);
    test.each(picked)('at %s', (at) =>
      inSlowWorld({ profile: profiles.home }, async (world) => {
        let hasStalled = false;
        const outcome = await play(world, change, (name) => {
          if (name !== at) return;
          hasStalled = true;
          world.latency.stall({ ms: stallMs, holds, kubeletLagMs: 10_000 });
        });
        expect(hasStalled).toBe(true);
        expect(outcome).toEqual(change.expected);
      }),
    );
  });
}
