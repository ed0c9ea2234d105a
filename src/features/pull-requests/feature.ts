/** Pull requests for new and removed secrets and for encrypted files, until they are live. */

import { checkOf } from '../../engine/doctor.ts';
import { gitopsOf } from '../../setup/config/fleet-layout.ts';
import type { Feature } from '../feature.ts';
import { unreadPathsFeature } from '../unread-paths/feature.ts';
import { applyOperation } from './apply/apply.ts';
import { createManifestServices, createProposalServices } from './create-services.ts';
import { pathConventionCheck } from './doctor.ts';
import { replaceBootstrapSecret, replacementHandler, replacementKind } from './encrypted/command.ts';
import { failedReplacements } from './encrypted/failures.ts';
import { replaceOperation } from './encrypted/operation.ts';
import { undoFileReplacement } from './encrypted/undo.ts';
import { approval } from './guard.ts';
import { pullRequestTasks } from './home-tasks.ts';
import { proposeSecret } from './new-command/handler.ts';
import { bootstrapValueHandler } from './plan/bootstrap-values.ts';
import { proposeOperation } from './propose/propose.ts';
import { pullRequestWatchers } from './watch/tasks.ts';

export const pullRequestsFeature: Feature = {
  name: 'pull-requests',
  uses: [unreadPathsFeature],
  services: (source) => ({
    gitops: createProposalServices(source),
    manifestServices: (view) => createManifestServices(source.configuration, source.clusterOf, view),
  }),
  operations: (sources) => [
    proposeOperation(sources.gitops),
    applyOperation(sources),
    replaceOperation(sources.gitops),
  ],
  valueHandlers: { new: bootstrapValueHandler, [replacementKind]: replacementHandler },
  guards: { approval },
  tasks: pullRequestWatchers,
  homeSections: [pullRequestTasks],
  doctorChecks: ({ configuration, gitHost, ownCluster }) =>
    gitHost && ownCluster
      ? [pathConventionCheck(ownCluster, gitHost, gitopsOf(configuration).secretPath)]
      : [],
  records: [checkOf(failedReplacements)],
  commandParts: { proposeSecret, replaceBootstrapSecret, undoFileReplacement },
};
