/** Changes a proposal to match its pull request after a person has edited the ExternalSecret. */

import { dirname } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { amendError, isTransient } from '../../../core/errors.ts';
import { RepoPath } from '../../../core/names/git.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import { type CommitId, Namespace, ResourceName, type VaultPath } from '../../../core/names/names.ts';
import { mountOf, mountOfRecord, viewField, viewOfMount } from '../../../core/ports/fleet.ts';
import type { GitHost, Proposal } from '../../../core/ports/git-host.ts';
import { listKeys, plural } from '../../../core/text.ts';
import type { View } from '../../../engine/operation.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { storedNotes, storedText } from '../../../repository/notes.ts';
import { isRecord, type PlainMap, valueAt } from '../../../repository/yaml.ts';
import { adaptToDecoding } from '../../../workflows/new-values/decoded-values.ts';
import type {
  ProposalProgress,
  ProposalRecord,
  ProposedObject,
} from '../../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';
import { plannedWrite } from '../apply/write-values.ts';
import { overwriteWarnings } from '../plan/collisions.ts';
import { snapshotAt } from '../plan/repository.ts';
import { requireSharingClusters } from '../plan/shared-files.ts';
import {
  assertNamesAreFree,
  checkWrite,
  type EditedNames,
  type EditedWrite,
  type RevisionContext,
} from './checks.ts';
import { type Destination, findDestination } from './destination.ts';
import { unclearEdit } from './errors.ts';
import { type Definition, type EditedDefinition, findEditedDefinition } from './find.ts';
import type { ReadingFacts } from './reading.ts';
import { type Revision, revisedCommit } from './revision.ts';

export interface RevisionPorts extends Pick<RevisionContext, 'operations'> {
  readonly gitHost: GitHost;
  readonly gitops: ProposalServices;
  /** The ports of the proposal's cluster and mount. */
  readonly ports: View;
}

/** Reads the pull request's head commit, or its merge commit. Changes nothing, and doesn't check the approval. */
export async function readRevision(
  options: RevisionPorts,
  record: ProposalRecord,
  pull: Proposal,
  call: Call,
): Promise<Revision> {
  try {
    const followed = await followPull(options, record, pull, call);
    return followed === undefined ? { state: 'as-planned' } : { state: 'followed', record: followed };
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return { state: error.code.startsWith('forge-') || isTransient(error) ? 'unknown' : 'refused', error };
  }
}

async function followPull(
  options: RevisionPorts,
  record: ProposalRecord,
  pull: Proposal,
  call: Call,
): Promise<ProposalRecord | undefined> {
  const commit = revisedCommit(record, pull);
  if (commit === undefined) return undefined;
  assertNoKnownCollision(record, pull);
  const followed = await follow(options, record, { pull, commit }, call);
  if (commit !== pull.head && options.gitops.approval !== 'anybody') {
    const approved = await follow(options, record, { pull, commit: pull.head }, call);
    assertMergedAsApproved(options.ports, followed ?? record, approved ?? record);
  }
  return followed;
}

/** After the merge, the cluster no longer shows that a name was taken, so the earlier finding stands. */
function assertNoKnownCollision({ revised }: ProposalRecord, { head, mergeCommit }: Proposal): void {
  if (revised?.isTaken !== true || ![head, mergeCommit].includes(revised.commit)) return;
  const error = unclearEdit(revised.problem ?? 'the new name is taken');
  throw amendError(error, { code: 'manifest-exists', next: 'Choose another name.' });
}

/** Threat: an approval covers the head commit, but the merge commit can have different content. */
function assertMergedAsApproved({ fleet }: View, merged: ProposalRecord, approved: ProposalRecord): void {
  const [one, other] = [merged, approved].map(({ view, path, object, sources, progress }) => [
    mountOfRecord(fleet, { view }),
    path,
    [object.namespace, object.name, object.path, progress.secret],
    sources,
  ]);
  if (!isDeepStrictEqual(one, other))
    throw unclearEdit('the merged ExternalSecret differs from the one in the pull request’s last commit');
}

