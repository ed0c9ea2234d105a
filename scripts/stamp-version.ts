/** Copies the version in package.json into the manifests that have to repeat it. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../src/version.ts';

/** For each file, a pattern that matches the text in front of the version. */
const prefixes: Readonly<Record<string, string>> = {
  'manifests/chart/Chart.yaml': '^(?:version|appVersion): ',
  'manifests/chatelaine.yaml': 'image: "chatelaine:',
  'manifests/issuer.yaml': 'image: "chatelaine:',
  'manifests/login-checks.yaml': 'image: "chatelaine:',
  'manifests/worker.yaml': 'image: "chatelaine:',
  'manifests/flux/app/gitrepository.yaml': '/chatelaine, tag: ',
  'manifests/flux/app/ocirepository.yaml': '^ +tag: ',
};

/** Returns the updated text of each file by path. Throws if a file no longer contains a version. */
export function stampedManifests(): Readonly<Record<string, string>> {
  const entries = Object.entries(prefixes).map(([path, prefix]) => {
    const text = readFileSync(join(import.meta.dirname, '..', path), 'utf8');
    const pattern = new RegExp(String.raw`(?<=${prefix})\d+\.\d+\.\d+[\w.+-]*`, 'gm');
    if (text.search(pattern) < 0) throw new Error(`Can't find the version in ${path}.`);
    return [path, text.replace(pattern, version)] as const;
  });
  return Object.fromEntries(entries);
}
