/** Runs `chatelaine init cluster`, which prepares a remote cluster for the bot. */

import { normalize } from 'node:path/posix';
import { capitalise } from '../../../core/cards/card.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import { trimEndSlashes } from '../../../core/text.ts';
import type { Checkout } from '../checkout.ts';
import { confirmAndWrite } from '../confirm-files.ts';
import { initError } from '../errors.ts';
import type { Checked, Prompt } from '../interview/prompt.ts';
import { findInstallations, type Installation } from '../site/installations.ts';
import { refuseHiddenInstallation, refuseUnreadValues } from '../site/unread.ts';
import { clusterSteps, localClusterOf, type NewCluster } from './next-steps.ts';
import { helmRelease, type RemotePlanner, remotePlanner } from './release.ts';

export interface ClusterSetup extends NewCluster {
  /** Where to write the manifest, from the repository root. Without it, the user is asked. */
  readonly directory?: string | undefined;
}

/**
 * Writes the manifests for a remote cluster and prints the remaining steps, without contacting any cluster. Returns
 * false if the user declined to write the files. Throws config-invalid.
 */
export async function setUpCluster(
  prompt: Prompt,
  checkout: Checkout,
  cluster: ClusterSetup,
): Promise<boolean> {
  const { name } = cluster;
  const bot = chooseInstallation(findInstallations(checkout.files));
  if (bot === undefined) refuseHiddenInstallation(checkout.files);
  refuseUnreadValues(checkout.files, bot);
  if (localClusterOf(bot) === name)
    throw invalid(
      `the bot already runs in cluster ${name}`,
      'Pass the name of the cluster that you want to add.',
    );
  const planner = bot && remotePlanner(checkout.files, bot, name);
  prompt.say(
    bot === undefined
      ? 'This repository doesn’t install Chatelaine, so no files will be written.'
      : `Found the bot in ${bot.path}.`,
  );
  const release =
    planner === undefined ? helmRelease(name) : planner.plan(await chooseDirectory(prompt, planner, cluster));
  prompt.say(...(release.notes ?? []));
  if (planner !== undefined && !(await confirmAndWrite(prompt, checkout, release.changes))) return false;
  const steps = clusterSteps(cluster, release, bot);
  prompt.say(
    '',
    'Next steps:',
    ...steps.map((step, index) => `  ${index + 1}. ${step.replaceAll('\n', '\n     ')}`),
    '',
    'See docs/clusters.md for details.',
  );
  return true;
}

/**
 * Chooses the bot that will manage the new cluster. If the repository installs several, it is the one whose
 * configuration already lists clusters. Throws config-invalid unless exactly one does.
 */
function chooseInstallation(found: readonly Installation[]): Installation | undefined {
  const [first, ...others] = found;
  if (others.length === 0) return first;
  const [listing, ...more] = found.filter((each) => localClusterOf(each) !== undefined);
  if (listing !== undefined && more.length === 0) return listing;
  throw invalid(
    `this repository installs several bots: ${found.map(({ path }) => path).join(', ')}`,
    'Add `clusters: [{ name: NAME, local: true }]` to the configuration of the bot that should manage the clusters.',
  );
}

async function chooseDirectory(
  prompt: Prompt,
  planner: RemotePlanner,
  cluster: ClusterSetup,
): Promise<string> {
  if (cluster.directory === undefined) {
    return prompt.ask({
      key: 'location',
      ask: `Where should the manifest for ${cluster.name} go?`,
      hint: planner.hint,
      default: planner.defaultDirectory,
      required: 'init can’t tell which directory belongs to the cluster. You can also pass --directory',
      read: readDirectory,
    });
  }
  const checked = readDirectory(cluster.directory);
  if ('answer' in checked) return checked.answer;
  throw invalid('--directory is not valid', `${capitalise(checked.problem)}.`);
}

function readDirectory(typed: string): Checked<string> {
  const path = trimEndSlashes(normalize(typed));
  const isInside = typed !== '' && /^(?:\.|[\w-][\w.-]*(?:\/[\w-][\w.-]*)*)$/.test(path);
  return isInside ? { answer: path } : { problem: 'enter a directory relative to the repository root' };
}

function invalid(problem: string, next: string): ChatelaineError {
  return initError('adding a cluster', problem, next);
}
