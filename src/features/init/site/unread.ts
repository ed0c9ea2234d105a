/** Stops `init` if the repository has an installation that it can't read, and would otherwise install again. */

import { basename } from 'node:path/posix';
import { oneLine } from '../../../core/sanitize.ts';
import { objectsIn } from '../../../repository/survey.ts';
import { isRecord, nodeAt, nodeStart, plainDocuments, readDocuments } from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import { refuseInvalidYaml, unreadFileError } from '../overwrites.ts';
import { asRendered, type Files } from './applied.ts';
import { type Installation, releasesChart } from './installations.ts';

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
    if (text.includes(releaseName)) refuseMalformedRelease(path, text);
  }
}

/** Looks for a document that names the bot's chart as a HelmRelease does, but isn't one. */
function refuseMalformedRelease(path: string, text: string): void {
  const releases = objectsIn(text).filter(({ kind }) => kind === 'HelmRelease');
  const index = (plainDocuments(text) ?? []).findIndex(
    (plain, at) =>
      isRecord(plain) &&
      releasesChart(plain, [releaseName]) &&
      !releases.some(({ documentIndex }) => documentIndex === at),
  );
  if (index < 0) return;
  throw unreadFileError(
    path,
    `the manifest on line ${lineOf(text, index)} names the bot’s chart, but its apiVersion, kind or metadata.name isn’t that of a HelmRelease`,
    'Fix the file, then run init again.',
  );
}

function lineOf(text: string, documentIndex: number, ...keys: readonly string[]): number {
  const node = nodeAt(readDocuments(text)?.[documentIndex]?.contents, ...keys);
  return text.slice(0, nodeStart(node)).split('\n').length;
}

/** Throws config-invalid if the installation's values aren't valid YAML, or its release has another name. */
export function refuseUnreadValues(files: Files, installation: Installation | undefined): void {
  if (installation === undefined) return;
  const { path, documentIndex, otherName } = installation;
  const text = asRendered({ path, text: files.get(path) ?? '' });
  refuseInvalidYaml({ path, text });
  if (otherName === undefined) return;
  const line = lineOf(text, documentIndex, 'metadata', 'name');
  throw unreadFileError(
    path,
    `line ${line} installs the bot as ${oneLine(otherName, 100)}, and init only works with a release named ${releaseName}`,
    'Edit this installation yourself, as docs/init.md describes under “Manual installation”.',
  );
}