async function follow(
  { gitHost, gitops, ports, operations }: RevisionPorts,
  record: ProposalRecord,
  { pull, commit }: { readonly pull: Proposal; readonly commit: CommitId },
  call: Call,
): Promise<ProposalRecord | undefined> {
  if (record.commit === undefined) return undefined;
  const context = { ...ports, gitops, operations, actor: record.actor, call };
  const files = [...new Set([...(await gitHost.changedFiles(pull.number, call)), ...(record.files ?? [])])];
  const draft = snapshotAt(gitHost, ports.deployer, record.commit, call);
  const edited = snapshotAt(gitHost, ports.deployer, commit, call);
  const found = await findEditedDefinition({ planned: record.object, draft, edited, files });
  if (found === undefined) return undefined;
  const names = namesOf(found.now);
  context.permissions.require(record.actor, 'propose', { namespace: names.target.namespace });
  const object = objectOf(record.object, found.now, names);
  await assertNamesAreFree(context, record, { ...found, draft, isOpen: pull.state === 'open' }, names);
  const sharedWith = await requireSharingClusters(context, { object, commit }, 'propose');
  const progress = {
    ...record.progress,
    ...withOverwriteWarning(context, record.progress, names),
    target: formatFullName(ports.view, names.target),
    file: names.file,
    secret: names.secret,
    sharedWith: sharedWith.length === 0 ? undefined : [...sharedWith],
  };
  const moved = {
    ...record,
    object,
    progress,
    files: [...new Set([RepoPath.parse(names.file), ...files])].slice(0, 20),
  };
  return readsAsPlanned(found) ? moved : followReads(context, { record, moved, found, names });
}

/** Warns the reviewer, as a typed request would, if pods already run with a Secret of the new name. */
function withOverwriteWarning(
  context: RevisionContext,
  { secret: planned, notes, mergeWarnings = [] }: ProposalProgress,
  { target, secret }: EditedNames,
): Partial<ProposalProgress> {
  const isOwned = context.secretSync.secretOwners(target.namespace).some((each) => each.secret === secret);
  if (secret === planned || isOwned) return {};
  const added = storedNotes(overwriteWarnings(context, { kind: 'ExternalSecret', target, secret })).notes;
  return {
    notes: [...added, ...notes].slice(0, 10),
    mergeWarnings: [...added, ...mergeWarnings].slice(0, 10),
  };
}

const Names = z.object({ namespace: Namespace, name: ResourceName, secret: ResourceName, file: RepoPath });

function namesOf(definition: Definition): EditedNames {
  const parsed = Names.safeParse(definition).data;
  if (parsed === undefined)
    throw unclearEdit(`the name or namespace of the ExternalSecret in ${definition.file} is unclear`);
  const { namespace, name, secret, file } = parsed;
  return { target: { namespace, name }, secret, file };
}

function objectOf(
  planned: ProposedObject,
  { unit }: Definition,
  { target, file }: EditedNames,
): ProposedObject {
  if (dirname(file) === dirname(planned.path)) return { ...planned, ...target, path: file };
  if (unit === undefined && planned.builtBy !== undefined)
    throw unclearEdit(`nothing is known to deploy ${file} to this cluster`);
  return { kind: planned.kind, ...target, path: file, builtBy: unit?.id };
}

/** The parts of a spec that say where its values come from. A `rewrite` has variables of its own, so it is left out. */
function sourcesIn(spec: PlainMap): readonly unknown[] {
  const entries = [spec['dataFrom'] ?? []].flat().filter(isRecord);
  return [spec['secretStoreRef'], spec['data'], entries.map(({ rewrite: _rewrite, ...entry }) => entry)];
}

/** Whether only names, the file or settings such as the refresh interval have changed. */
function readsAsPlanned({ now, before, isPlanned }: EditedDefinition): boolean {
  const readingIn = ({ namespace, spec }: Definition): readonly unknown[] => [
    namespace,
    ...['secretStoreRef', 'data', 'dataFrom'].map((field) => spec[field]),
    ...['data', 'templateFrom', 'mergePolicy'].map((field) => valueAt(spec, 'target', 'template', field)),
  ];
  return isPlanned && before !== undefined && isDeepStrictEqual(readingIn(now), readingIn(before));
}

interface Edit {
  readonly record: ProposalRecord;
  /** The record with the edited names and file. */
  readonly moved: ProposalRecord;
  readonly found: EditedDefinition;
  readonly names: EditedNames;
}

