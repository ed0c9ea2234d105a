/** The section of `secret status` that says which apps have a secret's newest value. */

import { visibilityFor } from '../../../src/changes/delivery/visible-state.ts';
import { hasSecret, isGuessedGap } from '../../../src/changes/references/stuck.ts';
import { type Inventory, isVisible, type Visibility } from '../../../src/changes/verdict/inventory.ts';
import {
  hiddenHolderLines,
  reasonsOf,
  scopeLine,
  unconfirmedLines,
  unusedSecretLines,
} from '../../../src/changes/verdict/inventory-cards.ts';
import { type Verdict, verdictOf } from '../../../src/changes/verdict/verdict.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Action, Card, Field, Text } from '../../../src/core/cards/card.ts';
import type { Section } from '../../../src/core/cards/sections.ts';
import { closestMatch } from '../../../src/core/closest-match.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import { staleCacheLines, staleCacheLinesBesideHolders } from '../../../src/core/ports/cluster.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import { count, listInProse, listKeys, nameOrCount, plural } from '../../../src/core/text.ts';
import { describeDuration } from '../../../src/core/time.ts';
import { uniqueBy } from '../../../src/core/unique-by.ts';
import { visibleNamespaces } from '../../../src/engine/permissions/permissions.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { enterValueAction } from '../../../src/keys/answer/cards.ts';
import { describeSimilarKey, isFailingSecret, mayLackValues } from '../../../src/keys/selection/missing.ts';
import { maxOfferedKeys } from '../../../src/workflows/new-values/request.ts';
import { allHolders, type StatusInventory } from './inventory.ts';
import type { Next } from './judge.ts';
import type { PathStatus } from './reads.ts';
import { causeOf, unmetTitle, waitingTitle } from './references.ts';

export interface DeliveryReport extends Section {
  /** The card's title, unless something else matters more. */
  readonly title: string;
}

/** Returns the fields of all paths. If there are several paths, each key list is labelled with its path. */
function shownFields(paths: readonly PathStatus[]): readonly Field[] {
  return paths.flatMap(({ where, fields }) =>
    fields.map((field) =>
      field.label === 'Keys' && paths.length > 1 ? { ...field, label: `Keys in ${where}` } : field,
    ),
  );
}

export function readersTable({ readers }: Secret, now: number): NonNullable<Card['table']> {
  return {
    columns: ['ExternalSecret', 'State', 'Last sync'],
    rows: readers.map((reader) => [
      formatObjectName(reader),
      readyState(reader),
      lastSync(reader, now) ?? 'never',
    ]),
  };
}

/**
 * Describes a new secret whose value hasn't been written to Vault yet. External Secrets reports an error in this
 * state, but nothing is broken.
 */
export function describeAwaitedValue(
  secret: Secret,
  all: readonly PathStatus[],
  isWithheld: (key: string) => boolean,
): DeliveryReport {
  const { name } = secret;
  const paths = all.map((each) => ({ ...each, missing: each.missing.filter((key) => !isWithheld(key)) }));
  const enter = ({ missing }: PathStatus): Action => enterValueAction({ target: name, properties: missing });
  return {
    title: `${name} is waiting for its first value`,
    lines: paths.flatMap((each) => missingLines(secret, each, enter(each))),
    fields: shownFields(paths),
    actions: paths.filter(lacksValues).map(enter),
  };
}

function lacksValues({ missing, lost }: PathStatus): boolean {
  return missing.length > 0 && lost?.isCertain !== true;
}

/** Names the missing keys, because External Secrets only reports that it couldn't read everything. */
function missingLines({ name, target }: Secret, status: PathStatus, { command }: Action): readonly Text[] {
  const { where, missing, lost } = status;
  if (!lacksValues(status)) return lost?.lines ?? [];
  const { length } = missing;
  return [
    ...(lost?.lines ?? similarLines(target, status)),
    [
      `${name} needs ${listKeys(missing)}, which ${plural(length, 'is', 'are')} missing from ${where}. To provide ${plural(length, 'it', 'them')}, run `,
      command,
    ],
  ];
}

/** A key that the ExternalSecret names too is no sign of a typo. */
function similarLines(
  { reads, templateInputs = [] }: SyncedSecret,
  { missing, topKeys = [] }: PathStatus,
): readonly Text[] {
  const named = new Set<string | undefined>([...reads.map(({ property }) => property), ...templateInputs]);
  const unnamed = topKeys.filter((key) => !named.has(key));
  return missing
    .flatMap((key) => {
      const existing = closestMatch(key, unnamed);
      return existing === undefined ? [] : describeSimilarKey(key, existing);
    })
    .slice(0, 3);
}

