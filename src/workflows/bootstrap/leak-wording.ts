/** Words the step that is left after the leak of a SOPS file or an age key. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Inline, Text } from '../../core/cards/card.ts';
import { ageKeyRunbook } from '../../core/formats/sops/summary.ts';
import { locateName, noFocus, qualifiedName } from '../../core/names/locate.ts';
import { KeyName } from '../../core/names/names.ts';
import { count, listKeys, listUpTo } from '../../core/text.ts';
import type { FileProgress, LeakWithProgress } from './leak-progress.ts';

const [maxWorkloads, maxKeys, maxFiles] = [5, 10, 25];

/** The keys to name in a command that replaces these. With none, the command lists them. */
export function keysToName(keys: readonly string[]): KeyName[] {
  return keys.flatMap((key) => KeyName.safeParse(key).data ?? []).slice(0, maxKeys);
}

function rotate(target: string, keys: readonly string[]): Inline {
  return botCommand('secret rotate', { target, properties: keysToName(keys) });
}

export function closingStep(target: string): readonly Inline[] {
  return [
    'Once the old value no longer works, run ',
    botCommand('secret leaked', { scopes: [target], replaced: true }),
    '.',
  ];
}

export function describeLeakedFile(leak: LeakWithProgress): Text {
  const { kind, target, file, keys = [], workloads = [], progress: [own] = [] } = leak;
  const where = `${target}${kind === 'sops-file' ? ` (${file})` : ''}`;
  const left = own?.keys.length ? own.keys : keys;
  const what = `${left.length === 0 ? 'the values' : listKeys(left)} in ${where}`;
  const users = workloads.length === 0 ? '' : ` Used by ${listUpTo(workloads, maxWorkloads)}.`;
  const replace = [
    `Replace ${what} after a leak: revoke the old ones, then run `,
    rotate(target, left),
    `.${users}`,
  ];
  const steps: Readonly<Record<FileProgress['state'], Text>> = {
    opened: replace,
    unreplaced: replace,
    partly: [
      `The leak in ${where} is still open, and these keys haven’t changed: ${listKeys(left)}. If they are secret, run `,
      rotate(target, left),
      '. ',
      ...closingStep(target),
    ],
    plain: `Git has ${what} in plaintext. Revoke the value, and encrypt a new one with sops in your own pull request.`,
    unread: `Can’t tell whether ${what} were replaced after a leak, because a SOPS file is damaged. Repair or remove it.`,
    replaced: [
      `The leaked ciphertext in ${where} is gone, but re-encrypting the same value does that too. `,
      ...closingStep(target),
    ],
    removed: [`The leaked file of ${where} was removed, which revokes nothing. `, ...closingStep(target)],
  };
  return own === undefined ? [...replace, ' ', ...closingStep(target)] : steps[own.state];
}

export function describeLeakedAgeKey(leak: LeakWithProgress): Text {
  const { target, file, role, opens = [], progress, hiddenFiles } = leak;
  const where = file === undefined || target.endsWith(file) ? '' : ` (${file})`;
  const start = `Replace the age key ${target}${where} after a leak`;
  if (role === undefined)
    return `${start}: follow ${ageKeyRunbook}. Chatelaine couldn’t find its recipient, or the files that it opens.`;
  const others = [' For files with other names, run ', { code: `git grep -lF ${role}` }, '.'];
  if (progress === undefined)
    return [
      `${start}: follow ${ageKeyRunbook}. Then replace the values in every file that it opens: ${listUpTo(opens, maxFiles) || (hiddenFiles ? 'see below' : 'none was found')}.`,
      ...others,
    ];
  return [`${start}, and every value that it opens: follow ${ageKeyRunbook}.`, ...others];
}

/** One line for each file that a leaked age key has opened, the open ones first. Empty for any other leak. */
export function openedFileLines({
  kind,
  target,
  progress = [],
  hiddenFiles,
}: LeakWithProgress): readonly Text[] {
  if (kind !== 'age-key') return [];
  const isDone = ({ state }: FileProgress): number => Number(state === 'replaced' || state === 'removed');
  const lines = progress
    .toSorted((a, b) => isDone(a) - isDone(b))
    .map((each) => ['– ', ...fileStep(target, each)]);
  return [
    ...lines.slice(0, maxFiles),
    ...(lines.length > maxFiles ? [`… and ${lines.length - maxFiles} more files.`] : []),
    ...(hiddenFiles ? [`– ${count(hiddenFiles, 'file')} that you may not see.`] : []),
  ];
}

const ownTokens = ' It has Chatelaine’s own tokens and signing keys.';

function fileStep(key: string, { path, state, keys, hasOwnTokens }: FileProgress): readonly Inline[] {
  const target = qualifiedName({ cluster: locateName(noFocus, key).cluster, name: path });
  const replace = [`not replaced since the report: ${listUpTo(keys, 3)}. Run `, rotate(target, keys), '.'];
  const steps: Readonly<Record<FileProgress['state'], readonly Inline[]>> = {
    opened: ['the key still opens it, so re-encrypt it first.'],
    unreplaced: replace,
    partly: replace,
    plain: replace,
    unread: ['it is damaged, so repair or remove it.'],
    replaced: ['replaced since the report.'],
    removed: ['removed, so only revoke its values.'],
  };
  return [`${path}: `, ...steps[state], hasOwnTokens ? ownTokens : ''];
}
