/** A vendor's token that leaks before the upgrade, and is replaced after it. */

import { expect } from 'vitest';
import { lineIn } from '../../../../support/run-line.ts';
import type { App } from '../../../pods/apps.ts';
import { ask, chatOf, expectGreen } from '../../slack.ts';
import type { Loop } from '../setup.ts';

const replacement = 'a-new-token-from-the-vendor';

export async function openLeak(loop: Loop, app: App): Promise<void> {
  await expectGreen(loop, `/secret policy ${app.id} TOKEN --location external`);
  await ask(loop, `/secret leaked ${app.id} TOKEN --confirm`);
  await expectOpen(loop, app);
}

export async function closeLeak(loop: Loop, app: App): Promise<void> {
  await expectOpen(loop, app);
  await ask(loop, `/secret mark-revoked ${app.id} TOKEN`);
  const chat = chatOf(loop);
  const answer = await chat.send(`/secret set ${app.id} TOKEN`);
  const { text: instructions } = await chat.message('the line', ({ text }) =>
    text.includes(`chatelaine write kv/${app.id} `),
  );
  await loop.person.type(lineIn(instructions), `${replacement}\n`);
  const { state, text } = await answer.until('a result', (shown) => /^(✅|🟠|🔴)/u.test(shown.text));
  expect(state, text).toBe('success');
  expect(await app.runningValues()).toEqual([replacement]);
  expect(await ask(loop, '/secret todo')).not.toContain(app.id);
}

async function expectOpen(loop: Loop, app: App): Promise<void> {
  expect(await ask(loop, '/secret todo')).toContain(`TOKEN in ${app.id} has leaked`);
}
