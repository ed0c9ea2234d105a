/** What a deleted or moved app leaves in Vault. */

import { orphanedSecrets } from '../../changes/orphans/record.ts';
import { checkOf } from '../../engine/doctor.ts';
import { createPassGate } from '../../workflows/gate/gate.ts';
import type { Feature } from '../feature.ts';
import { lastReaders } from './last-readers.ts';
import { OrphanWatch } from './orphan-watch.ts';
import { unreadHistory } from './queries/history.ts';
import { listUnread } from './queries/list.ts';
import { unreadStatus } from './queries/status.ts';
import { UnreadWatch } from './watch.ts';

export const unreadPathsFeature: Feature = {
  name: 'unread-paths',
  tasks({ channel, mounts, ...context }) {
    const watches = mounts.map(({ id, ports }) => ({
      id,
      ports,
      orphans: new OrphanWatch({ ...context, ports }),
    }));
    context.signals.orphanedSecretsOf = (mountId) =>
      watches.find(({ id }) => id === mountId)?.orphans.secrets;
    return watches.flatMap(({ ports, orphans }) => {
      if (channel === undefined) return orphans.loop();
      const options = { ...context, ...channel, ports, orphans, passGate: createPassGate(context) };
      return [orphans.loop(), new UnreadWatch(options).loop()];
    });
  },
  records: [checkOf(lastReaders), checkOf(orphanedSecrets)],
  commandParts: { listUnread, unreadStatus, unreadHistory },
};
