/** Tells the reader of a message how to open the docs and manifests that it refers to. */

import type { Text } from './card.ts';

/**
 * A secret can be called `docs/wiki`, and the user's repository can have `manifests/vault/secret.yaml`. So this only
 * matches pages, and the manifests that the bot's own messages name.
 */
const packagedFile =
  /(?<![\w/.-])(?:docs\/(?:runbooks\/)?[a-z-]+\.md|manifests\/(?:vault\/(?:setup\.sh|token-reviewer\.yaml|chatelaine[a-z-]*\.hcl)|slack\/app-manifest\.yaml|flux\/app\/helmrelease\.yaml|external-secrets\/cluster-secret-store\.yaml|chart\/templates))(?![\w/-])/g;

/** `guide` is a page in `docs`, with an optional anchor. */
export function guideLine(guide: string): string {
  return `For more information, see docs/${guide}.`;
}

/** Returns one line, or none if the text refers to no such file. */
export function packagedFilesNote(text: string): readonly Text[] {
  const [first, ...others] = new Set(text.match(packagedFile));
  if (first === undefined) return [];
  const start = others.length === 0 ? 'To read that file, run ' : 'To read these files, use the CLI, as in ';
  return [[start, { code: `chatelaine docs ${first.replace(/^docs\/|\.md$/g, '')}` }]];
}
