import type { TestProject } from 'vitest/node';
import { launchChromium } from './start-chromium.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** Where the browser of this run is reached; undefined where none is installed. */
    chromium: string | undefined;
  }
}

/** Starts one Chromium for all files: each start costs as much as the tests of a file. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const isNeeded = project.vitest.state.getPaths().some((path) => path.includes('/test/e2e/'));
  const server = isNeeded ? await launchChromium() : undefined;
  project.provide('chromium', server?.wsEndpoint());
  return async () => server?.close();
}
