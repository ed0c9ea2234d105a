import { expect, test } from 'vitest';
import { dismiss } from '../../../../../commands/secret/dismiss/dismiss.ts';
import { buildForm } from '../../../../../src/interfaces/slack/forms/build.ts';

test.each([
  [{}, false],
  [{ reopen: true }, true],
])('with %j, the reason of a dismissal is optional: %s', (rawArgs, optional) => {
  const { blocks } = buildForm({ command: dismiss, rawArgs, why: '', problems: {}, channel: undefined });
  expect(blocks.find((block) => block.label?.text === 'Reason')).toMatchObject({ optional });
});
