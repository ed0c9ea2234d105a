/** A Vitest reporter that names the files that make `npm test` slow. It fails none, because machines differ. */

import type { Reporter, TestModule } from 'vitest/node';

/** The elapsed time also catches files that wait, or that start processes. */
const budget = { cpuSeconds: 1.5, seconds: 6 };

export default class BudgetReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const lines = modules
      .filter(
        ({ project, relativeModuleId }) =>
          project.name === 'unit' && relativeModuleId.startsWith('test/unit/'),
      )
      .flatMap((module) => {
        const { cpuSeconds = 0 } = module.meta() as { readonly cpuSeconds?: number };
        const seconds = module.diagnostic().duration / 1000;
        if (cpuSeconds <= budget.cpuSeconds && seconds <= budget.seconds) return [];
        return `  ${module.relativeModuleId}: ${cpuSeconds.toFixed(1)} s of CPU, ${seconds.toFixed(1)} s elapsed`;
      });
    if (lines.length === 0) return;
    console.log(
      `Over the budget of ${budget.cpuSeconds} s of CPU or ${budget.seconds} s elapsed (see test/README.md):`,
    );
    console.log(lines.join('\n'));
  }
}
