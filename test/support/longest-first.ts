/** Orders test files to shorten the whole run. */

import { statSync } from 'node:fs';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const longest = [
  // A file that mostly waits alternates with one that mostly computes.
  'real/seals',
  'real/crash-propose',
  'real/databases',
  'real/shared-cluster/all',
  'real/lease',
  'real/crash-propose-argo-cd',
  'real/doctor',
  'real/new-secret',
  'real/flux',
  'real/rehearsal',
  'real/contracts',
  'real/playground',
  'real/leader-change',
  'real/forge-contract',
  'real/raft',
  'real/changed-secret',
  'real/restore',
  'real/shown-commands',
  'real/canary',
  'real/argo-cd-contract',
  'real/outages',
  'real/rehearsal-layouts',
  'real/differential',
  'structure/all',
  'scenarios/model/explorer',
  'scenarios/compat/outcomes',
  'scenarios/model/year',
  'scenarios/bot/canary',
  'scenarios/model/history',
  'scenarios/crash/clusters',
  'scenarios/bot/excused-exits',
  'scenarios/crash/kill-process',
  'scenarios/bot/terminal',
  'scenarios/crash/propose',
  'scenarios/e2e/playground',
];

/** These mostly wait. Running them together would leave the CPU idle, so other files are placed between them. */
const waiting = [
  'scenarios/bot/databases',
  'scenarios/bot/faults-kubernetes',
  'scenarios/bot/new',
  'unit/features/incidents/seal/watch',
  'scenarios/e2e/forms',
  'real/servers/processes',
  'scenarios/bot/overlap',
  'unit/interfaces/slack/connection',
  'scenarios/e2e/page',
  'unit/features/incidents/alerts',
  'unit/adapters/external-secrets/sync/force-sync',
];

/** Starts the longest files first. If they started last, each would end up running alone. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const named = (names: readonly string[]): TestSpecification[] =>
      names.flatMap((name) => files.filter(({ moduleId }) => moduleId.endsWith(`/test/${name}.test.ts`)));
    const listed = named([...longest, ...waiting]);
    const size = ({ moduleId }: TestSpecification): number => statSync(moduleId).size;
    const rest = files.filter((file) => !listed.includes(file)).toSorted((a, b) => size(b) - size(a));
    const mixed = named(waiting).flatMap((file) => [file, ...rest.splice(0, 12)]);
    return [...named(longest), ...mixed, ...rest];
  }
}
