/** The version of Chatelaine, and the oldest Node.js that it runs on. package.json is their only source, and the build inlines them. */

import packageJson from '../package.json' with { type: 'json' };

export const version: string = packageJson.version;

/** `JSON.parse` can corrupt memory in earlier 26.x releases (CVE-2026-143945), and the bot parses text that others write. */
export const minNode: string = packageJson.engines.node.replace('>=', '');
