/** The values that a new app’s ExternalSecret is waiting for. */

import { checkedWait } from '../../../commands/secret/answer.ts';
import { checkOf } from '../../engine/doctor.ts';
import { hasPlaceholder } from '../../keys/metadata/placeholders.ts';
import type { TodoSource } from '../../workflows/todo/items.ts';
import { alertsFeature } from '../alerts/feature.ts';
import type { Feature } from '../feature.ts';
import { unreadPathsFeature } from '../unread-paths/feature.ts';
import { formerPath } from './guards/former-path.ts';
import { movingSecret } from './guards/moving-secret.ts';
import { oldData } from './guards/old-data.ts';
import { rebuiltVault } from './guards/rebuilt-vault.ts';
import { runningSecret } from './guards/running-secret.ts';
import { offerMessageRecord } from './messages/record.ts';
import { watchNewApps } from './messages/tasks.ts';
import { describeSimilarPaths } from './move-in/former-paths.ts';
import { findLeakedSources } from './move-in/leaked-sources.ts';
import { checkMoveIn, moveIn } from './move-in/operation.ts';
import { MoveInState } from './move-in/state.ts';
import { firstValuesForm, provideFirstValues } from './new-command.ts';
import { newInstallations } from './new-installation.ts';
import { firstValuesOperation } from './write/operation.ts';
import { checkFirstValues } from './write/plan.ts';
import { handleFirstValues } from './write/start.ts';
import { FirstValuesState, firstValuesType } from './write/state.ts';

const placeholders: TodoSource = {
  kind: 'placeholder',
  find: ({ facts }) =>
    facts?.keys
      .filter(({ key }) => hasPlaceholder(facts.metadata, key))
      .map(({ key }) => ({ key, occurrence: 'placeholder', next: 'set' as const })) ?? [],
};

export const firstValuesFeature: Feature = {
  name: 'first-values',
  uses: [alertsFeature, unreadPathsFeature],
  operations: (sources) => [firstValuesOperation(sources), moveIn],
  valueHandlers: { [firstValuesType.kind]: handleFirstValues },
  guards: { movingSecret, runningSecret, formerPath, rebuiltVault, oldData },
  tasks: watchNewApps,
  todoSources: [placeholders],
  records: [checkOf(newInstallations), checkOf(offerMessageRecord)],
  commandParts: {
    provideFirstValues,
    firstValuesForm,
    findLeakedSources,
    describeSimilarPaths,
    waits: {
      'first-values': checkedWait(FirstValuesState, checkFirstValues),
      'move-in': checkedWait(MoveInState, checkMoveIn),
    },
  },
};
