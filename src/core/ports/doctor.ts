/** The interface that every doctor check implements. */

import type { Call } from '../async/call.ts';
import { plainText, type Text } from '../cards/card.ts';
import { type ChatelaineError, isKnownError } from '../errors.ts';

/** Checks one part of the installation. */
export interface DoctorCheck {
  readonly area: Area;
  /** Changes nothing, and is safe to repeat. Anything that can't be checked is returned as a finding, not thrown. */
  inspect(call: Call): Promise<readonly Finding[]>;
}

/**
 * The areas that the doctor checks, in the order in which to repair them: later areas often fail because of earlier
 * ones.
 */
export const areas = [
  'Configuration',
  'Slack',
  'Alertmanager',
  'Vault',
  'Kubernetes',
  'External Secrets',
  'Databases',
  'Git',
  'Flux',
  'Argo CD',
  'Certificates',
] as const;

export type Area = (typeof areas)[number];

export interface Finding {
  readonly area: Area;
  /** The cluster that the finding is about, if several are configured. */
  readonly cluster?: string | undefined;
  /** The Vault that the finding is about, if several are configured. */
  readonly vault?: string | undefined;
  /**
   * ok: checked and correct. warning: works, but may not be intended. error: doesn't work, or gives the bot more
   * permissions than it should have. unknown: can't be checked from here; `fix` says who can check it, and how.
   * note: a risk that the admin may accept, which doesn't change the exit code.
   */
  readonly state: 'ok' | 'warning' | 'error' | 'unknown' | 'note';
  /** Set for an unknown that the bot can normally check. Until it has, the installation may not work. */
  readonly isNotRun?: true;
  /** Set if it didn't run for lack of a permission. An admin may have withheld that on purpose, so it is no warning. */
  readonly isDenied?: true;
  /** A self-contained statement, such as "the bot may read values in Vault". Never contains a secret value. */
  readonly what: string;
  /** For example "kv/data/media/jellyfin: create, patch, read". Never contains a secret value. */
  readonly evidence: string;
  /** A command to run, or a file under manifests/ to apply. */
  readonly fix?: Text;
}

export type MakeProblem = (what: string, evidence: string, fix: Text) => Finding;

export interface Findings {
  readonly ok: (what: string, evidence: string) => Finding;
  readonly note: MakeProblem;
  readonly warning: MakeProblem;
  readonly error: MakeProblem;
  readonly unknown: (what: string, evidence: string, fix?: Text) => Finding;
  readonly notRun: Findings['unknown'];
  readonly fromError: (state: 'error' | 'unknown', error: ChatelaineError) => Finding;
}

export function findingsFor(area: Area): Findings {
  const make =
    (state: Finding['state']) =>
    (what: string, evidence: string, fix?: Text): Finding => ({
      area,
      state,
      what,
      evidence,
      fix,
    });
  const notRun: Findings['notRun'] = (...given) => ({ ...make('unknown')(...given), isNotRun: true });
  return {
    notRun,
    ok: make('ok'),
    note: make('note'),
    warning: make('warning'),
    error: make('error'),
    unknown: make('unknown'),
    fromError(state, error) {
      const given = [error.problem, `this happened while ${error.activity}`, error.next] as const;
      return state === 'error' ? make(state)(...given) : causedBy([error], notRun(...given));
    },
  };
}

/** Marks a check that didn't run as denied, if all the errors that stopped it are denials. */
export function causedBy(errors: readonly unknown[], notRun: Finding): Finding {
  const isDenied = errors.every((error) => isKnownError(error, 'kubernetes-denied', 'vault-denied'));
  return isDenied ? { ...notRun, isDenied } : notRun;
}

/**
 * Lists the first few names and counts the rest, so that evidence stays readable when a thousand secrets share a
 * problem.
 */
export function listSome(names: readonly string[], limit = 3): string {
  const left = names.length - limit;
  return left > 0 ? `${names.slice(0, limit).join(', ')} and ${left} more` : names.join(', ');
}

/** Says so if a check stopped at its limit. `what` is a plural noun, such as "namespaces". */
export function beyondLimit(area: Area, what: string, total: number, limit: number): readonly Finding[] {
  if (total <= limit) return [];
  return [
    findingsFor(area).unknown(`${total - limit} of ${total} ${what}`, `the doctor checks only ${limit}`),
  ];
}

export function describeFirstError(findings: readonly Finding[]): string | undefined {
  const error = findings.find(({ state }) => state === 'error');
  return error && `${error.what} (${error.evidence}). ${plainText(error.fix ?? '')}`;
}
