import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** These mostly wait for processes and leases, so that others can use the processor beside them. */
const longest = [
  'real/crash-propose',
  'real/seals',
  'real/rehearsal',
  'real/databases',
  'real/new-secret',
  'real/playground',
  'real/doctor',
  'real/lease',
  'real/crash',
  'real/forge-contract',
  'real/external-secrets-contract',
  'bot/canary',
  'crash/kill-process',
  'bot/terminal',
  'crash/propose',
  'e2e/playground',
  'e2e/forms',
  'bot/databases',
  'bot/overlap',
  'bot/faults-kubernetes',
  'servers/processes',
  'incidents/flaps',
  'playground/act-by-line',
  'playground/merge-at-once',
  'contract/kubernetes/stand-in',
  'crash/interrupt-terminal',
];

/** Starts the longest files first: at the end each would run alone. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const found = longest.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`));
      return found === -1 ? longest.length : found;
    };
    return (await super.sort(files)).toSorted((one, other) => rank(one) - rank(other));
  }
}
