/**
 * Locates the files that the playground reads at runtime. The package bundles the playground into
 * dist/playground/main.js, and keeps these files at the same relative paths.
 */

import { join } from 'node:path';

export const manifestsDirectory: string = join(import.meta.dirname, '..', 'manifests');

export const assetsDirectory: URL = new URL('page/assets/', import.meta.url);
