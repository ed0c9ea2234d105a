/** What a deleted or moved app leaves in Vault. */

import { checkOf } from '../../engine/doctor.ts';
import { createPassGate } from '../../workflows/gate/gate.ts';
import type { Feature } from '../feature.ts';
import { lastReaders } from './last-readers.ts';
import { unreadHistory } from './queries/history.ts';
import { listUnread } from './queries/list.ts';
import { unreadStatus } from './queries/status.ts';
import { UnreadWatch } from './watch.ts';

export const unreadPathsFeature: Feature = {
  name: 'unread-paths',
  tasks: ({ channel, mounts, ...context }) =>
    channel === undefined
      ? []
      : mounts.map(({ ports }) =>
          new UnreadWatch({ ...context, ...channel, ports, passGate: createPassGate(context) }).loop(),
        ),
  records: [checkOf(lastReaders)],
  commandParts: { listUnread, unreadStatus, unreadHistory },
};
