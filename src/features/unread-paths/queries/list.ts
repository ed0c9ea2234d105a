/** The answer of `list --unread`, and its parts that `status` and `history` share. */

import { inEachMount } from '../../../../commands/secret/each-mount.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import type { CommandReply } from '../../../core/cards/card.ts';
import { isKnownError } from '../../../core/errors.ts';
import { isNameOf, locateName, noFocus } from '../../../core/names/locate.ts';
import { formatObjectName, lowerCase, VaultPath } from '../../../core/names/names.ts';
import { mountOf, shownVaultName, viewField } from '../../../core/ports/fleet.ts';
import type { ResultEntry } from '../../../core/result/schema.ts';
import { nameOrCount } from '../../../core/text.ts';
import { daysSince, describeAge } from '../../../core/time.ts';
import { compilePattern } from '../../../engine/permissions/patterns.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import { clusterNamedBy } from '../../../interfaces/dispatcher/routing/route.ts';
import { historyOf } from '../../../keys/metadata/history.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { describeGaps, unseenReaders } from '../cards.ts';
import {
  findUnreadPaths,
  listMount,
  maySeePath,
  type UnreadGap,
  type UnreadPath,
  type UnreadSurvey,
} from '../find.ts';
import type { PathMemory } from '../last-readers.ts';

export interface UnreadInMount extends UnreadSurvey {
  readonly context: CommandContext;
}

/** Returns the typed name without its cluster, unless that cluster doesn't use this mount. Throws bad-argument. */
function nameInMount({ fleet, view }: CommandContext, typed: string): string | undefined {
  const cluster = clusterNamedBy(fleet, typed);
  return cluster === undefined || mountOf(fleet, view)?.clusters.includes(cluster)
    ? locateName(noFocus, typed).name
    : undefined;
}

/** `filter` has parts of paths or of their last readers' names, or patterns, separated by commas. */
export async function listUnread(routed: CommandContext, filter = ''): Promise<CommandReply> {
  const all = await inEachMount(routed, async (context) => {
    const words = filter.split(',').flatMap((each) => nameInMount(context, each) ?? []);
    if (words.length === 0) return [];
    const patterns = words.map(compilePattern);
    const matches = (name: string): boolean =>
      words.some((word) => name.includes(word)) || patterns.some((each) => each.test(name));
    const isWanted = (each: PathMemory): boolean =>
      maySeePath(context, each) &&
      [each.path, `${context.vault.mount}/${each.path}`, ...visibleReaders(context, each)].some((name) =>
        matches(lowerCase(locateName(noFocus, name).name)),
      );
    return [{ context, ...(await findUnreadPaths(context, await listMount(context, 'query'), isWanted)) }];
  });
  const { card, facts } = describeUnread(all);
  const users = all.flatMap(({ context, found }) => found.flatMap((each) => oldSecretLines(context, each)));
  return {
    card: { ...card, lines: [...users, ...(card.lines ?? [])] },
    facts: () => ({ ...facts(), externalSecrets: [] }),
  };
}

/** Names the workloads that still use a Secret that came from the path, unless another ExternalSecret makes it now. */
function oldSecretLines(context: CommandContext, { path, readers }: PathMemory): readonly string[] {
  return readers
    .filter((each) => maySeePath(context, { path, readers: [each] }) && !isTakenOver(context, each))
    .flatMap(({ namespace, targetSecret }) =>
      context.workloads
        .workloadsUsing(namespace, targetSecret)
        .map(
          (each) =>
            `${formatWorkload(each)} still uses the Secret ${targetSecret}, which came from ${namePath(context, path)}.`,
        ),
    );
}

export function isTakenOver({ secretSync }: CommandContext, reader: PathMemory['readers'][number]): boolean {
  return secretSync.secretOwners(reader.namespace).some(({ secret }) => secret === reader.targetSecret);
}

