/** A team's grant for one namespace, which has no `paths` before the upgrade. */

import { expect } from 'vitest';
import { type Document, parse } from 'yaml';
import { channels, people } from '../../../../../playground/slack/seed.ts';
import type { App } from '../../../pods/apps.ts';
import { type Chat, openChat } from '../../../pods/chat.ts';
import { rotate } from '../../../pods/commands.ts';
import { ask } from '../../slack.ts';
import type { Loop } from '../setup.ts';

const grants = ['spec', 'values', 'config', 'grants'];

/** The chat of a user who has no other grant. */
export function teamChat({ slack }: Loop): Chat {
  return openChat(slack, { user: people.viewer, channel: channels.media });
}

export function addGrant(release: Document): void {
  release.addIn(grants, { to: [people.viewer], may: ['developer'], namespaces: ['apps'] });
}

export function addPaths(release: Document, paths: readonly string[]): void {
  release.setIn([...grants, release.toJS().spec.values.config.grants.length - 1, 'paths'], paths);
}

export async function expectTeamRotation(loop: Loop, app: App): Promise<void> {
  const before = await app.valueInVault();
  const { state, text } = await teamChat(loop).ask(rotate(app));
  expect(state, text).toBe('success');
  const value = await app.valueInVault();
  expect(value).not.toBe(before);
  expect(await app.runningValues()).toEqual([value]);
}

/** Checks that the team can't change a value yet, and returns the paths that the doctor prints for its grant. */
export async function readAdvisedPaths(loop: Loop, app: App): Promise<readonly string[]> {
  const before = await app.valueInVault();
  const { state, text } = await teamChat(loop).ask(rotate(app));
  expect(state, text).toBe('failure');
  expect(text).toContain('paths');
  expect(await app.valueInVault()).toBe(before);
  const report = await ask(loop, '/vault doctor');
  const [line] = /paths: \[.*?\]/.exec(report) ?? expect.fail(report);
  return parse(line).paths;
}
