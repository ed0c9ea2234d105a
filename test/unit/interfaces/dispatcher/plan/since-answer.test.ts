/** An answer only fits the plan that was shown, and the next question says what has changed. */

import { expect, test, vi } from 'vitest';
import { fault } from '../../../../support/fake-vault.ts';
import { canary } from '../../../../support/harness.ts';
import { findings, limitVersions } from '../../../workflows/gate/findings.ts';
import { send } from '../../../workflows/gate/send.ts';
import { app, openWorld, routes, situations } from '../../../workflows/gate/world.ts';

const sync = `secret sync ${app} --restart`;

async function asked(line: string, arrange) {
  const world = await openWorld(routes.rotate);
  await arrange(world);
  const { id } = (await send(world, line)).result.plan;
  return { world, answer: () => send(world, `${line} --plan ${id}`) };
}

test('the answer about one loss of a key doesn’t fit a later one', async () => {
  const { world, answer } = await asked(sync, situations.removedKey);
  world.vault.overwrite('media/second', { other: canary, N8N_ENCRYPTION_KEY: 'second' });
  world.vault.overwrite('media/second', { other: canary });
  const { hasActed, text } = await answer();
  expect(hasActed).toBe(false);
  expect(text).toContain('Since you saw the plan, kv/media/second has changed from v2 to v4.');
});

test('a question after someone else’s rotation names that write', async () => {
  const line = `secret rotate ${app} SESSION_SECRET`;
  const { world, answer } = await asked(line, findings['read-by-vault'].arrange);
  await world.runAnyway(line);
  expect((await answer()).text).toContain(`Since you saw the plan, kv/${app} has changed from v7 to v8.`);
});

test('a new finding is set apart from those that were shown', async () => {
  const { world, answer } = await asked(
    `secret rotate ${app} SESSION_SECRET`,
    findings['read-by-vault'].arrange,
  );
  findings.undeliverable.arrange(world);
  expect((await answer()).text).toMatch(/Vault server need.*New since you saw the plan:.*External Secrets/);
});

test('a change that can’t be worked out isn’t guessed', async () => {
  const { world, answer } = await asked(
    `secret rotate ${app} SESSION_SECRET`,
    findings['read-by-vault'].arrange,
  );
  limitVersions(world, 1);
  const { text } = await answer();
  expect(text).toContain('You confirmed another plan than this one');
  expect(text).not.toContain('ince you saw');
});

test('a version that can’t be read blocks no answer', async () => {
  const { answer } = await asked(sync, (world) => {
    situations.removedOtherKey(world);
    findings['read-by-vault'].arrange(world);
    const read = world.vault.metadata.bind(world.vault);
    vi.spyOn(world.vault, 'metadata').mockImplementation((path, ...rest) =>
      path === 'media/second' ? Promise.reject(fault('vault-denied')) : read(path, ...rest),
    );
  });
  expect((await answer()).hasActed).toBe(true);
});

test('the question about a removed key offers its repair first', async () => {
  const world = await openWorld(routes.rotate);
  situations.removedOtherKey(world);
  const { actions, text } = await send(world, sync);
  expect(actions.map(({ label }) => label)).toEqual(['Show how to recover', 'Run anyway']);
  expect(text).toContain('To copy SMTP_PASSWORD back without printing it');
});

test('a question’s title names the harm, and its state follows the warnings', async () => {
  const { route, arrange } = findings['restarts-anyway'];
  const world = await openWorld(route);
  arrange(world);
  const { title, lines } = await send(world, await world.line());
  expect(title).toBe(`${app} will restart anyway. Continue?`);
  expect(lines.at(-1)).toBe('Nothing has changed yet.');
});
