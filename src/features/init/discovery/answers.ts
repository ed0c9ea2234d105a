/** Completes proposals with a person's answers. */

import { VaultPath } from '../../../core/names/names.ts';
import { type IssuerType, issuerTypes } from '../../../core/ports/issuer-types.ts';
import { type LoginType, loginPresets, loginSchemes } from '../../../core/presets/presets.ts';
import type { EntryProposal, KeyFinding, OpenField } from './finding.ts';
import { isDatabase } from './logins/login.ts';
import { applySafetyRules } from './safety.ts';

/** Returns what is wrong with an answer, as the end of a sentence that starts with "It". */
export function answerProblem(
  proposal: EntryProposal,
  { field, choices }: OpenField,
  text: string,
): string | undefined {
  if (choices !== undefined)
    return choices.includes(text) ? undefined : `must be one of ${choices.join(', ')}`;
  if (field === 'url') return urlProblem(proposal, text);
  if (field === 'user')
    return /^[!-~](?:[ -~]{0,126}[!-~])?$/.test(text)
      ? undefined
      : 'must be 1 to 128 printable ASCII characters';
  return /^[\w-]{1,63}$/.test(text) ? undefined : 'can only contain letters, digits, underscores and hyphens';
}

function urlProblem({ type, missing }: EntryProposal, text: string): string | undefined {
  const types = missing.find(({ field }) => field === 'type')?.choices ?? [type];
  const schemes = [...new Set(types.flatMap(schemesOf))];
  const url = /^[a-z]+:\/\/[^\s@?#]{1,500}$/.test(text) ? URL.parse(text) : null;
  if (url?.hostname && schemes.includes(url.protocol.slice(0, -1))) return undefined;
  return `must start with ${schemes.map((each) => `${each}://`).join(' or ')}, and have no username, password or query`;
}

function schemesOf(type: string): readonly string[] {
  return Object.hasOwn(loginPresets, type)
    ? loginSchemes[loginPresets[type as LoginType].protocol ?? 'http']
    : issuerTypes[type as IssuerType].schemes;
}

/** `answers` are keyed by `OpenField.id`. An invalid answer leaves its field open. */
export function applyAnswers(finding: KeyFinding, answers: ReadonlyMap<string, string>): KeyFinding {
  const { check, issuer } = finding;
  const pathField = (check ?? issuer)?.missing.find(({ field }) => field === 'path');
  const path = pathField?.choices?.find((each) => each === answers.get(pathField.id));
  return applySafetyRules({
    ...finding,
    path: VaultPath.safeParse(path).data ?? finding.path,
    check: check && fill(check, answers),
    issuer: issuer && fill(issuer, answers),
  });
}

function fill<Type extends LoginType | IssuerType>(
  proposal: EntryProposal<Type>,
  answers: ReadonlyMap<string, string>,
): EntryProposal<Type> {
  const given = proposal.missing.flatMap((open) => {
    const text = answers.get(open.id);
    return text === undefined || answerProblem(proposal, open, text) !== undefined
      ? []
      : [[open.field, text] as const];
  });
  const { path: _path, ...fields } = Object.fromEntries(given);
  const filled: EntryProposal<Type> = { ...proposal, ...fields };
  const missing = proposal.missing.filter(({ field }) => !given.some(([name]) => name === field));
  if (!isDatabase(filled.type)) return { ...filled, missing };
  // An answer may have changed the type, or named the database in the URL.
  const [, host, inUrl] = /^\w+:\/\/([^/]+)(?:\/([^/]+))?/.exec(filled.url ?? '') ?? [];
  const needsDatabase = filled.type === 'postgresql' && inUrl === undefined;
  return {
    ...filled,
    url: host && `${filled.type}://${host}`,
    database: filled.type === 'postgresql' ? (inUrl ?? filled.database) : undefined,
    missing: missing.filter(({ field }) => field !== 'database' || needsDatabase),
  };
}
