/** The scenario on real pods that every change runs. Its cluster has HashiCorp Vault, which needs no build. */

import { expect } from 'vitest';
import { rotate } from '../commands.ts';
import { scenario, useBot } from '../scenario.ts';

useBot();

scenario('a rotation reaches the process, and an undo brings the old value back', async ({ apps, chat }) => {
  const app = await apps.start({ probe: true });
  expect((await chat.ask(rotate(app))).state).toBe('success');
  const rotated = await app.valueInVault(2);
  expect(rotated).not.toBe(app.initialValue);
  expect(await app.runningValues()).toEqual([rotated]);

  expect((await chat.ask(`/secret undo ${app.id} --confirm`)).state).toBe('success');
  expect(await app.valueInVault(3)).toBe(app.initialValue);
  expect(await app.runningValues()).toEqual([app.initialValue]);
});
