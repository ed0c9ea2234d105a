/** Offers the worker, with the checks and issuers that the cluster shows. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { issuerTypes } from '../../../core/ports/issuer-types.ts';
import { count, listInProse } from '../../../core/text.ts';
import { mapsIn, type PlainMap } from '../../../repository/yaml.ts';
import { mountsOf } from '../../../setup/config/fleet-layout.ts';
import type { Configuration } from '../../../setup/config/schema/schema.ts';
import type { Discovered } from '../discovery/discover.ts';
import {
  buildEntries,
  type ExistingEntries,
  type NewEntries,
  withoutExisting,
} from '../discovery/entries.ts';
import type { EntryProposal, KeyFinding } from '../discovery/finding.ts';
import { summarise } from '../discovery/wording.ts';
import type { Variables } from '../flux/variables.ts';
import type { Ticks } from '../interview/checklist.ts';
import type { Prompt } from '../interview/prompt.ts';
import { isFeatureEnabled } from '../site/installations.ts';
import { buildDrafts, type Draft, userComments } from './drafts.ts';
import { completeEntries, describeLeftOut } from './questions.ts';

export interface WorkerOffer {
  readonly prompt: Prompt;
  /** Absent if the cluster can't be reached. */
  readonly discover: (() => Promise<Discovered>) | undefined;
  readonly vault: Configuration['vault'];
  /** The `worker` value of an existing installation, which is empty if it has none. */
  readonly current: PlainMap | undefined;
  readonly variables: Variables;
  /** The text of the file that has that value. */
  readonly file: string;
  readonly call: Call;
}

export interface WorkerChoice {
  /** The complete `checks` and `issuers`. Absent if the worker's values stay as they are. */
  readonly lists?: PlainMap | undefined;
  /** The incomplete entries. Absent if their comments stay as they are. */
  readonly drafts?: readonly Draft[] | undefined;
  readonly added: NewEntries['issuers'];
  /** The keys that got a check. */
  readonly checked: readonly KeyFinding[];
  readonly findings: readonly KeyFinding[];
}

export const noWorkerChoice: WorkerChoice = { added: [], checked: [], findings: [] };

const Listed = z.array(z.looseObject({ path: z.string() })).catch([]);

/** The lists of a worker that is off may be half-written, which only matters once it is enabled. */
const Lists = z.object({
  checks: Listed,
  issuers: z.array(z.looseObject({ name: z.string(), type: z.string(), entries: Listed })).catch([]),
});

interface Proposed extends Omit<Discovered, 'unseen'> {
  /** The keys that could get a new entry. Absent if the worker's values are to be left alone. */
  readonly open: readonly KeyFinding[] | undefined;
}

function entriesIn(worker: PlainMap, { variables, vault }: WorkerOffer): ExistingEntries {
  return { ...Lists.parse(variables.fill(worker)), mount: vault.mount, vault: vault.name };
}

export async function offerWorker(offer: WorkerOffer): Promise<Proposed> {
  const { current = {} } = offer;
  const found = await findKeys(offer);
  const open = withoutCommentedOut(
    offer,
    withoutExisting(found.findings, entriesIn(current, offer)).filter(({ check, issuer }) => check ?? issuer),
  );
  // With nothing to add, there may still be outdated comments to remove.
  const isComplete = isFeatureEnabled(current) && open.length === 0;
  const mayEdit = isComplete ? offer.prompt.hasPerson : await isWanted(offer, open);
  return { ...found, open: mayEdit ? open : undefined };
}

export async function addEntries(
  offer: WorkerOffer,
  { findings, open }: Proposed,
  ticks: Ticks<EntryProposal>,
): Promise<WorkerChoice> {
  const { prompt, variables, current = {} } = offer;
  const unchanged = { ...noWorkerChoice, findings };
  if (open === undefined) return unchanged;
  const existing = entriesIn(current, offer);
  const { completed, declined } = await completeEntries(prompt, open, ticks);
  const entries = buildEntries(completed, { existing, declined, isConfirmed: () => prompt.hasPerson });
  prompt.say(...describeLeftOut(entries, prompt.hasPerson));
  const checks = await hideEntries(
    variables,
    entries.checks,
    ({ key, path }) => `the check for ${key} in ${path}`,
  );
  const issuers = await hideEntries(variables, entries.issuers, ({ name }) => `the issuer ${name}`);
  const lists = withEntries(current, { checks: [...checks.values()], issuers: [...issuers.values()] });
  // If nothing was found, the cluster may just be unreachable.
  const drafts = findings.length === 0 ? undefined : await draftEntries(offer, entries, lists);
  if (isFeatureEnabled(current) && checks.size + issuers.size === 0) return { ...unchanged, drafts };
  const checked = completed.filter(
    (each) =>
      each.check !== undefined &&
      [...checks.keys()].some(
        ({ mount = existing.mount, path, key }) =>
          mount === each.mount && path === each.path && key === each.key,
      ),
  );
  return { lists, drafts, added: [...issuers.keys()], checked, findings };
}

/** A comment goes into Git too, so it must not have a variable's value either. */
async function draftEntries(
  offer: WorkerOffer,
  { leftOut }: NewEntries,
  lists: PlainMap,
): Promise<WorkerChoice['drafts']> {
  const incomplete = leftOut.filter(({ reason }) => reason === 'incomplete');
  const drafts: Draft[] = [];
  for (const { finding, ...draft } of buildDrafts(incomplete, entriesIn(lists, offer), offer.file)) {
    const what = `the incomplete ${draft.entry} for ${finding.key} in ${finding.path}`;
    const values = await offer.variables.hideOrSkip(draft.values, what);
    if (values !== undefined)
      drafts.push({ ...draft, values: draft.entry === 'issuer' ? withLoginLimit(values) : values });
  }
  return drafts.length === 0 && incomplete.length > 0 ? undefined : drafts;
}

