import { statSync } from 'node:fs';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const longest = [
  // These wait most, and .ci/run has the storm beside them.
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
  // These compute most.
  'real/crash-propose',
  'real/new-secret',
  'real/rehearsal',
  'real/playground',
  'real/forge-contract',
  'real/changed-secret',
  'real/crash',
  'real/shown-commands',
  'bot/canary',
  'crash/kill-process',
  'bot/terminal',
  'crash/propose',
  'e2e/playground',
];

/** These mostly wait. Side by side they would leave the processor idle, so other files run between them. */
const waiting = [
  'bot/databases',
  'bot/faults-kubernetes',
  'bot/new',
  'incidents/seal-watch',
  'e2e/forms',
  'servers/processes',
  'bot/overlap',
  'slack/connection',
  'e2e/page',
  'incidents/alerts',
  'integrations/flux/flux',
  'integrations/external-secrets/force-sync',
  'playground/act-by-line',
];

/** Starts the longest files first: at the end each would run alone. */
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
