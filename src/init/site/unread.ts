/** Stops `init` if the repository has an installation that it can't read, and would otherwise install again. */

import { basename } from 'node:path/posix';
import { oneLine } from '../../core/sanitize.ts';
import { nodeAt, nodeStart, readDocuments } from '../../proposals/manifests/yaml.ts';
import { refuseInvalidYaml, unreadFileError } from '../overwrites.ts';
import { releaseName } from '../release.ts';
import { asRendered, type Files } from './applied.ts';
import type { Installation } from './installations.ts';

/** The file doesn't parse, so these patterns work on its text. */
const installingKind = /^[^\w#\r\n]{0,8}kind\W{1,8}(?:HelmRelease|Application|Kustomization)\b/m;
const botName = new RegExp(`${releaseName}(?!-remote)`);

/**
 * Call this if no usable installation was found. Throws config-invalid for a `renamed` one, and for an invalid file that
 * may be part of one.
 */
export function refuseHiddenInstallation(files: Files, renamed?: Installation): void {
  refuseUnreadValues(files, renamed);
  for (const [path, text] of files) {
    const mayInstall = installingKind.test(text) || basename(path) === 'Chart.yaml';
    if (mayInstall && botName.test(`${path}\n${text.replace(/#.*/g, '')}`))
      refuseInvalidYaml({ path, text: asRendered({ path, text }) });
  }
}

/** Throws config-invalid if the installation's values aren't valid YAML, or its release has another name. */
export function refuseUnreadValues(files: Files, installation: Installation | undefined): void {
  if (installation === undefined) return;
  const { path, documentIndex, otherName } = installation;
  const text = asRendered({ path, text: files.get(path) ?? '' });
  refuseInvalidYaml({ path, text });
  if (otherName === undefined) return;
  const name = nodeAt(readDocuments(text)?.[documentIndex]?.contents, 'metadata', 'name');
  const line = text.slice(0, nodeStart(name)).split('\n').length;
  throw unreadFileError(
    path,
    `line ${line} installs the bot as ${oneLine(otherName, 100)}, and init only works with a release named ${releaseName}`,
    'Edit this installation yourself, as docs/init.md describes under “Manual installation”.',
  );
}
