/** The cards of a proposal in which a person edits an encrypted file. */

import { type Card, formatMarkup, type Text } from '../../core/cards/card.ts';
import {
  substituteAnnotation,
  substitutedText,
  substitutionRemedy,
} from '../../core/formats/sops/substitution.ts';
import { shellPath } from '../../core/names/git.ts';
import { notesAfterMerge } from '../../repository/notes.ts';
import type { ManualEdit, ProposalProgress, ProposalRecord } from '../../workflows/proposals/proposal.ts';
import { describeProposed, describeUndone, proposalCard } from './cards.ts';

type EditDetails = Pick<ProposalRecord, 'branch' | 'edit' | 'progress' | 'object'>;

/** The state of the person's branch. `expires` is in ISO 8601. */
export interface EditStatus {
  readonly expires?: string;
  /** The branch was pushed, and nobody has opened its pull request. */
  readonly isPushed?: boolean;
  /** A problem with the pushed file. */
  readonly problem?: string;
}

/** Shown while a person changes an encrypted file, until they open the pull request. */
export function editCard(record: EditDetails, { expires, isPushed = false, problem }: EditStatus = {}): Card {
  const { progress, edit } = record;
  const card = proposalCard(progress, {
    state: problem === undefined ? 'waiting' : 'warning',
    title: `${describeProposed(progress)}: ${isPushed ? 'open the pull request' : 'waiting for someone to edit the file'}`,
    lines: [
      ...(problem === undefined ? [] : [problem]),
      ...editLines(record),
      [
        'Then open the pull request.',
        ...(expires === undefined ? [] : [' This request expires ', { time: expires }, '.']),
      ],
    ],
  });
  const links = [
    ...(card.links ?? []),
    ...(edit === undefined ? [] : [{ label: 'Open the pull request', url: edit.url }]),
  ];
  return { ...card, links };
}

function editLines(record: EditDetails): readonly Text[] {
  const { cause, values, isSubstituted, renewsDataKey } = record.edit ?? {};
  return [
    ...(cause === undefined ? [] : [`Chatelaine can’t replace this itself, because ${causes[cause]}.`]),
    'Someone who can decrypt the file must make this change:',
    ...editCommands(record).map((code) => [{ code }]),
    ...(renewsDataKey ? [chainAdvice] : []),
    ...(values === undefined ? [] : [valueAdvice]),
    ...(values === undefined && isSubstituted ? [formatMarkup(substitutionWarning)] : []),
  ];
}

/**
 * Returns the shell commands with which a person edits the file. They are rebuilt for each card and never stored,
 * because anyone with a signing key could forge stored commands. The branch, file and key names in them can't contain
 * shell metacharacters.
 */
function editCommands({ branch, edit, object, progress }: EditDetails): readonly string[] {
  const path = shellPath(object.path);
  const edits = edit?.values?.map((each) => setCommand(path, each, edit.isSubstituted === true)) ?? [
    `sops edit ${path}`,
  ];
  return [
    `git fetch origin && git switch -c ${branch} origin/${edit?.base ?? 'main'}`,
    // Threat: a new data key changes every ciphertext, so after a refused value, the leaked one would look new.
    ...(edit?.renewsDataKey ? [`sops rotate -i ${path}`, ...edits].map((each) => `${each} &&`) : edits),
    `git commit -m '${describeProposed(progress).replace(/[“”]/g, '')}' ${path} && git push -u origin ${branch}`,
  ];
}

type SetValue = NonNullable<ManualEdit['values']>[number];

/**
 * A jq filter for what was typed at the prompt. That prompt has no line editing, so Backspace arrives as a character.
 * A single line loses the line breaks around it, and anything else is stored exactly.
 */
const pastedValue = [
  String.raw`sub("\u0004[\\s\\S]*"; "") | gsub("\r\n?"; "\n")`,
  String.raw`if test("[^\\P{Cc}\n\t]") then error("You typed a control character. Start again.") else . end`,
  String.raw`capture("\\A\n*(?<v>.*)\n*\\z").v // .`,
  'select(. != "")',
].join(' | ');

const refuseSubstituted = `if test("${substitutedText.source}") then error("Flux would change a dollar sign. Use another value, or annotate the Secret with ${substituteAnnotation}: disabled") else . end`;

const substitutionWarning = `Flux substitutes variables under \`stringData\`, so it would change \`$$\` or \`\${\` in a value. Put such a value under \`data\`, in base64, or ${substitutionRemedy}.`;

/**
 * Reads into `V` until Ctrl-D and a second of silence, so that a second Ctrl-D can't reach the shell and close it.
 * Bash's `read` can't do this: it turns each CR into a line break, and so doubles those of a paste with CRLF.
 */
const readHidden = [
  `T=$(stty -g) && trap 'stty "$T"' EXIT && stty -icrnl -icanon -echo min 0 time 10`,
  'V=',
  "while V+=$(cat; echo .); V=${V%.}; [[ -n $T && $V != *$'\\4'* ]]; do :; done",
].join('; ');

/**
 * `sops set` takes JSON, in which a bare token is invalid and digits would be a number.
 * Threat: a private key is pasted at a prompt for one line, and the shell runs the other lines, and keeps them in its
 * history. The subshell drops the variable, even after Ctrl-C.
 */
function setCommand(path: string, { key, section }: SetValue, isSubstituted: boolean): string {
  const read = `printf 'Paste ${key}, then press Ctrl-D: '; ${readHidden}; echo`;
  const last = section === 'data' ? ['@base64'] : isSubstituted ? [refuseSubstituted] : [];
  const encode = `jq -Rs '${[pastedValue, ...last].join(' | ')}'`;
  const set = `sops set --value-stdin ${path} '["${section}"]["${key}"]'`;
  return `(${read}; printf %s "$V" | ${encode} | ${set})`;
}

const valueAdvice =
  'Run one line at a time, in Bash or Zsh. You need jq. The prompt hides the value, and keeps it out of your history. Include the final line break of a private key.';

const chainAdvice =
  'The lines after the first are one command, which starts when you enter the last. If it fails, enter them all again, and don’t commit the file yourself.';

const causes: Readonly<Record<NonNullable<ManualEdit['cause']>, string>> = {
  'other-values': 'the file has other encrypted values',
  'encrypted-comments': 'the file has encrypted comments',
  'other-keys': 'the file is also encrypted for a key that isn’t an age key',
  'key-groups': 'the file has key groups',
  'recipients-differ': 'the file’s recipients aren’t those of a rule in .sops.yaml that it can use',
  format: 'it doesn’t support the file’s format or YAML features',
  'no-page': 'it has no one-time page on which you could enter the value',
};

/** The final card if no pull request was opened in time, or none should be. Warnings about exposed values are repeated. */
export function notPushedCard(progress: ProposalProgress, problem?: string): Card {
  return proposalCard(progress, {
    state: problem === undefined && notesAfterMerge(progress).length === 0 ? 'info' : 'warning',
    title: describeUndone(progress),
    lines: [
      problem ?? 'No pull request was opened in time. Run the command again if you still need this change.',
    ],
  });
}
