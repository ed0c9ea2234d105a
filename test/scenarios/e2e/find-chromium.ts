/** Finds an installed Chromium. */

import { existsSync } from 'node:fs';

const places = [
  // The headless shell has the same engine, without a browser UI that costs more than our page.
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
  '/usr/bin/google-chrome-stable',
];

/** Why tests that need Chromium are skipped. */
export const noChromium = `Chromium was not found (CHROMIUM_PATH, ${places.join(', ')})`;

export function findChromium(): string | undefined {
  return [process.env['CHROMIUM_PATH'], ...places].find((path) => path !== undefined && existsSync(path));
}
