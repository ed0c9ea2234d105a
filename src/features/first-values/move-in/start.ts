/** Shows a person how to copy the values of a running or moved app to its paths. */

import { commandDeadline } from '../../../changes/entry/wait.ts';
import { readPath } from '../../../changes/operations/version/plan.ts';
import { type Action, asking, type CommandReply } from '../../../core/cards/card.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { locate } from '../../../core/names/locate.ts';
import { formatObjectName, type VaultPath } from '../../../core/names/names.ts';
import { describeRequestNote } from '../../../core/request-notes.ts';
import { operationIdOf, start } from '../../../engine/start.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { maySeePath, type UnreadSource, type UnreadSurvey } from '../../unread-paths/exports.ts';
import { findOfferMessage } from '../messages/record.ts';
import type { FoundOffer } from '../offer/request.ts';
import type { ProvideContext } from '../write/start.ts';
import { namesOfKeys } from '../write/state.ts';
import { sameAppQuestion } from './cards.ts';
import { copyCommand, pathCopyCommand } from './command.ts';
import {
  type FormerPath,
  findFormerPaths,
  keysToCopy,
  lacksOf,
  secretsMadeFrom,
  withoutRivals,
} from './former-paths.ts';
import { checkMoveIn, moveIn, nameReaders } from './operation.ts';
import { findSign, secretOf } from './signs.ts';
import { type CopySource, mapSources } from './sources.ts';
import type { MoveInState } from './state.ts';

/** Without a sign of where the values are, each ExternalSecret's own Secret is copied. */
async function findSources(
  context: ProvideContext,
  { app, offer: { running, paths } }: FoundOffer,
  named: CopySource | undefined,
): Promise<readonly CopySource[]> {
  const added = paths.map(({ path, keys }) => ({ path, keys: namesOfKeys(keys) }));
  const inPods = app.map(async (reader) => {
    if (running === undefined || reader.uid === named?.reader.uid) return [];
    const { sources = [] } = (await findSign(context, secretOf(reader), reader, added)) ?? {};
    return (sources.length > 0 ? sources : [secretOf(reader)])
      .filter((each) => running.secrets.includes(formatObjectName(each)))
      .map(({ name }) => ({ reader, name }));
  });
  const found = [...(named ? [named] : []), ...(await Promise.all(inPods)).flat()];
  return found.length > 0 ? found : app.map((reader) => ({ reader, name: reader.targetSecret }));
}

export async function startMoveIn(
  context: ProvideContext,
  found: FoundOffer,
  token: string,
  named?: CopySource,
): Promise<CommandReply> {
  const { app, offer } = found;
  const { running } = offer;
  const sources = await findSources(context, found, named);
  const { readers, versions, mappings } = await mapSources(context, sources, offer.paths);
  const { cluster, namespace } = locate(context.view, app[0]);
  const state: MoveInState = {
    ...commonState(context, { app, offer }),
    secrets: [...new Set(sources.map(({ name }) => formatObjectName({ namespace: app[0].namespace, name })))],
    hasOrphan: app.some(({ isOrphan }) => isOrphan),
    sources: sources.map(({ reader, name }) => ({ member: formatObjectName(reader), name })),
    isOnlyInPods: readers.some(({ secretHolds }) => secretHolds === 'nothing'),
    cluster,
    paths: offer.paths.flatMap(({ path, keys }) => {
      const before = versions.get(path);
      return before === undefined ? [] : { path, before, keys: namesOfKeys(keys) };
    }),
  };
  checkMoveIn({ ...context, state });
  const { permit } = await context.reviewWork({ kind: moveIn.kind, state });
  const isPlain = mappings !== undefined && running?.isPartlyInVault !== true;
  const copy = { paths: state.paths, namespace, readers, request: operationIdOf(context) };
  const command = isPlain ? await copyCommand(context, { ...copy, mappings }, permit) : undefined;
  return startInMessage(context, { ...state, command }, token);
}

function commonState(
  context: ProvideContext,
  { app, offer }: Omit<FoundOffer, 'isShown'>,
): Omit<MoveInState, 'secrets' | 'isOnlyInPods' | 'paths'> {
  return {
    target: offer.target,
    members: app.map(formatObjectName),
    readers: nameReaders(context, offer.paths),
    mount: offer.mount,
    until: commandDeadline(context.clock.now()),
    settings: context.settings,
  };
}

