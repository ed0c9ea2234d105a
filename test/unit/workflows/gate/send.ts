/** Runs a command as Slack, a script or an agent would. */

import { expect, vi } from 'vitest';
import { localActor } from '../../../../src/interfaces/terminal/local-actor.ts';
import { exitCodeOf, reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { shell } from '../../../support/harness.ts';
import { flatText, type World } from './world.ts';

export const agent = localActor('agent');

/** Returns what the caller gets, and whether anything was changed or handed out for a change. */
export async function send(world: World, line: string, actor = shell) {
  const before = world.effects();
  const parsed = world.read(line, actor);
  expect(parsed.kind, flatText(parsed.card)).toBe('ready');
  const start = vi.spyOn(world.operations, 'start');
  const answer = await world.dispatcher.run({
    ...parsed,
    actor,
    replyTo: { surface: actor.surface },
    deliveryId: crypto.randomUUID(),
    signal: new AbortController().signal,
  });
  const report = reportAnswer(parsed.command, answer);
  const hasActed = start.mock.calls.length > 0 || world.effects() > before || report.links !== undefined;
  start.mockRestore();
  return { ...report, hasActed, exitCode: exitCodeOf(report), text: flatText(report) };
}
