import { expect, test } from 'vitest';
import { buttonsOf, nextActions } from '../../../../src/workflows/todo/actions.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';

const on = (path, item) => ({
  target: path,
  path,
  readers: [externalSecret(path, [`${path}#token`])],
  ...item,
});

test('a path that is still being checked gets no button that its lock would refuse', () => {
  const leak = { kind: 'leaked', key: 'token', next: 'rotate' };
  const check = { kind: 'undelivered', version: 4, next: 'inspect', isBeingChecked: true };
  const items = [on('apps/web', leak), on('apps/api', leak), on('apps/web', check)];
  for (const actions of [nextActions(items), [...buttonsOf(items).values()]])
    expect(actions.map(({ label }) => label)).toEqual(['Rotate apps/api', 'Diagnose apps/web']);
});