async function followReads(own: RevisionContext, edit: Edit): Promise<ProposalRecord> {
  const { now } = edit.found;
  if (/\$\{|\{\{/.test(JSON.stringify(sourcesIn(now.spec))))
    throw unclearEdit(
      `the store or a key in ${now.file} depends on a variable that Chatelaine can’t evaluate`,
    );
  for (const context of [own, ...inOtherMounts(own)]) {
    const followed = await followInMount(context, edit, context === own ? edit.record.path : undefined);
    if (followed !== undefined) return followed;
  }
  throw unclearEdit(
    'the ExternalSecret reads no new key from a Vault mount that Chatelaine manages. Check its store and its keys',
  );
}

function inOtherMounts(context: RevisionContext): readonly RevisionContext[] {
  const { fleet, view, gitops } = context;
  const { focus } = view;
  return fleet.mounts
    .filter(
      (mount) => mount !== mountOf(fleet, view) && (focus === undefined || mount.clusters.includes(focus)),
    )
    .map((mount) => ({ ...view, ...viewOfMount(mount) }))
    .map((name) => ({ ...context, ...fleet.viewOf(name), gitops: gitops.inView(name) }));
}

async function followInMount(
  context: RevisionContext,
  edit: Edit,
  plannedPath: VaultPath | undefined,
): Promise<ProposalRecord | undefined> {
  const { record, moved, found, names } = edit;
  const { target } = names;
  const facts = previewEdit(context, edit, plannedPath);
  const destination = facts && (await findDestination(context, record, target, facts));
  if (facts === undefined || destination === undefined) return undefined;
  const { secret } = facts;
  const { path, added, dropped } = destination;
  if (found.hasOthers && dropped.length > 0)
    throw unclearEdit(`${listKeys(dropped)} may have moved to another ExternalSecret`);
  const readers = [secret, ...context.secretSync.readersOf(path)];
  const sources = adaptToDecoding(destination.sources, { readers, path, activity: 'following the edit' });
  const origin = originOf(path, facts, edit);
  const isExistingPath = await checkWrite(context, {
    target,
    secret,
    path,
    sources,
    added,
    origin,
    isPlannedPath: path === plannedPath,
  });
  const where = `${context.vault.mount}/${path}`;
  const progress: ProposalProgress = {
    ...moved.progress,
    ...describeDestination(moved.progress, destination, where),
    change: isOnBaseBranch(edit) || isExistingPath ? 'add' : 'new',
  };
  return { ...moved, ...viewField(context), path, sources: [...sources], progress };
}

/** Whether the ExternalSecret existed in this namespace before the pull request. */
function isOnBaseBranch({ record, found: { now, before, isPlanned } }: Edit): boolean {
  return before?.namespace === now.namespace && (!isPlanned || record.progress.change === 'add');
}

/** Returns undefined if the ExternalSecret doesn't read this mount. */
function previewEdit(
  { secretSync }: RevisionContext,
  edit: Edit,
  plannedPath: VaultPath | undefined,
): Omit<ReadingFacts, 'has'> | undefined {
  const { record, found, names } = edit;
  const { spec } = found.now;
  const secret = secretSync.previewSecret(names.target, spec);
  const before = isOnBaseBranch(edit)
    ? secretSync.previewSecret(names.target, found.before?.spec)
    : undefined;
  const drafted = found.isPlanned ? record.progress.properties : [];
  return secret && { secret, spec, before, drafted, plannedPath };
}

function originOf(
  path: VaultPath,
  { before, plannedPath }: Pick<ReadingFacts, 'before' | 'plannedPath'>,
  { record, names }: Edit,
): EditedWrite['origin'] {
  if (before !== undefined && pathsOf(before).includes(path)) return 'own';
  return path === plannedPath && names.target.namespace === record.object.namespace ? 'planned' : 'edit';
}

/** The draft's notes are replaced, because they may name its path or keys. */
function describeDestination(
  { mergeWarnings = [] }: ProposalProgress,
  { keys, sources, added, kept, dropped }: Destination,
  where: string,
): Partial<ProposalProgress> {
  const notes = [
    kept.length > 0 &&
      `${listKeys(kept)} already ${plural(kept.length, 'has a value, which is', 'have values, which are')} left alone.`,
    dropped.length > 0 &&
      `The ExternalSecret doesn’t read ${listKeys(dropped)} any more, so ${plural(dropped.length, 'it gets', 'they get')} no value.`,
  ].flatMap((note) => (note === false ? [] : storedText(note)));
  const isNamed = keys.every(({ secretKeys }) => secretKeys.length > 0);
  return {
    where,
    properties: keys.map(({ key }) => key),
    written: sources.length === 0 ? undefined : plannedWrite(sources, where, added),
    notes: [...notes, ...mergeWarnings].slice(0, 10),
    revision: {
      addedKeys: [...added],
      secretKeys: isNamed ? keys.map(({ secretKeys }) => secretKeys[0]?.slice(0, 253) ?? '') : [],
    },
  };
}
