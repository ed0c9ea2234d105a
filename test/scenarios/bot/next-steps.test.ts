/** Follows the CLI's suggestions through the playground's flows. It decides from commands and JSON, never from wording. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import type { PanelRow } from '../../../playground/page/panels.ts';
import type { Scene } from '../../../playground/scene.ts';
import { openStandInScene } from '../../../playground/stand-in-scene.ts';
import type { CommandResult } from '../../../src/core/result/schema.ts';
import { isReadOnly } from '../../../src/interfaces/dispatcher/command.ts';
import { type Bundle, buildBundle } from '../../support/bundle.ts';
import { type Ran, runProgram } from './run-terminal.ts';

let scene: Scene;
let bundle: Bundle;

beforeAll(async () => {
  [scene, bundle] = await Promise.all([
    openStandInScene({
      timing: { reconcileMs: 20, spreadMs: 10, rolloutMs: 50, reloaderMs: 20 },
      configuration: { limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 } },
    }),
    buildBundle(),
  ]);
});

afterAll(() => Promise.all([scene.close(), bundle.remove()]));

interface Reply {
  readonly result: CommandResult;
  /** The commands that the CLI shows in place of buttons. */
  readonly suggestions: readonly string[];
}

interface Action {
  readonly command: string;
  readonly inTerminal?: { readonly command: string };
}

function type(line: string): Promise<Ran> {
  const isSet = line.startsWith('secret set ');
  const words = ['--config', scene.config, ...line.split(' '), ...(isSet ? ['--from-file', '-'] : [])];
  return runProgram(bundle, words, { env: scene.env, input: isSet ? 'a-new-value-91c4-7be2' : undefined });
}

async function run(line: string): Promise<Reply> {
  const { out } = await type(`${line} --output json`);
  const { result, actions = [] } = JSON.parse(out) as { result: CommandResult; actions?: readonly Action[] };
  const suggestions = actions.map(({ command, inTerminal }) => inTerminal?.command.slice(1) ?? command);
  expect(suggestions, `the suggestions of ${line}`).not.toContain(line);
  return { result, suggestions };
}

/** Answers a question about the plan with the command that it prints. */
async function runAndAnswer(line: string): Promise<Reply> {
  const reply = await run(line);
  const { id, findings } = reply.result.plan ?? {};
  return findings === undefined
    ? reply
    : run(reply.suggestions.find((each) => each.includes(`--plan ${id}`))!);
}

function rowsOf(panel: string): readonly PanelRow[] {
  return scene.panels.find(({ id }) => id === panel)!.rows();
}

/** Takes the first step of the first item until the list is empty, and returns those steps. */
async function followTheList(namespace: string): Promise<readonly string[]> {
  const taken: string[] = [];
  for (;;) {
    const { result, suggestions } = await run(`secret todo ${namespace}`);
    const [item] = result.todo!;
    if (item === undefined) return taken;
    if (item.pinnedVersion !== undefined) {
      await rowsOf('outside')
        .find(({ label }) => label === item.secret)!
        .actions![0]!.run();
      continue;
    }
    const step = suggestions[0]!;
    expect(taken, 'a step that was already taken').not.toContain(step);
    taken.push(step);
    await runAndAnswer(step);
  }
}

describe.concurrent('following the suggestions', () => {
  test('replaces every value of a leaked namespace, and leaves only the new versions readable', async () => {
    const preview = await run('secret leaked media');
    const { result } = await run(preview.suggestions[0]!);
    const { todo } = (await run('secret todo media --kind leaked')).result;
    expect(todo).toHaveLength(result.batch!.manualCount);
    expect(await followTheList('media')).toHaveLength(5);
    const paths = ['media/jellyfin', 'media/plex', 'media/tautulli', 'prowlarr', 'radarr', 'sonarr'];
    const rows = rowsOf('secrets').filter(({ id }) => paths.includes(id));
    expect(rows.map(({ detail }) => detail?.match(/v\d+/g)?.length)).toEqual(paths.map(() => 1));
  });

  test('closes the rotation of a password that Grafana only reads at its first start', async () => {
    const { result } = await runAndAnswer('secret rotate observability/grafana admin-password');
    expect(result.outcome).toBe('partial');
    const [todo, status] = await Promise.all([
      run('secret todo observability'),
      run('secret status observability/grafana'),
    ]);
    expect(status.suggestions[0]).toBe(todo.suggestions[0]);
    expect(status.suggestions).not.toContain('secret sync observability/grafana');
    expect((await followTheList('observability')).length).toBeLessThanOrEqual(2);
  });

  test('rotates with a chosen format', async () => {
    const { suggestions } = await run('secret rotate home/home-assistant mqtt-password --kind hex');
    const withFormat = suggestions.find((each) => each.includes('--location vault-only'))!;
    expect(withFormat).toContain('--kind hex');
    const { result } = await run(withFormat);
    expect(result.outcome).toBe('done');
    expect(await followTheList('home/home-assistant')).toEqual([]);
  });

  test.each(['secret rotate home/paperless', 'secret rotate home/homarr secret-key'])(
    'stays dry after %s --dry-run',
    async (line) => {
      const { out, err } = await type(`${line} --dry-run`);
      const { suggestions } = await run(`${line} --dry-run`);
      const inText = [...(out + err).matchAll(/chatelaine (secret (?:(?!chatelaine).)+)/g)].map(
        ([, each = '']) => each,
      );
      const changes = (all: readonly string[]): readonly string[] =>
        all.filter((each) =>
          commands.some((known) => each.startsWith(`${known.name} `) && !isReadOnly(known)),
        );
      for (const found of [changes(inText), changes(suggestions)]) {
        expect(found).not.toEqual([]);
        expect(found.filter((each) => !each.includes('--dry-run'))).toEqual([]);
      }
    },
  );
});