/** Finds a path by its name or its last reader's, after the search for a secret has thrown `error`. Otherwise rethrows that. */
export async function findUnreadInstead(
  routed: CommandContext,
  target: string,
  error: unknown,
): Promise<readonly UnreadInMount[]> {
  if (!isKnownError(error, 'no-such-secret', 'bad-argument', 'not-permitted')) throw error;
  // An error about an ExternalSecret that exists says more than an unread path of the same name.
  if (routed.secrets.all().some((each) => isNameOf(target, formatObjectName(each)))) throw error;
  const all = await inEachMount(routed, async (context) => {
    const name = nameInMount(context, target);
    if (name === undefined) return [];
    const prefix = lowerCase(`${context.vault.mount}/`);
    const typed = name.startsWith(prefix) ? name.slice(prefix.length) : name;
    // A typed name has lost its capitals, so only a listing can find a path that has some.
    const listed = typed === name ? [] : (await listMount(context, 'query')).found;
    const isWanted = (each: PathMemory): boolean =>
      maySeePath(context, each) &&
      (lowerCase(each.path) === typed ||
        visibleReaders(context, each).some((reader) => isNameOf(target, reader)));
    const found = listed.concat(VaultPath.safeParse(typed).data ?? []);
    const survey = await findUnreadPaths(context, { found, gaps: [] }, isWanted);
    // A mount without such a path still counts, because its clusters may have an app of that name.
    const gaps = survey.gaps.filter(
      (gap) => survey.found.length > 0 || gap === 'cluster' || gap === 'records',
    );
    return [{ context, ...survey, gaps }];
  });
  if (all.every(({ found }) => found.length === 0)) throw error;
  return all;
}

export function visibleReaders(context: CommandContext, { path, readers }: PathMemory): readonly string[] {
  return readers.filter((each) => maySeePath(context, { path, readers: [each] })).map(formatObjectName);
}

export function namePath({ fleet, view }: CommandContext, path: string): string {
  const vault = shownVaultName(fleet, view.vault);
  return `${view.mount}/${path}${vault === undefined ? '' : ` (${vault})`}`;
}

export function pathFacts(
  context: CommandContext,
  path: string,
): Pick<ResultEntry<'paths'>, 'vault' | 'mount' | 'path'> {
  return { vault: viewField(context).view?.vault, mount: context.vault.mount, path };
}

function keyFacts(
  context: CommandContext,
  { path, metadata, tree }: UnreadPath,
): readonly ResultEntry<'keys'>[] {
  const { names, unsupported } = findLeaves(tree);
  const place = { ...pathFacts(context, path), externalSecrets: [] };
  const rows = names.map((key) => {
    const { changedAt, isEstimate: estimated, location, expires: expiresOn } = historyOf(metadata).value(key);
    const ageDays = changedAt === undefined ? undefined : daysSince(changedAt, context.clock.now());
    return { ...place, key, location, changedAt, ageDays, estimated, expiresOn };
  });
  return unsupported.length === 0 ? rows : [...rows, { ...place, problem: 'unsupported-name' }];
}

const sourcesOfGaps: Partial<Record<UnreadGap, ResultEntry<'unchecked'>>> = {
  cluster: 'cluster',
  'other-readers': 'cluster',
  records: 'proposals',
};

export function describeUnread(
  all: readonly UnreadInMount[],
): Required<Pick<CommandReply, 'card' | 'facts'>> {
  const gaps = all.flatMap((each) => each.gaps);
  const paths = all
    .flatMap(({ context, found }) =>
      found.map((each) => ({ context, name: namePath(context, each.path), keys: keyFacts(context, each) })),
    )
    .toSorted((a, b) => a.name.localeCompare(b.name));
  const rows = paths.flatMap(({ context, name, keys }) =>
    keys.map(({ key = '(unsupported name)', changedAt, estimated }) => [
      name,
      key,
      changedAt ? `${estimated ? '~' : ''}${describeAge(context.clock.now() - Date.parse(changedAt))}` : '?',
    ]),
  );
  const none =
    gaps.length > 0
      ? 'Can’t tell whether every path is read'
      : 'Found no unread path that you have access to';
  // This row marks an export as incomplete.
  const unlisted = all
    .filter((each) => each.gaps.some((gap) => !(gap in sourcesOfGaps)))
    .map(({ context }) => ({
      ...pathFacts(context, ''),
      externalSecrets: [],
      problem: 'unreadable' as const,
    }));
  return {
    card: {
      state: gaps.length > 0 ? 'warning' : 'info',
      title:
        rows.length === 0
          ? none
          : `No ExternalSecret reads ${nameOrCount(
              paths.map(({ name }) => name),
              'path',
            )}`,
      lines: [...(rows.length === 0 ? [] : [unseenReaders]), ...describeGaps(gaps)],
      ...(rows.length > 0 && { table: { columns: ['Path', 'Key', 'Age'], rows } }),
      details: ['Soft-deleted paths, and those whose names Chatelaine doesn’t support, aren’t listed.'],
    },
    facts: () => ({
      unchecked: [...new Set(gaps.map((gap) => sourcesOfGaps[gap] ?? 'vault'))],
      keys: [...paths.flatMap(({ keys }) => keys), ...unlisted],
    }),
  };
}