/** Without `--provide`, `secret new` adds a key to an ExternalSecret that syncs. */
function provideAction({ name, target }: Secret, { missing }: PathStatus): Action {
  const provide = isFailingSecret(target) ? undefined : 'ask';
  return mayLackValues(target)
    ? firstValuesAction(name, provide)
    : enterValueAction({ target: name, properties: missing });
}

function firstValuesAction(target: string, provide: string | undefined): Action {
  return { label: 'Provide the values', command: botCommand('secret new', { target, provide }) };
}

function provideActions(secret: Secret, paths: readonly PathStatus[], unmet: Inventory): readonly Action[] {
  if (
    unmet.some((each) => causeOf(each) === 'not-in-vault') &&
    !paths.some(({ lost, needsOldValue }) => lost ?? needsOldValue)
  )
    return [firstValuesAction(secret.name, 'ask')];
  const isEmpty = ({ facts, lost }: PathStatus): boolean =>
    facts.errorCode === 'vault-missing' && (lost === undefined || secret.target.skipsMissing === true);
  const { templateInputs = [] } = secret.target;
  const canFill = mayLackValues(secret.target) && templateInputs.length <= maxOfferedKeys;
  const actions = paths
    .filter((each) => lacksValues(each) || (isEmpty(each) && canFill))
    .filter(({ missing }) => missing.length <= maxOfferedKeys)
    .map((each) => provideAction(secret, each));
  return uniqueBy(actions, ({ command }) => command.line);
}

function failureLine(reader: SyncedSecret): string {
  const { message, reason } = reader.ready;
  if (message === '' && reason === '')
    return `${formatObjectName(reader)} is not Ready, and its status doesn’t say why.`;
  return `${formatObjectName(reader)}: “${message}” (${reason})`;
}

function outdatedLines(outdated: Inventory): readonly string[] {
  if (outdated.length === 0) return [];
  const names = listInProse(outdated.map(({ name }) => name));
  const verb = plural(outdated.length, 'is', 'are');
  return [
    `${names} ${verb} still using an older value. Run a sync to deliver the newest value and restart any workloads that need it.`,
  ];
}

/** `own` leaves out the neighbours, and decides the words. `whole` includes them. */
type Verdicts = Readonly<Record<'own' | 'whole', Verdict>>;

/** The title says whether every workload has the newest version. */
function titleOf(
  { name, target, paths: inKv }: Secret,
  notReady: readonly SyncedSecret[],
  verdicts: Verdicts,
  paths: readonly PathStatus[],
): string {
  const versions = paths.flatMap(({ newest }) =>
    newest !== undefined && 'version' in newest ? `v${newest.version}` : [],
  );
  const newest =
    inKv.length === 0
      ? 'the newest password'
      : `the newest version${versions.length === 1 ? ` (${versions[0]})` : ''}`;
  if (notReady.length > 0) {
    const failing = notReady.includes(target) ? [name] : notReady.map(formatObjectName);
    return `External Secrets can’t sync ${nameOrCount(failing, 'ExternalSecret')}`;
  }
  if (paths.some(({ lost }) => lost?.isCertain)) return `Vault has lost a value of ${name}`;
  if (!paths.every(({ known }) => known)) return `Can’t tell whether ${name} is up to date`;
  return describeOutcome(name, newest, verdicts);
}

function describeOutcome(name: string, newest: string, { own, whole }: Verdicts): string {
  if (own.outcome === 'incomplete') return `${name}: not every app has ${newest}`;
  if (own.outcome === 'unverified') return `${name}: some apps may not have ${newest}`;
  const synced = `${name} has synced ${newest}`;
  if (whole.outcome === 'failing') return `${synced}, but another app that shares it is failing`;
  if (whole.open.length > 0) return `${synced}, but another app may not have it`;
  return own.verifiedWorkloads > 0 && !whole.hasUnusedSecret ? `${name}: every app has ${newest}` : synced;
}

function visibleFailing({ open }: Verdict, canSee: Visibility): Inventory {
  return open.filter((each) => each.state === 'failing' && isVisible(each, canSee));
}

function failingTitle(name: string, verdict: Verdict, canSee: Visibility): string | undefined {
  if (verdict.outcome !== 'failing') return undefined;
  const names = visibleFailing(verdict, canSee).map((each) => each.name);
  if (names.length === 0) return `${name}: a workload in another namespace is failing`;
  return `${name}: ${nameOrCount(names, 'workload')} ${plural(names.length, 'is', 'are')} failing`;
}