async function startInMessage(
  context: ProvideContext,
  state: MoveInState,
  token: string,
): Promise<CommandReply> {
  const messageRef = await findOfferMessage(context, token);
  const starter = { ...context, ...(messageRef && { replaces: { messageRef } }) };
  return { operationCard: await start(starter, moveIn, state) };
}

interface PathChoice {
  readonly from: VaultPath;
  /** The command that says that the path is this app's. Absent if there is no need to ask. */
  readonly confirmation: Action['command'] | undefined;
}

export async function startPathCopy(
  context: ProvideContext & UnreadSource,
  found: FoundOffer,
  token: string,
  { from, confirmation }: PathChoice,
): Promise<CommandReply> {
  const all = await findFormerPaths(context, lacksOf(found.offer), 'change');
  const former = all.found.find((each) => each.path === from && maySeePath(context, each));
  const paths = former ? await planPathCopy(context, found, former) : [];
  if (former === undefined || paths.length === 0) throw nothingToCopy(found.offer.target, all);
  const { isOwn, isByKeys, metadata } = former;
  if (isByKeys && confirmation)
    return asking(sameAppQuestion(found.offer.target, `${found.offer.mount}/${from}`, confirmation));
  if (isByKeys) context.addNote?.('only-keys-match');
  const planned = {
    ...commonState(context, found),
    secrets: replacedSecrets(context, found, former),
    isOnlyInPods: false,
    paths,
    from: { path: from, isOwn },
  };
  checkMoveIn({ ...context, state: planned });
  const { permit } = await context.reviewWork({ kind: moveIn.kind, state: planned });
  const copy = { paths, from, version: metadata.currentVersion, request: operationIdOf(context) };
  const state = { ...planned, command: await pathCopyCommand(context, copy, permit) };
  return isOwn ? startInMessage(context, state, token) : startInPrivate(context, state, token);
}

/** A renamed app's old Secret got its values from the old path, so the copy keeps them. */
function replacedSecrets({ view }: ProvideContext, { app, offer }: FoundOffer, former: FormerPath): string[] {
  const own = app.map((each) => formatObjectName(secretOf(each)));
  const made = former.isByKeys ? [] : secretsMadeFrom(view, former, offer.target);
  return made.filter((each) => offer.running?.secrets.includes(each) && !own.includes(each));
}

async function startInPrivate(
  context: ProvideContext,
  state: MoveInState,
  token: string,
): Promise<CommandReply> {
  if (context.replyTo['surface'] !== 'slack') return startInMessage(context, state, token);
  // Without a channel, the card is a direct message.
  const replyTo = { surface: 'slack', user: context.actor.id };
  return { operationCard: await start({ ...context, replyTo }, moveIn, state) };
}

/** Copies only the keys that the app lacks, unless it takes every key of a new path. */
async function planPathCopy(
  context: ProvideContext,
  { offer }: FoundOffer,
  former: FormerPath,
): Promise<MoveInState['paths']> {
  const filled = offer.paths.filter(({ path }) => former.fills.includes(path));
  const planned = filled.map(async ({ path, keys: wanted, isOpenEnded }) => {
    const { metadata, tree } = await readPath(context, path);
    const before = metadata.currentVersion;
    if (before === 0 && (isOpenEnded || wanted.length === 0)) return [{ path, before, keys: [] }];
    const keys = keysToCopy(former, namesOfKeys(wanted), findLeaves(tree).names);
    return keys.length === 0 ? [] : [{ path, before, keys }];
  });
  const possible = (await Promise.all(planned)).flat();
  const chosen = withoutRivals(former.path, possible);
  if (chosen.length > 0 || possible.length === 0) return chosen;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `copying the values of ${offer.target}`,
    problem: 'several of its paths could take the same keys, and Chatelaine can’t tell which one should',
    next: 'Use the old path in the manifest, or copy the values by hand.',
  });
}

/** It is the same for a path that doesn't exist as for one that the user may not see. */
function nothingToCopy(target: string, { gaps }: UnreadSurvey): ChatelaineError {
  const doubt = gaps.length > 0 ? ` ${describeRequestNote('former-paths-unchecked', [])}` : '';
  return new ChatelaineError({
    code: 'bad-argument',
    activity: `copying the values of ${target}`,
    problem:
      'your grant’s `paths` don’t cover that path, or it isn’t a similar, unread path whose keys can be copied',
    state: `Nothing was changed.${doubt}`,
    next: say`Ask an admin, or see the other choices with ${suggest('secret new', { target })}.`,
  });
}
