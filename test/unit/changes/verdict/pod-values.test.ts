import { expect, test } from 'vitest';
import { valueReadAt } from '../../../../src/changes/verdict/pod-values.ts';
import type { Container, ContainerReference } from '../../../../src/core/ports/pods.ts';
import { container, pod } from '../../../support/pods.ts';

const lastExit = { exitCode: 0, isOutOfMemory: false, startedAt: 20, finishedAt: 21 };
const ended = { runningSince: undefined, lastExit };
const mounted: ContainerReference[] = [{ secret: 'app', readAt: 'pod-start' }];

test.each<[string, Partial<Container>[], number | undefined]>([
  ['the start of its container, not the creation of the pod', [{ runningSince: 50 }], 50],
  ['the oldest of its containers', [{ runningSince: 50, restartCount: 1 }, { runningSince: 30 }], 30],
  ['only the containers that read it', [{ runningSince: 50 }, { runningSince: 30, references: [] }], 50],
  ['a finished init container', [{ isInit: true, ...ended }, { runningSince: 50 }], 20],
  [
    'the pod, for a subPath mount in a restarted container',
    [{ runningSince: 50, restartCount: 1, references: mounted }],
    10,
  ],
  ['nothing while its container is stopped', [ended], undefined],
])('a value is dated by %s', (_what, containers, time) => {
  const holder = pod({ createdAt: 10, containers: containers.map((each) => container(each)) });
  expect(valueReadAt(holder, ({ secret }) => secret === 'app')).toBe(time);
});

test('a terminating pod holds a value until its last container has stopped', () => {
  const init = container({ isInit: true, ...ended });
  const terminating = (app: Container) => pod({ phase: 'terminating', containers: [init, app] });
  expect(valueReadAt(terminating(container({ runningSince: 50 })))).toBe(20);
  expect(valueReadAt(terminating(container(ended)))).toBeUndefined();
});
