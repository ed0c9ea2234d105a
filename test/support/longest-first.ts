/** Orders test files to shorten the whole run. */

import { statSync } from 'node:fs';
import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { readFileTimes } from './file-times.ts';

/** Starts the longest files first. If they started last, each would end up running alone. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const times = readFileTimes();
    // A file without a time may be long. Among the unit tests, which have none, only the `all.test.ts` is.
    const seconds = ({ moduleId }: TestSpecification): number =>
      times[relative(this.ctx.config.root, moduleId)] ?? (moduleId.endsWith('/all.test.ts') ? 2e6 : 1e6);
    const size = ({ moduleId }: TestSpecification): number => statSync(moduleId).size;
    return files.toSorted((a, b) => seconds(b) - seconds(a) || size(b) - size(a));
  }
}
