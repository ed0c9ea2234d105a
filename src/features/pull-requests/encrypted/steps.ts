/** The steps that are left to a person after the merge of an encrypted file. */

import type { Text } from '../../../core/cards/card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { reconcilerOf } from '../../../core/ports/workloads.ts';
import type { HandoverCause } from '../../../workflows/proposals/encrypted.ts';
import type { MergedFile } from './state.ts';

/** Each is a clause. */
export const manualCauses: Readonly<Record<HandoverCause, string>> = {
  unconfirmed: 'Chatelaine can’t confirm that Flux applies this file as a Secret, so it restarts nothing',
  skipped: 'an annotation tells Flux not to update this Secret, so Chatelaine restarts nothing',
  shared: 'this file is deployed in several places, so Chatelaine restarts nothing',
  substituted:
    'Flux substitutes this Secret’s values into manifests, and Chatelaine can’t see which workloads get them',
};

/** The path needs no quoting, because `RepoPath` allows no shell metacharacters. */
export function applyByHandLines(path: string, shape: MergedFile['shape']): readonly Text[] {
  if (shape === 'other')
    return path.includes('talos')
      ? [
          [
            'Apply it to the nodes yourself: ',
            { code: 'talhelper genconfig' },
            ', then ',
            { code: 'talhelper gencommand apply' },
          ],
        ]
      : ['It isn’t a Secret, so apply it with the tool that reads it, and restart whatever uses its values.'];
  return [
    [
      'To apply it, someone with the age key must run: ',
      shell`sops decrypt ${path} | kubectl apply --server-side -f -`,
    ],
    ...(shape === 'without-namespace'
      ? [['The file names no namespace, so add ', { code: '-n NAMESPACE' }, '.']]
      : []),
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
