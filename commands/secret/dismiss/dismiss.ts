/** `secret dismiss`: takes items off the to-do list, or puts them back. */

import { z } from 'zod';
import { say, suggest, type Wording } from '../../../src/core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../src/core/errors.ts';
import { utcDate } from '../../../src/core/expiry-date.ts';
import { QualifiedNamespace } from '../../../src/core/names/names.ts';
import type { MetadataChange } from '../../../src/core/ports/vault.ts';
import { count, listInProse } from '../../../src/core/text.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import {
  keyArguments,
  pathArgument,
  secretTarget,
} from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import { type CommandContext, defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import {
  type Dismissal,
  dismissalsPatch,
  maxDismissalReason,
  readDismissals,
  storedDismissalReason,
  workId,
} from '../../../src/keys/metadata/dismissals.ts';
import { previewHistory, updateHistory } from '../../../src/keys/metadata/update.ts';
import { idOfMerge, unapprovedMerges } from '../../../src/workflows/proposals/unapproved-merges.ts';
import { workLines } from '../../../src/workflows/todo/cards.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import { workKinds } from '../../../src/workflows/todo/kinds.ts';
import { readWorkOn, workSourceOf } from '../../../src/workflows/todo/open-work.ts';
import { readItems } from '../../../src/workflows/todo/read.ts';
import { itemOfMerge } from '../../../src/workflows/todo/unapproved-merges.ts';
import { workFacts } from '../../../src/workflows/todo/wording.ts';
import { changeKeptSecret } from './kept-secret.ts';

const args = z
  .object({
    target: secretTarget(),
    properties: keyArguments().default([]),
    kind: z.enum(workKinds).optional().meta({
      title: 'Kind',
      description: 'Kind of item. Only needed if the secret has items of several kinds',
    }),
    reason: z.string().max(maxDismissalReason).optional().meta({
      title: 'Reason',
      description: 'Why the item needs no action. Required, except with --reopen',
      isFreeText: true,
      requiredUnless: 'reopen',
    }),
    reopen: z
      .boolean()
      .optional()
      .meta({ title: 'Reopen', description: 'Put a dismissed item back on the list', isAskedLater: true }),
    path: pathArgument(),
  })
  .refine(({ reason = '', reopen }) => reopen === true || /[\p{L}\p{N}]/u.test(reason), {
    path: ['reason'],
    message: 'is missing',
  });

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret dismiss': z.input<typeof args>;
  }
}

export const dismiss = defineCommand({
  name: 'secret dismiss',
  notDone: (target) => `The to-do list for ${target} was not changed`,
  summary: 'Take an item off the to-do list',
  details: [
    'Records who dismissed the item, and why. The item returns if its cause occurs again, and a value that was about to expire returns when it has expired.',
    'If you deleted an ExternalSecret and gave its Secret values of its own, name that Secret. It then no longer counts as a copy of the values in Vault.',
  ],
  guide: 'review.md#the-to-do-list',
  examples: [
    'secret dismiss home/paperless smtp-password --kind expiring --reason "account closes this week"',
  ],
  permission: 'policy',
  writes: false,
  allowedWhileFrozen: false,
  needsPerson: () => true,
  args,
  positional: ['target', 'properties'],
  async handler(context, { target, properties, kind, path, reopen, reason = '' }) {
    const { actor, clock } = context;
    const request = { target, properties, kind, path, reopen };
    const dismissal = reopen
      ? undefined
      : { on: utcDate(clock.now()), by: actor.id, reason: storedDismissalReason(reason) };
    const isWhole = properties.length === 0 && (kind ?? path) === undefined;
    const kept = isWhole ? await changeKeptSecret(context, target, dismissal) : undefined;
    if (kept !== undefined) return { card: kept.card, facts: () => ({ secret: kept.name, todo: [] }) };
    const { name, items } =
      kind === 'unapproved-merge'
        ? await changeMerge(context, target, dismissal)
        : await changeItemsOfSecret(context, request, dismissal);
    return {
      card: {
        state: 'success',
        title: `${reopen ? 'Reopened' : 'Dismissed'} ${count(items.length, 'item')} for ${name}`,
        lines: workLines(items, clock.now()),
      },
      facts: () => ({ secret: name, todo: items.map(workFacts) }),
    };
  },
});

interface ChangedItems {
  readonly name: string;
  readonly items: readonly WorkItem[];
}

async function changeItemsOfSecret(
  context: CommandContext,
  request: z.infer<typeof args>,
  dismissal: Dismissal | undefined,
): Promise<ChangedItems> {
  const secret = context.secrets.find(request.target, 'policy', request.properties, request.path);
  const items = (await selectItems(context, secret, request)).map((each) => ({ ...each, dismissal }));
  await saveDismissals(context, secret, items);
  return { name: secret.name, items };
}