/** The workloads that lack a key or a Secret, and the pods that may. */
type Lacks = Readonly<Record<'unmet' | 'waiting', Inventory>>;

/** A key that an app doesn't get explains its failure, and a lost value explains the missing key. */
function headlineOf(
  { name, target }: Secret,
  {
    verdict,
    canSee,
    paths,
    unmet,
    waiting,
  }: Lacks & { verdict: Verdict; canSee: Visibility; paths: readonly PathStatus[] },
): string | undefined {
  const visible = paths.some(({ lost }) => lost?.isCertain)
    ? []
    : unmet.filter((each) => isVisible(each, canSee));
  const isOnlyDoubt =
    verdict.outcome === 'unverified' && !isNotReady(target) && !paths.some(({ lost }) => lost);
  const certain = visible.filter(({ reason }) => !isGuessedGap(reason));
  return (
    unmetTitle(name, certain) ??
    failingTitle(name, verdict, canSee) ??
    unmetTitle(name, visible) ??
    (isOnlyDoubt
      ? waitingTitle(
          name,
          waiting.filter((each) => isVisible(each, canSee)),
        )
      : undefined)
  );
}

export function visibilityOf({ permissions, actor }: CommandContext, secret: Secret): Visibility {
  return visibilityFor({ target: secret.name }, { maySee: visibleNamespaces(permissions, actor) });
}

/** The secret without the ExternalSecrets that the requester may not see. */
export function visibleSecret(context: CommandContext, secret: Secret): Secret {
  const canSee = visibilityOf(context, secret);
  return { ...secret, readers: secret.readers.filter((each) => isVisible(each, canSee)) };
}

/** Describes the objects that may not have the newest value. Leaves out those that the requester may not see. */
function holderLines(
  all: Inventory,
  canSee: Visibility,
  canSync: boolean,
  hasLastCopies: boolean,
): readonly string[] {
  const verdict = verdictOf(all);
  const open = verdict.open.filter((each) => isVisible(each, canSee));
  return [
    ...reasonsOf(visibleFailing(verdict, canSee)),
    ...(canSync
      ? outdatedLines(
          open.filter(({ state, reason }) => !hasLastCopies && state === 'stale' && reason === undefined),
        )
      : ['It has never synced. Fix the cause, and External Secrets will try again automatically.']),
    ...reasonsOf(open.filter(({ state, reason }) => state !== 'failing' && reason !== undefined)),
    ...(verdict.outcome === 'success' ? unconfirmedLines(all) : []),
    ...unusedSecretLines(all, canSee),
  ];
}

/** Counts the visible neighbours, and only names those that fail. */
function neighbourLines(readers: readonly SyncedSecret[], holders: Inventory): readonly string[] {
  if (readers.length === 0) return [];
  const { open } = verdictOf(holders);
  const doubts = open.filter(({ state }) => state !== 'failing').length;
  const unsynced = readers.filter(isNotReady).map(formatObjectName);
  const shared = `${count(readers.length, 'other ExternalSecret')} ${plural(readers.length, 'reads', 'read')} from the same place in Vault`;
  return [
    doubts === 0
      ? `${shared}.`
      : `${shared}, and ${count(doubts, 'resource')} of other apps may not have the newest value. A sync applies to those apps too.`,
    ...[
      ...reasonsOf(open.filter(({ state }) => state === 'failing')),
      ...(unsynced.length > 0
        ? [`External Secrets can’t sync ${nameOrCount(unsynced, 'ExternalSecret')}.`]
        : []),
    ].map((line) => `Another app: ${line}`),
  ];
}

function isNotReady({ ready }: SyncedSecret): boolean {
  return ready.status !== 'True';
}

function hasNeverSynced({ ready, refreshTime }: SyncedSecret): boolean {
  return ready.status === 'False' && refreshTime === undefined;
}

