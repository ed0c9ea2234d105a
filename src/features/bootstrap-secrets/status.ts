/** The answer of `secret status` about a bootstrap secret. The bot can't read the Secret, so it judges no pods. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, CommandReply, Field, Text } from '../../core/cards/card.ts';
import { joinSections, type Section } from '../../core/cards/sections.ts';
import { ageKeyRunbook, keysOf } from '../../core/formats/sops/summary.ts';
import { formatFullName } from '../../core/names/locate.ts';
import { KeyName } from '../../core/names/names.ts';
import { listUpTo } from '../../core/text.ts';
import type { CommandContext } from '../../interfaces/dispatcher/command.ts';
import type { LeakedObject } from '../../keys/leaks/leaked-objects.ts';
import { type BootstrapCatalog, describeGap } from '../../workflows/bootstrap/catalog.ts';
import type { FoundSecret } from '../../workflows/bootstrap/find.ts';
import { progressOfLeak, withVisibleFiles } from '../../workflows/bootstrap/leak-progress.ts';
import { openedFileLines } from '../../workflows/bootstrap/leak-wording.ts';
import { type BootstrapSecret, mayAccess, usersOf } from '../../workflows/bootstrap/secret.ts';
import {
  findWaitingPullRequests,
  pullRequestFacts,
  pullRequestSection,
} from '../../workflows/proposals/waiting.ts';
import { describeLeakedObject, readObjectWork } from '../../workflows/todo/leaked-objects.ts';
import { workFacts } from '../../workflows/todo/wording.ts';
import { bootstrapFacts, describeApplier, describeOtherReaders } from './describe.ts';

export async function showBootstrapSecret(
  context: CommandContext,
  { secret, catalog }: FoundSecret,
): Promise<CommandReply> {
  const [readers, work, pullRequests] = await Promise.all([
    describeOtherReaders(context.fleet, secret, context.call),
    readObjectWork(context.records, (leak) => concerns(leak, secret), context.call),
    findWaitingPullRequests(
      context,
      ({ progress }) => progress.target === secret.name || progress.file === secret.path,
    ),
  ]);
  const leaks = work.items.flatMap(({ object }) => object ?? []);
  const gaps = [...catalog.gaps.filter(({ isLasting }) => !isLasting).map(describeGap), ...work.gaps];
  const card: Card = {
    state: leaks.length + gaps.length > 0 || secret.problem !== undefined ? 'warning' : 'info',
    title: titleOf(secret, leaks.length > 0),
    ...joinSections(
      { lines: leaks.flatMap((leak) => leakLines(context, catalog, secret, leak)) },
      describe(context, secret),
      { lines: [...readers, ...gaps] },
      pullRequestSection(pullRequests),
    ),
  };
  return {
    card,
    facts: () => ({
      bootstrapSecrets: [bootstrapFacts(context.fleet, secret)],
      todo: work.items.filter(({ object }) => object && isOwn(object, secret)).map(workFacts),
      ...pullRequestFacts(pullRequests),
    }),
  };
}

function isOwn(
  { kind, target, file }: Pick<LeakedObject, 'target' | 'file'> & { readonly kind: string },
  secret: BootstrapSecret,
): boolean {
  const names = [secret.name, ...secret.secrets.map((each) => formatFullName(secret.view, each))];
  const isOfFile = ['sops-file', 'encrypted-file', 'age-key'].includes(kind);
  return isOfFile && (names.includes(target) || (file !== undefined && file === secret.path));
}

/** The history stays readable, so a leaked age key also concerns the files that it used to open. */
function concerns(
  leak: Parameters<typeof isOwn>[0] & Pick<LeakedObject, 'opens' | 'role'>,
  secret: BootstrapSecret,
): boolean {
  const isOpened =
    leak.opens?.includes(secret.path ?? '') || secret.file?.recipients.includes(leak.role ?? '');
  return isOwn(leak, secret) || isOpened === true;
}

function titleOf({ name, path, problem, isAgeKey }: BootstrapSecret, isLeaked: boolean): string {
  if (isLeaked) return `${name} has an open leak`;
  if (problem !== undefined) return `Can’t read ${name}`;
  if (isAgeKey) return `${name} is an age key for SOPS files`;
  if (path === undefined) return `${name} comes from Git, but its file is unknown`;
  return `${name} is ${name.endsWith(path) ? '' : 'stored in '}a SOPS file`;
}

function leakLines(
  context: CommandContext,
  catalog: BootstrapCatalog,
  secret: BootstrapSecret,
  leak: LeakedObject,
): readonly Text[] {
  // Its record names files in other namespaces.
  if (!isOwn(leak, secret))
    return [`An age key that opens this file, or an earlier version, has leaked. Follow ${ageKeyRunbook}.`];
  const progress = catalog.listing && progressOfLeak(catalog.listing, leak);
  const described = withVisibleFiles(context, catalog, { ...leak, progress });
  return [describeLeakedObject(described), ...openedFileLines(described)];
}

function describe(context: CommandContext, secret: BootstrapSecret): Section {
  const { file, problem, isAgeKey } = secret;
  if (problem !== undefined)
    return {
      lines: [
        `Chatelaine can’t read this file, because ${problem}. Fix it, or restore an earlier version from Git.`,
      ],
    };
  return {
    lines: [
      ...(isAgeKey ? [`To replace it, follow ${ageKeyRunbook}.`] : []),
      ...(context.gitHost === undefined ? ['To see its file, keys and date, configure a Git host.'] : []),
    ],
    fields: fieldsOf(context, secret),
    details: file && [
      'The values may be older than the file’s date. Chatelaine can’t read them, so it doesn’t check which value the pods have.',
      `Age recipients: ${listUpTo(file.recipients, 10) || 'none'}`,
    ],
    actions: actionsFor(context, secret),
  };
}

function fieldsOf(context: CommandContext, secret: BootstrapSecret): readonly Field[] {
  const { path, file } = secret;
  const users = usersOf(context.fleet, secret);
  const fields: readonly (Field | undefined)[] = [
    path && { label: 'File', value: [{ code: path }] },
    file && { label: 'Keys', value: listUpTo(keysOf(file), 50) || 'none' },
    file?.lastEncrypted === undefined
      ? undefined
      : { label: 'File last encrypted', value: [{ time: file.lastEncrypted }] },
    { label: 'Applied by', value: describeApplier(secret) },
    {
      label: 'Used by',
      value: users === undefined ? 'unknown' : listUpTo(users, 10) || 'no workload that Chatelaine can see',
    },
  ];
  return fields.filter((each) => each !== undefined);
}

function actionsFor(context: CommandContext, secret: BootstrapSecret): Section['actions'] {
  const { name, file, isAgeKey } = secret;
  const keys = (file?.values ?? []).flatMap(({ key }) => KeyName.safeParse(key).data ?? []);
  const isOffered = !isAgeKey && keys.length === 1 && mayAccess(context, 'propose', secret);
  return isOffered
    ? [{ label: 'Replace', command: botCommand('secret rotate', { target: name, properties: keys }) }]
    : [];
}
