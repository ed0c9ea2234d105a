import { expect, test } from 'vitest';
import { renderHome } from '../../../../../src/interfaces/slack/render/render.ts';

test('Home’s footer is shown whole', () => {
  const [{ elements }] = renderHome([], '2027-01-09T18:00:00.000Z').blocks;
  expect(elements[0].text).toMatch(/arrive in the Messages tab\.$/);
});
