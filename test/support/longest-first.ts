/** Orders test files to shorten the whole run. */

import { statSync } from 'node:fs';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const longest = [
  // These spend the most time waiting.
  'real/seals',
  'real/databases',
  'real/lease',
  'real/doctor',
  'real/flux',
  'real/contracts',
  'real/leader-change',
  'real/raft',
  'real/restore',
  'real/canary',
  // These use the most CPU.
  'real/crash-propose',
  'real/crash-propose-argo-cd',
  'real/new-secret',
  'real/rehearsal',
  'real/playground',
  'real/forge-contract',
  'real/changed-secret',
  'real/crash',
  'real/shown-commands',
  'real/argo-cd-contract',
  'real/outages',
  'real/differential',
  'scenarios/compat/outcomes',
  'scenarios/model/year',
  'scenarios/bot/canary',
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
