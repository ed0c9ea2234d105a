/** Shows everything that `init` has found as one list, and returns what the person chose. */

import type { KeyFinding } from './discovery/finding.ts';
import { askChecklist, type Row, startChecklist } from './interview/checklist.ts';
import type { Prompt } from './interview/prompt.ts';
import { findUnrecorded } from './not-secret.ts';
import type { VaultLogin } from './vault/offer.ts';
import {
  addEntries,
  noWorkerChoice,
  offerWorker,
  type WorkerChoice,
  type WorkerOffer,
} from './worker/offer.ts';
import { entryRows, evidenceOf, nameOf } from './worker/rows.ts';

export interface ReviewOptions extends WorkerOffer {
  /** Absent unless the user is logged in to Vault. */
  readonly login: VaultLogin | undefined;
  readonly offersPullRequests: boolean;
}

export interface Review {
  readonly worker: WorkerChoice;
  readonly notSecret: readonly KeyFinding[];
  /** Absent if the list didn't offer them. */
  readonly wantsPullRequests?: boolean;
}

export const noReview: Review = { worker: noWorkerChoice, notSecret: [] };

const pullRequestsRow: Row = {
  heading: 'Optional. Adding and removing secrets needs Git credentials. Rotating doesn’t.',
  label: 'Set up pull requests now (2 to 6 more questions)',
};

export async function reviewFindings(options: ReviewOptions): Promise<Review> {
  const { prompt, login, vault, call } = options;
  const locations = login?.locations(vault.namespace);
  const proposed = await offerWorker(options);
  const entries = entryRows(proposed.open ?? [], proposed.isClusterPartial);
  const optional = options.offersPullRequests ? [pullRequestsRow] : [];
  const isShown = mayShow(prompt, [...entries, ...optional]);
  const plain =
    isShown && locations ? await findUnrecorded({ prompt, locations, call }, proposed.findings) : [];
  const settings = plain.map(notSecretRow);
  const found = [...entries, ...settings];
  // A list with that row alone reads like a question, but takes "y" for "continue".
  const rows = found.length === 0 ? [] : [...found, ...optional];
  const { ticked, edited } =
    isShown && rows.length > 0 ? await askChecklist(prompt, rows) : startChecklist(rows);
  const proposalsIn = (chosen: ReadonlySet<Row>) =>
    new Set(entries.filter((row) => chosen.has(row)).map(({ proposal }) => proposal));
  return {
    worker: await addEntries(options, proposed, { ticked: proposalsIn(ticked), edited: proposalsIn(edited) }),
    notSecret: settings.filter((row) => ticked.has(row)).map(({ finding }) => finding),
    ...(rows.includes(pullRequestsRow) && { wantsPullRequests: ticked.has(pullRequestsRow) }),
  };
}

/** An answers file that also confirms the files may run unattended in a terminal, so only an open decision stops it. */
function mayShow(prompt: Prompt, rows: readonly Row[]): boolean {
  return prompt.hasPerson && (!prompt.hasAnswer('write') || rows.some(({ startsTicked }) => !startsTicked));
}

function notSecretRow(finding: KeyFinding): Row & { readonly finding: KeyFinding } {
  return {
    heading:
      'Not secret, judging by their names. When init sets up Vault, it records that for the keys that you tick. The bot then never rotates them, even after a leak.',
    label: nameOf(finding),
    evidence: evidenceOf(finding),
    finding,
  };
}
