/** The version of Chatelaine. package.json is its only source, and the build inlines it. */

import packageJson from '../package.json' with { type: 'json' };

export const version: string = packageJson.version;
