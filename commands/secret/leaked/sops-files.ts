/** The questions of `secret leaked` about SOPS files: which recipient has leaked, and what is still unreplaced. */

import { botCommand, type SuggestedArguments } from '../../../src/core/cards/bot-command.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import { ageKeyRunbook, isAgeRecipient } from '../../../src/core/formats/sops/summary.ts';
import { count, listKeys, listUpTo } from '../../../src/core/text.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { LeakedObject } from '../../../src/keys/leaks/leaked-objects.ts';
import { type BootstrapCatalog, readCatalog } from '../../../src/workflows/bootstrap/catalog.ts';
import { progressOfLeak } from '../../../src/workflows/bootstrap/leak-progress.ts';
import { keysToName } from '../../../src/workflows/bootstrap/leak-wording.ts';
import { findRemains, pathsOfLeaks, type Remains } from '../../../src/workflows/bootstrap/leaks.ts';
import { mayBeOfFile } from '../../../src/workflows/bootstrap/past-leaks.ts';
import { isFromGit, mayAccess } from '../../../src/workflows/bootstrap/secret.ts';
import { describeUnreadFiles } from '../../../src/workflows/bootstrap/unread.ts';
import { maySeeFile } from '../../../src/workflows/bootstrap/visible-files.ts';
import type { BatchPlan } from '../../../src/workflows/rotation/batch/state.ts';
import { nameLeakedObject } from '../../../src/workflows/todo/leaked-objects.ts';

/** Only asks if the report is about nothing else. A wider one mustn't wait, so it records every recipient. */
export function recipientQuestion(
  { state, manual, leakedObjects }: BatchPlan,
  args: SuggestedArguments<'secret leaked'> & { readonly scopes: readonly string[] },
): Card | undefined {
  const [first, second] = leakedObjects;
  const isOneKey = leakedObjects.every(({ kind, target }) => kind === 'age-key' && target === first?.target);
  const isAlone = state.rotations.length === 0 && manual.length === leakedObjects.length;
  if (first === undefined || second === undefined || !isOneKey || !isAlone) return undefined;
  if (args.scopes.some(isAgeRecipient)) return undefined;
  return {
    state: 'info',
    title: `Which recipient belongs to the age key ${first.target}?`,
    lines: [
      [
        'Chatelaine never sees the key. To print its recipient, run ',
        { code: 'age-keygen -y KEY_FILE' },
        '.',
      ],
      ...leakedObjects.map(({ role = '', opens = [] }) => [
        '• ',
        { code: role },
        ` opens ${count(opens.length, 'file')}`,
      ]),
      'Nothing has been recorded yet.',
    ],
    actions: leakedObjects.slice(0, 5).map(({ role = '' }) => ({
      label: `${role.slice(0, 12)}…${role.slice(-6)}`,
      command: botCommand('secret leaked', { ...args, scopes: [...args.scopes, role] }),
    })),
  };
}

/**
 * Throws bad-argument if a file still has a leaked value, or can't be read. Otherwise returns what the person should
 * know before they confirm.
 */
export async function checkReplacedFiles(
  context: CommandContext,
  leaks: readonly LeakedObject[],
): Promise<readonly string[]> {
  const comparable = leaks.filter(mayBeOfFile);
  if (comparable.length === 0 || context.gitHost === undefined) return [];
  const catalog = await readCatalog(context, undefined, pathsOfLeaks(comparable));
  const nameFiles: FileNamer = (paths) => {
    const visible = paths.filter((path) => maySeeFile(context, catalog, path));
    const hidden = paths.length - visible.length;
    return [listUpTo(visible, 10), hidden > 0 ? `${count(hidden, 'file')} that you may not see` : '']
      .filter((part) => part !== '')
      .join(', and ');
  };
  return comparable.flatMap((leak) => {
    const remains = findRemains(catalog, leak);
    if (remains?.isUnreplaced) throw unreplaced(leak, remains, nameFiles);
    assertComparable(context, catalog, leak, remains);
    if (leak.kind === 'age-key')
      return [...unseenRemark(catalog, leak, nameFiles), ...unlocatedRemark(context, catalog)];
    return remains.names.length === 0
      ? []
      : `These keys in ${leak.target} haven’t changed since the report: ${listKeys(remains.names)}.`;
  });
}

function assertComparable(
  context: CommandContext,
  { gaps, listing }: BootstrapCatalog,
  leak: LeakedObject,
  remains: Remains | undefined,
): asserts remains is Remains {
  const refuse = (why: string, step: string): Error =>
    errorBeforeChange({
      code: 'bad-argument',
      activity: `closing the leak in ${leak.target}`,
      problem: `can’t tell whether the leak is over, because ${why}`,
      next: `${step}, and run the command again.`,
    });
  if (remains === undefined) {
    const gap = gaps.find(({ isLasting }) => !isLasting);
    throw refuse(`the SOPS files couldn’t be listed: ${gap?.problem}`, 'Fix that');
  }
  if (remains.unread.length > 0)
    throw refuse(describeUnreadFiles(context, remains.unread), 'Repair or remove each such file');
  if (leak.kind === 'age-key' && listing?.unsupported)
    throw refuse(
      `Chatelaine doesn’t accept the path of ${count(listing.unsupported, 'SOPS file')}`,
      'Rename each file whose path has spaces or special characters',
    );
}

type FileNamer = (paths: readonly string[]) => string;

function unseenRemark(
  { listing }: BootstrapCatalog,
  leak: LeakedObject,
  nameFiles: FileNamer,
): readonly string[] {
  const progress = (listing && progressOfLeak(listing, leak)) ?? [];
  const paths = progress.filter(({ state }) => state === 'unreplaced').map(({ path }) => path);
  return paths.length === 0 ? [] : [`Chatelaine hasn’t seen every value replaced in ${nameFiles(paths)}.`];
}

/** A generator or a remote base can apply a SOPS file that the catalog doesn't have. */
function unlocatedRemark(context: CommandContext, { secrets }: BootstrapCatalog): readonly string[] {
  const names = secrets
    .filter((each) => each.path === undefined && isFromGit(each) && mayAccess(context, 'read', each))
    .map(({ name }) => name);
  return names.length === 0
    ? []
    : [`Chatelaine found no SOPS file for ${listUpTo(names, 5)}, so check that the key opens none.`];
}

function describeRemains(
  leak: LeakedObject,
  { names, cause }: Remains,
  nameFiles: FileNamer,
): readonly [problem: string, step: string] {
  const { kind, target } = leak;
  if (kind === 'age-key')
    return [`${nameLeakedObject(leak)} still opens ${nameFiles(names)}`, `Finish ${ageKeyRunbook}`];
  if (cause === 'plain')
    return [
      `${target} still has ${listKeys(names)} in plaintext`,
      'Encrypt a new value with sops in your own pull request',
    ];
  return [
    cause === 'uncompared'
      ? `${target} was damaged at the report, so it may still have the leaked value of ${listKeys(names)}`
      : `the ciphertext of ${listKeys(names)} in ${target} hasn’t changed since the report, so the file still has the leaked value`,
    `Replace it with ${commandExample('secret rotate', { target, properties: keysToName(names) })}`,
  ];
}

function unreplaced(leak: LeakedObject, remains: Remains, nameFiles: FileNamer): Error {
  const { target } = leak;
  const [problem, step] = describeRemains(leak, remains, nameFiles);
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `closing the leak in ${target}`,
    problem,
    next: `${step}. If the report was a mistake, use \`--withdraw\`.`,
  });
}