export function describeDelivery(
  context: CommandContext,
  secret: Secret,
  paths: readonly PathStatus[],
  { unmet, waiting, next, ...inventory }: StatusInventory & Lacks & { readonly next: Next },
): DeliveryReport {
  const hasLastCopies = next.is === 'recover-copies';
  const { name, target, readers } = visibleSecret(context, secret);
  const canSee = visibilityOf(context, secret);
  const all = allHolders(inventory);
  const own = all.filter((each) => !inventory.neighbours.has(each));
  const neighbours = [...inventory.neighbours].filter((each) => isVisible(each, canSee));
  const otherReaders = inventory.externalSecrets.flatMap((each) =>
    neighbours.includes(each) ? each.reader : [],
  );
  const ownReaders = readers.filter((each) => !otherReaders.includes(each));
  const [verdict, whole] = [verdictOf(own), verdictOf(all)];
  const notReady = ownReaders.filter(isNotReady);
  const missing = paths.flatMap((each) => missingLines(secret, each, provideAction(secret, each)));
  return {
    title:
      headlineOf(secret, {
        verdict,
        canSee,
        paths,
        unmet,
        waiting,
      }) ?? titleOf(secret, notReady, { own: verdict, whole }, paths),
    lines: [
      ...paths.flatMap(({ similar = [], removed = [] }) => [...similar, ...removed]),
      // If keys are missing from Vault, show those instead of the sync failures, because they are the cause.
      ...(missing.length > 0
        ? [
            ...missing,
            ...reasonsOf([
              ...withoutSecret(ownReaders),
              ...visibleFailing(verdict, canSee),
              ...[...unmet, ...waiting].filter((each) => isVisible(each, canSee)),
            ]),
            ...staleCacheLines(context.cluster),
          ]
        : [
            ...notReady.map(failureLine),
            ...holderLines(own, canSee, !ownReaders.every(hasNeverSynced), hasLastCopies),
            ...hiddenHolderLines(all, canSee),
            ...staleCacheLinesBesideHolders(context.cluster),
          ]),
      ...neighbourLines(otherReaders, neighbours),
      ...paths.flatMap(({ line, notes = [], expiry }) => [line, ...notes, ...(expiry?.lines ?? [])]),
    ],
    fields: shownFields(paths),
    details: [
      ...readers.map((each) => readerLine(each, context.clock.now())),
      ...otherReaders.filter(isNotReady).map(failureLine),
      ...holderLines(neighbours, canSee, true, hasLastCopies).map((line) => `Other apps: ${line}`),
      ...(target.store.name === '' ? [] : [`Store: ${target.store.kind} ${target.store.name}`]),
      ...paths.flatMap(({ details }) => details),
      scopeLine(all),
    ],
    actions: [
      ...provideActions(secret, paths, unmet),
      ...(next.is !== 'sync' || readers.every(hasNeverSynced) || paths.some(preventsSync)
        ? []
        : syncActions(name, whole, [...unmet, ...waiting])),
      { label: 'Show usage', command: botCommand('secret uses', { target: name }) },
      ...historyActions(name, paths),
    ],
  };
}

/** Such an ExternalSecret is Ready, so only its doubt says that pods can't start. */
function withoutSecret(readers: readonly SyncedSecret[]): Parameters<typeof reasonsOf>[0] {
  return readers
    .filter((each) => !isNotReady(each) && !hasSecret(each))
    .map((each) => ({ name: `ExternalSecret ${formatObjectName(each)}`, reason: each.unverifiable[0] }));
}

/** A path that doesn't exist has no history. */
function historyActions(target: string, paths: readonly PathStatus[]): readonly Action[] {
  if (paths.some(({ facts }) => facts.errorCode === 'vault-missing')) return [];
  return [{ label: 'History', command: botCommand('secret history', { target }) }];
}

function preventsSync({ facts, missing, lost }: PathStatus): boolean {
  return facts.errorCode === 'vault-missing' || missing.length > 0 || (lost?.lines.length ?? 0) > 0;
}

function syncActions(target: string, { outcome, open }: Verdict, unmet: Inventory): readonly Action[] {
  const isFutile = unmet.some(
    (each) =>
      causeOf(each) !== 'not-synced' && each.reason?.code !== 'mount-pending' && !isGuessedGap(each.reason),
  );
  const needsGit = open.some(({ reason }) => reason?.code === 'added-key-unread');
  // A sync doesn't reach an app whose ExternalSecret is gone.
  const isOutOfReach = open.length > 0 && open.every(({ reason }) => reason?.code === 'secret-orphaned');
  if (outcome === 'success' || isFutile || needsGit || isOutOfReach) return [];
  const command = botCommand('secret sync', { target });
  return [{ label: 'Sync', command, ...(outcome === 'incomplete' && { style: 'primary' as const }) }];
}

function readerLine(reader: SyncedSecret, now: number): string {
  const last = lastSync(reader, now);
  return `${formatObjectName(reader)}: ${readyState(reader)}, ${last === undefined ? 'never synced' : `synced ${last}`}`;
}

function readyState({ ready }: SyncedSecret): string {
  return ready.status === 'True' ? 'Ready' : ready.reason;
}

function lastSync({ refreshTime }: SyncedSecret, now: number): string | undefined {
  return refreshTime === undefined ? undefined : `${describeDuration(now - Date.parse(refreshTime))} ago`;
}
