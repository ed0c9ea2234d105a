/** The steps that are left to a person after the merge of an encrypted file. */

import { basename } from 'node:path/posix';
import type { Text } from '../../../core/cards/card.ts';
import { type ShellCommand, shell } from '../../../core/cards/shell-command.ts';
import { shellPath } from '../../../core/names/git.ts';
import { reconcilerOf } from '../../../core/ports/workloads.ts';
import type { HandoverCause } from '../../../workflows/proposals/encrypted.ts';
import type { ApplyState } from '../../../workflows/proposals/proposal.ts';
import type { MergedFile } from './state.ts';

const handovers: Readonly<Record<HandoverCause, (source: string) => string>> = {
  unconfirmed: () => 'no deployer is known to apply this file, so Chatelaine restarts nothing',
  untraced: (unit) =>
    `${unit} may apply this file, but Chatelaine can’t follow it to its Secret, and so restarts nothing`,
  generated: (unit) =>
    `${unit} makes a Secret from this file with a secretGenerator, which Chatelaine can’t follow to the pods`,
  skipped: () => 'an annotation tells Flux not to update this Secret, so Chatelaine restarts nothing',
  kept: (setting) =>
    `the setting ${setting} may make Flux keep the old value, so Chatelaine restarts nothing`,
  patched: (setting) => `the setting ${setting} may override the new value, so Chatelaine restarts nothing`,
  shared: () => 'this file is deployed in several places, so Chatelaine restarts nothing',
  substituted: () =>
    'Flux substitutes this Secret’s values into manifests, and Chatelaine can’t see which workloads get them',
};

/** Returns a clause. */
export function describeHandover(cause: HandoverCause, source = ''): string {
  return handovers[cause](source);
}

export function isAppliedByHand(cause: HandoverCause | undefined): boolean {
  return cause === 'unconfirmed' || cause === 'skipped' || cause === 'kept';
}

/** Manual checks for a file that a deployer applies, but whose result the bot can't verify. */
export const checksLeft: Readonly<Partial<Record<HandoverCause, string>>> = {
  untraced:
    'Check that the Secret has the new value. A generator or plugin, such as KSOPS, usually applies it.',
  generated:
    'Check that its workloads have new pods. They restart automatically if the Secret’s name ends in a hash. Otherwise restart them.',
  patched: 'Check that the Secret has the new value. If it doesn’t, change or remove that setting.',
};

type Merge = Pick<ApplyState, 'object' | 'commit' | 'baseBranch'>;

/**
 * Threat: a stale clone applies the old value again, or an old message undoes a later change. So each command checks
 * the base branch first. `RepoPath` allows no shell metacharacters, and here no argument starts with the path.
 */
export function applyByHandLines(
  { object: { path }, commit, baseBranch }: Merge,
  shape: MergedFile['shape'],
): readonly Text[] {
  const ref = baseBranch === undefined ? 'HEAD' : `refs/heads/${baseBranch}`;
  const merged = `${commit}:${path}`;
  const checkBranch = shell`git fetch origin ${ref} && git diff --exit-code --stat ${merged} FETCH_HEAD:${path}`;
  if (shape === 'other')
    return toolLines(path, shell`${checkBranch} && git diff --exit-code --stat ${commit} -- :/${path}`);
  return [
    [
      'To apply it, someone with the age key must run this in a clone. It stops if the file has changed since the merge: ',
      shell`${checkBranch} && git cat-file blob ${merged} | sops decrypt --filename-override ${shellPath(basename(path))} | kubectl apply --server-side -f -`,
    ],
    ...(shape === 'without-namespace'
      ? [['The file names no namespace, so add ', { code: '-n NAMESPACE' }, '.']]
      : []),
  ];
}

/** These tools read the file from the working tree. */
function toolLines(path: string, check: ShellCommand): readonly Text[] {
  return path.includes('talos')
    ? [
        [
          'To apply it to the nodes, update your clone, and run this in the directory of talconfig.yaml. It stops unless you have the merged file: ',
          shell`${check} && talhelper genconfig && talhelper gencommand apply`,
        ],
        'That only prints a talosctl command for each node. Run those to apply it.',
      ]
    : [
        ['Update your clone. This fails unless you have the merged file: ', check],
        'It isn’t a Secret, so then apply it with the tool that reads it, and restart whatever uses its values.',
      ];
}

const maxCommands = 8;

const restartable = ['Deployment', 'StatefulSet', 'DaemonSet'];

export function restartByHandLines(users: MergedFile['users']): readonly Text[] {
  const lines = users.slice(0, maxCommands).map(({ kind, namespace, name }): Text => {
    if (restartable.includes(kind))
      return ['• ', shell`kubectl -n ${namespace} rollout restart ${kind.toLowerCase()}/${name}`];
    const object = `• ${kind} ${namespace}/${name}`;
    const reconciler = reconcilerOf(kind);
    if (reconciler === undefined) return object;
    const command = reconciler.manualUpdate?.command({ namespace, name });
    return [
      `${object}: `,
      command ?? `wait for ${reconciler.deployer} to reconcile it`,
      ', and then restart the workloads that get the value from it',
    ];
  });
  const more = users.length > maxCommands ? ['… and more.'] : [];
  return lines.length === 0
    ? []
    : ['Once the Secret has the new value, update what uses it:', ...lines, ...more];
}