/** The item has a record of its own, because its target is no ExternalSecret and has no Vault path. */
async function changeMerge(
  context: CommandContext,
  name: string,
  dismissal: Dismissal | undefined,
): Promise<ChangedItems> {
  const { permissions, actor, call } = context;
  const noItem = (): ChatelaineError =>
    dismissError(
      { name },
      `it has no such ${dismissal ? 'open' : 'dismissed'} item`,
      say`Use the full name that ${suggest('secret todo')} shows.`,
    );
  const namespace = QualifiedNamespace.safeParse(name.split('/')[0]).data;
  if (namespace === undefined) throw noItem();
  permissions.require(actor, 'policy', { namespace });
  const records = context.records.of(unapprovedMerges);
  const stored = await records.get(call, idOfMerge({ target: name }));
  if (stored?.record === undefined || !stored.record.dismissal === !dismissal) throw noItem();
  const changed = { ...stored.record, dismissal, changedBy: actor };
  const settings = { [dismissal ? 'dismiss' : 'reopen']: 'unapproved-merge', commit: changed.commit };
  context.reviewPlan([{ action: 'save-record', name, settings }]);
  if ((await records.change(stored, changed, call)) === undefined)
    throw dismissError({ name }, 'the item changed at the same time', 'Check the to-do list, and try again.');
  return { name, items: [itemOfMerge(changed)] };
}

/** Returns items of one kind and one path, so that a short command can't dismiss a leak by accident. */
async function selectItems(
  context: CommandContext,
  secret: Secret,
  { properties: keys, kind, path, reopen }: z.infer<typeof args>,
): Promise<readonly WorkItem[]> {
  const { open, dismissed, catalog } = await readWorkOn(context, secret);
  const showStatus = say`To see its items, run ${suggest('secret status', { target: secret.name })}.`;
  if (secret.paths.some((each) => catalog.unread.has(each)))
    throw dismissError(secret, `its metadata couldn’t be read (${catalog.why})`, 'Try again.');
  const items = (reopen ? dismissed : open)
    // Only `leaked --replaced` closes a leak that has no key in Vault.
    .filter(({ object }) => object === undefined)
    .filter((each) => each.kind === (kind ?? each.kind) && each.path === (path ?? each.path))
    .filter((each) => keys.length === 0 || keys.some((name) => isAbout(each, name)));
  if (items.length === 0 || !keys.every((name) => items.some((each) => isAbout(each, name))))
    throw dismissError(secret, `it has no such ${reopen ? 'dismissed' : 'open'} item`, showStatus);
  for (const field of ['kind', 'path'] as const) {
    const different = [...new Set(items.map((each) => String(each[field])))];
    if (different.length > 1)
      throw dismissError(
        secret,
        `its items have several ${field}s: ${listInProse(different)}`,
        `Choose one with --${field}.`,
      );
  }
  return items;
}

function isAbout({ key, idKey }: WorkItem, name: string): boolean {
  return name === key || name === idKey;
}

async function saveDismissals(
  context: CommandContext,
  secret: Secret,
  items: readonly WorkItem[],
): Promise<void> {
  const { vault, secretSync, call } = context;
  const path = secret.paths.find((each) => each === items[0]?.path);
  if (path === undefined)
    throw dismissError(
      secret,
      'dismissals are stored in the metadata of a KV path, and this item has none',
      'Remove its cause instead.',
    );
  // Only the dismissals whose items still exist are kept, including those of the path's other ExternalSecrets.
  const { dismissed, catalog } = await readItems(
    workSourceOf(context),
    { secrets: secretSync.readersOf(path), includes: () => false },
    call,
  );
  const metadata = catalog.paths.find((each) => each.path === path)?.facts.metadata;
  if (metadata === undefined)
    throw dismissError(secret, `its metadata couldn’t be read (${catalog.why})`, 'Try again.');
  // The items about a copied leak come from its record, and not from the path's metadata.
  const own = await readWorkOn(context, secret);
  const current = new Set([...dismissed, ...own.dismissed].filter((each) => each.path === path).map(workId));
  const ended = [...readDismissals(metadata).keys()].filter((id) => !current.has(id));
  const change: MetadataChange = (newest) => {
    const all = new Map([...readDismissals(newest)].filter(([id]) => !ended.includes(id)));
    for (const item of items)
      if (item.dismissal) all.set(workId(item), item.dismissal);
      else all.delete(workId(item));
    return dismissalsPatch(newest, all);
  };
  // A dry run must fail too if the metadata is full.
  previewHistory(metadata, change);
  context.reviewPlan(
    items.map(({ kind, key, dismissal }) => ({
      action: 'save-metadata',
      name: `${vault.mount}/${path}`,
      ...(key !== undefined && { keys: [{ name: key }] }),
      settings: { [dismissal ? 'dismiss' : 'reopen']: kind },
    })),
  );
  await updateHistory(context, path, change);
}

function dismissError({ name }: Pick<Secret, 'name'>, problem: string, next: Wording): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `changing the to-do list for ${name}`,
    problem,
    next,
  });
}