/** Maps each entry that can go into Git to the form in which it is written. */
async function hideEntries<Entry>(
  variables: Variables,
  entries: readonly Entry[],
  describe: (entry: Entry) => string,
): Promise<ReadonlyMap<Entry, Entry>> {
  const written = new Map<Entry, Entry>();
  for (const entry of entries) {
    const hidden = await variables.hideOrSkip(entry, describe(entry));
    if (hidden !== undefined) written.set(entry, hidden);
  }
  return written;
}

async function findKeys({ prompt, discover, vault, call }: WorkerOffer): Promise<Omit<Discovered, 'unseen'>> {
  const nothing = { findings: [], isClusterPartial: false };
  if (discover === undefined) return nothing;
  return attempt(call, async () => {
    const { findings, unseen, isClusterPartial } = await discover();
    const mounts: readonly string[] = mountsOf(vault);
    const own = findings.filter(({ mount }) => mounts.includes(mount));
    if (own.length > 0) prompt.say('', `✓ Found ${summarise(own)}`);
    prompt.say(...unseen.map((each) => `▲ ${each}`));
    return { findings: own, isClusterPartial };
  }).recover((error) => {
    prompt.say('', `▲ Couldn’t look for login checks and issuers: ${error.problem}.`);
    return nothing;
  });
}

/** A deleted entry looks like a new one, so commenting it out is how a user declines it for good. */
function withoutCommentedOut(
  { prompt, file }: WorkerOffer,
  open: readonly KeyFinding[],
): readonly KeyFinding[] {
  const items = userComments(file)
    .split(/#\s*- /)
    .map((item) => new Set(item.split(/[\s#,{}'"]+/)));
  const kept = open.flatMap((finding) => {
    const { path, key, check } = finding;
    const own = items.filter((words) => words.has('path:') && words.has(path) && words.has(key));
    if (own.length === 0) return finding;
    // An issuer needs its check, but a check needs no issuer.
    const isOnlyIssuer = own.every((words) => words.has('entries:'));
    return isOnlyIssuer && check !== undefined ? { ...finding, issuer: undefined } : [];
  });
  if (kept.length < open.length)
    prompt.say(
      `  Skipping ${count(open.length - kept.length, 'key')} that you have commented out in the values.`,
    );
  return kept;
}

const cost =
  'The worker is a set of separate Jobs, and the bot still can’t read a secret. The worker can, and so can anyone who is allowed to create pods in its namespace.';

/**
 * A script that runs `init` again has no reply to the question. Its answers file may also be older than the decision to
 * turn the worker off.
 */
function mayAsk({ prompt, current }: WorkerOffer): boolean {
  if (current === undefined) return true;
  const isTurnedOff = 'enabled' in current && !isFeatureEnabled(current);
  return prompt.hasAnswer('worker') ? !isTurnedOff : prompt.hasPerson;
}

async function isWanted(offer: WorkerOffer, open: readonly KeyFinding[]): Promise<boolean> {
  const { prompt, current } = offer;
  if (!mayAsk(offer)) return false;
  const issuers = open.filter(({ issuer }) => issuer !== undefined).length;
  const checks = open.filter(({ check }) => check !== undefined).length;
  const abilities = [
    ...(checks === 0 ? [] : [`test ${count(checks, 'key')} with a login`]),
    ...(issuers === 0 ? [] : [`change ${count(issuers, 'key')} at the server`]),
  ];
  const isEnabled = isFeatureEnabled(current);
  return prompt.confirm({
    key: 'worker',
    ask: isEnabled
      ? `Add to the worker’s settings, so that the bot can also ${listInProse(abilities)}?`
      : `Install the worker, so that the bot can ${listInProse([...abilities, 'undo a rotation that breaks an app'])}?`,
    hint: isEnabled
      ? 'You will see the changes first. To keep init from offering an entry again, comment it out.'
      : cost,
    default: isEnabled,
  });
}

/** Keeps the existing items as they were written. */
function withEntries(current: PlainMap, added: Omit<NewEntries, 'leftOut'>): PlainMap {
  const known = mapsIn(current['issuers']);
  const issuers = [
    ...known.map((issuer) => {
      const more = added.issuers.find(({ name }) => name === issuer['name'])?.entries ?? [];
      const entries = [...mapsIn(issuer['entries']), ...more];
      return more.length === 0 ? issuer : withLoginLimit({ ...issuer, entries });
    }),
    ...added.issuers
      .filter(({ name }) => known.every((each) => each['name'] !== name))
      .map((each) => withLoginLimit({ ...each })),
  ];
  const checks = [...mapsIn(current['checks']), ...added.checks];
  return withoutUndefined({ ...(checks.length > 0 && { checks }), ...(issuers.length > 0 && { issuers }) });
}

/** Threat: the user came from a team's own variables, and may be someone else's. */
function withLoginLimit({ entries, ...issuer }: PlainMap): PlainMap {
  const isDatabase = Object.entries(issuerTypes).some(
    ([type, { method }]) => type === issuer['type'] && method === 'apply',
  );
  const options = { ...(issuer['options'] as object), currentPassword: 'required' };
  return { ...issuer, ...(isDatabase && { options }), entries };
}

function withoutUndefined(values: PlainMap): PlainMap {
  return JSON.parse(JSON.stringify(values)) as PlainMap;
}
