/** Shows a person how to copy the values of a running app into Vault. */

import { commandDeadline } from '../../../changes/entry/wait.ts';
import { readPath } from '../../../changes/operations/version/plan.ts';
import type { Answer } from '../../../core/cards/card.ts';
import { renderShellCommand } from '../../../core/cards/shell-command.ts';
import { locate } from '../../../core/names/locate.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../../core/names/names.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { start } from '../../../engine/start.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { findOfferMessage } from '../messages/record.ts';
import type { FoundOffer } from '../offer/request.ts';
import type { ProvideContext } from '../write/start.ts';
import { namesOfKeys } from '../write/state.ts';
import { copyCommand, mappingOf } from './command.ts';
import { checkMoveIn, moveIn, nameReaders } from './operation.ts';
import { secretOf } from './signs.ts';
import type { MoveInState } from './state.ts';

export async function startMoveIn(
  context: ProvideContext,
  { app, offer }: FoundOffer,
  token: string,
): Promise<Answer> {
  const { target, mount, running } = offer;
  const nameOf = (reader: (typeof app)[number]): string => formatObjectName(secretOf(reader));
  const copied = app.filter((each) => running?.secrets.includes(nameOf(each)) ?? true);
  const all = [...new Set(copied.flatMap(pathsOf))];
  const stored = new Map(
    await Promise.all(all.map(async (path) => [path, await readPath(context, path)] as const)),
  );
  const keysAt = (path: VaultPath): readonly KeyName[] =>
    findLeaves(stored.get(path)?.tree ?? new Map()).names;
  const { cluster, namespace } = locate(context.view, app[0]);
  const state: MoveInState = {
    target,
    members: app.map(formatObjectName),
    secrets: [...new Set(copied.map(nameOf))],
    readers: nameReaders(context, offer.paths),
    isOnlyInPods: copied.some(({ secretHolds }) => secretHolds === 'nothing'),
    cluster,
    mount,
    paths: offer.paths.flatMap(({ path, keys }) => {
      const before = stored.get(path)?.metadata.currentVersion;
      return before === undefined ? [] : { path, before, keys: namesOfKeys(keys) };
    }),
    until: commandDeadline(context.clock.now()),
    settings: context.settings,
  };
  checkMoveIn({ ...context, state });
  const { permit } = await context.reviewWork({ kind: moveIn.kind, state });
  const mappings = new Map(
    copied.flatMap((each) => {
      const mapping = mappingOf(each, keysAt);
      return mapping === undefined ? [] : [[each.targetSecret, mapping] as const];
    }),
  );
  const places = [...mappings.values()].flatMap((each) => [...each.values()]);
  const isCovered = places.every(
    ([path]) => path === undefined || state.paths.some((each) => each.path === path),
  );
  const isPlain = isCovered && mappings.size === copied.length && running?.isPartlyInVault !== true;
  const command = isPlain
    ? renderShellCommand(copyCommand(permit, { ...state, namespace, mappings }))
    : undefined;
  const messageRef = await findOfferMessage(context, token);
  const starter = { ...context, ...(messageRef && { replaces: { messageRef } }) };
  return { operationCard: await start(starter, moveIn, { ...state, command }) };
}
