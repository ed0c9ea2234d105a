/** Fails any test in which the bot sends the mock Slack server a payload that breaks a Block Kit limit. */

import { subscribe } from 'node:diagnostics_channel';
import { afterEach, expect } from 'vitest';
import { malformedPayloads } from '../../playground/slack/read-call.ts';

/*
 * A test that doesn't inspect the message would otherwise pass, because the bot only logs the rejection and
 * continues.
 */

const found: unknown[] = [];
subscribe(malformedPayloads, (line) => void found.push(line));

afterEach(({ task }) => {
  const refused = found.splice(0);
  // The mock server's own tests send invalid payloads on purpose.
  if (task.file.filepath.includes('/test/scenarios/playground/slack/')) return;
  expect(refused, 'Slack refuses this for its form').toEqual([]);
});
