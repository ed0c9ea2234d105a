/** Collects the licenses of the bundled libraries, which must be distributed with their code. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './bundle.ts';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

/** Returns one section for each package that the bundled files belong to. */
export function thirdPartyLicenses(bundledFiles: readonly string[]): string {
  const directories = bundledFiles.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []);
  const sections = [...new Set(directories)].toSorted().map((each) => describePackage(join(root, each)));
  return sections.join(`\n${'-'.repeat(80)}\n\n`);
}

function describePackage(directory: string): string {
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8').trim();
  const { name, version, license = 'see below' } = JSON.parse(read('package.json')) as Manifest;
  const files = readdirSync(directory).filter((file) => /^(?:licen[cs]e|notice)(?:$|[.-])/i.test(file));
  return `${[`${name} ${version} (${license})`, ...files.map(read)].join('\n\n')}\n`;
}
