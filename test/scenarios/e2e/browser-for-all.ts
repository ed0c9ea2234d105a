import type { TestProject } from 'vitest/node';
import { launchChromium } from './start-chromium.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The endpoint of this run's browser, or undefined if none is installed. */
    chromium: string | undefined;
  }
}

/** Starts one Chromium for all files, because a start takes as long as one file's tests. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const isNeeded = project.vitest.state.getPaths().some((path) => path.includes('/test/scenarios/e2e/'));
  const server = isNeeded ? await launchChromium() : undefined;
  project.provide('chromium', server?.wsEndpoint());
  return async () => server?.close();
}
