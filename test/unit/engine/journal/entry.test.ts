import { expect, test } from 'vitest';
import { withPhaseLabel } from '../../../../src/engine/journal/entry.ts';

test('only a closed journal is labelled as closed, even if its Lease had the label before', () => {
  const open = { labels: { role: 'journal' } };
  const closed = withPhaseLabel(open, { phase: 'closed' });
  expect(closed.labels).toEqual({ role: 'journal', 'chatelaine.dev/closed': 'true' });
  expect(withPhaseLabel(closed, { phase: 'ended' })).toEqual(open);
});
