/** Plans a change to an existing encrypted file: the bot replaces its values if it can, and otherwise a person does. */

import { randomBytes } from 'node:crypto';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { errorBeforeChange, fallBackOn } from '../../../core/errors.ts';
import { readSopsFile, type SopsFile } from '../../../core/formats/sops/summary.ts';
import { type CommitId, everyNamespace, type KeyName } from '../../../core/names/names.ts';
import type { EditObstacle, EncryptionRule } from '../../../core/ports/encrypter.ts';
import type { SecretValues } from '../../../core/ports/vault.ts';
import { isReconciled } from '../../../core/ports/workloads.ts';
import { listUpTo } from '../../../core/text.ts';
import { createValues, describeValueSources, type ValueSource } from '../../../keys/values/sources.ts';
import type { PlannedObject, RepositorySnapshot } from '../../../repository/manifests.ts';
import type { Note } from '../../../repository/notes.ts';
import { assertNotAgeKey, assertNotLeaked, readLeakedAgeKeys } from '../../../workflows/bootstrap/age-key.ts';
import { findLeakSince } from '../../../workflows/bootstrap/past-leaks.ts';
import { adaptToFlux } from '../../../workflows/new-values/substituted-values.ts';
import type { EncryptedChange } from '../../../workflows/proposals/encrypted.ts';
import type { ManualEdit, ProposeState } from '../../../workflows/proposals/proposal.ts';
import { assertNothingLeaks } from '../../../workflows/proposals/published-texts.ts';
import {
  type ProposalContext,
  requireGitHost,
  requireProposalServices,
} from '../../../workflows/proposals/services.ts';
import { readSopsRules } from '../plan/bootstrap-support.ts';
import { assertNotProposed } from '../plan/repository.ts';
import { stateForChange } from '../plan/state.ts';
import { consumersOf, withFreshBaselines } from './baselines.ts';
import { type FileRoute, findRoute } from './route.ts';
import { describeHandover } from './steps.ts';

export type EditContext = Omit<
  ProposalContext,
  'secrets' | 'settings' | 'replyTo' | 'operations' | 'storedView'
>;

export interface LocatedFile {
  /** The name that messages use, with its cluster. */
  readonly name: string;
  readonly object: PlannedObject;
  readonly commit: CommitId;
  readonly snapshot: RepositorySnapshot;
  readonly text: string;
  readonly file: SopsFile;
}

/** Throws sops-document if the file is damaged. */
export async function readLocatedFile(place: Omit<LocatedFile, 'text' | 'file'>): Promise<LocatedFile> {
  const { path } = place.object;
  const text = (await place.snapshot.repository.readFile(path)) ?? '';
  const file = readSopsFile(text);
  if (!('problem' in file)) return { ...place, text, file };
  throw errorBeforeChange({
    code: 'sops-document',
    activity: `reading ${path}`,
    problem: `can’t change ${path}, because ${file.problem}`,
    next: 'Fix the file in your own pull request, or restore an earlier version from Git.',
  });
}

export interface CheckedEdit extends LocatedFile {
  readonly keys: readonly KeyName[];
  readonly reason: string | undefined;
  readonly route: FileRoute;
  readonly isAgeKeyLeaked: boolean;
}

/** Throws unless the actor may propose the change, and it neither breaks decryption nor exposes the new value. */
export async function checkEdit(
  context: EditContext,
  located: LocatedFile,
  { keys, reason }: Pick<CheckedEdit, 'keys' | 'reason'>,
): Promise<CheckedEdit> {
  const { permissions, actor, records, call } = context;
  const { name, object, commit, file } = located;
  const [route, leaked] = await Promise.all([
    findRoute(context, { path: object.path, commit, file, keys }, call),
    readLeakedAgeKeys(records, call),
  ]);
  const untouched = file.secrets.filter((each) => route.secrets.every(({ name }) => name !== each.name));
  const known = new Set([...route.secrets, ...untouched].flatMap(({ namespace }) => namespace ?? []));
  const isClusterWide = object.kind === 'File' || known.size > 1;
  const namespaces = isClusterWide
    ? [everyNamespace]
    : [object.target, ...route.secrets].map(({ namespace }) => namespace);
  for (const namespace of namespaces) permissions.require(actor, 'propose', { namespace });
  assertNotAgeKey(route.deployments, name, {
    secrets: [object.target, ...route.secrets],
    keys: [...keys, ...file.values.map(({ key }) => key)],
  });
  assertNotLeaked(leaked, object.path, file.recipients);
  await assertNotProposed(context, requireProposalServices(context.gitops), name, { file: object.path });
  return {
    ...located,
    object: {
      ...object,
      kind: isClusterWide ? 'File' : object.kind,
      builtBy: route.unit?.id ?? object.builtBy,
    },
    keys,
    reason,
    route,
    isAgeKeyLeaked: leaked.recipients.length > 0,
  };
}

/** Returns the creation rule if the bot can replace the values itself, and otherwise why it can't. */
export async function findRuleForEdit(
  context: EditContext,
  { snapshot, object, text, keys }: CheckedEdit,
): Promise<EncryptionRule | EditObstacle> {
  const { encrypter } = requireProposalServices(context.gitops);
  const rule = await readSopsRules(snapshot.repository, object.path)
    .then((rules) => rules && encrypter.ruleFor(rules, object.path))
    .catch(fallBackOn(['sops-no-rule', 'sops-rule-unusable', 'sops-rules-unreadable'], undefined));
  const obstacle = encrypter.findObstacle(text, keys, rule ?? { recipients: [] });
  return obstacle ?? rule ?? 'recipients-differ';
}

/** `provided` must have the values that a person enters. Only the encrypted text is planned, journaled and pushed. */
export async function planReplacement(
  context: EditContext,
  edit: CheckedEdit,
  request: {
    readonly rule: EncryptionRule;
    readonly sources: readonly ValueSource[];
    readonly provided?: SecretValues | undefined;
  },
): Promise<ProposeState> {
  const { encrypter, labels } = requireProposalServices(context.gitops);
  const { route, object } = edit;
  const sources = adaptToFlux(context, request.sources, route.secrets);
  const newValues = await createValues(sources, randomBytes, request.provided);
  const text = await encrypter.replaceValues(
    edit.text,
    { values: newValues.values, substituted: route.isSubstituted },
    request.rule,
  );
  const state = { ...(await stateForEdit(context, edit, [{ path: object.path, text }], sources)), sources };
  assertNothingLeaks(state, newValues, labels);
  return state;
}

/** Plans a proposal in which a person changes the file with `sops`, and opens the pull request. */
export async function planGuidedEdit(
  context: EditContext,
  edit: CheckedEdit,
  cause: ManualEdit['cause'],
): Promise<ProposeState> {
  const host = requireGitHost(context);
  const state = await stateForEdit(context, edit, []);
  const { url } = await host.info(context.call);
  const { base } = host;
  return {
    ...state,
    text: undefined,
    edit: {
      base,
      url: `${url}/compare/${base}...${state.branch}?expand=1`,
      cause,
      values: settableValues(edit),
      isSubstituted: edit.route.isSubstituted || undefined,
      // Threat: `sops updatekeys` has removed the leaked recipient, but has kept the data key that it could read.
      renewsDataKey: edit.isAgeKeyLeaked || undefined,
    },
  };
}

/** `sops set` only reaches the first document. Undefined unless it can set every key. */
function settableValues({ file, keys }: CheckedEdit): ManualEdit['values'] {
  const values = keys.flatMap((key) => {
    const [only, another] = file.values.filter((each) => each.key === key);
    if (only?.section === undefined || only.document > 0 || another) return [];
    return { key, section: only.section };
  });
  return values.length > 0 && values.length === keys.length ? values : undefined;
}

export async function stateForEdit(
  context: EditContext,
  edit: CheckedEdit,
  files: readonly { readonly path: string; readonly text: string }[],
  sources: readonly ValueSource[] = [],
): Promise<ProposeState> {
  const { name, object, commit, file, route, keys, reason } = edit;
  const plan = { files, notes: notesOf(context, edit), object };
  const facts = { change: 'edit', target: object.target, category: 'bootstrap', plan, reason } as const;
  const state = stateForChange(context, { ...facts, keys: describeValueSources(sources) }, commit, {
    target: name,
    properties: [...keys],
  });
  const requestedAt = new Date(context.clock.now()).toISOString();
  const subject = { target: name, path: object.path, recipients: file.recipients };
  const change: EncryptedChange = {
    requestedAt,
    leak: await findLeakSince(context.records, subject, requestedAt, context.call),
    base: commit,
    recipients: file.recipients,
    secrets: route.secrets,
    manual: route.manual,
  };
  return { ...state, encrypted: await withFreshBaselines(context, change) };
}

function notesOf(context: EditContext, { route, file }: CheckedEdit): readonly Note[] {
  const immutable = 'the Secret is immutable, so Flux can only update it if its Kustomization sets `force`.';
  const notes = file.secrets.some(({ isImmutable }) => isImmutable) ? [{ beforeMerge: immutable }] : [];
  if (route.manual !== undefined)
    return [
      ...notes,
      {
        beforeMerge: `${describeHandover(route.manual, route.source)}. You will get the remaining steps afterwards.`,
      },
    ];
  const workloads = consumersOf(context, route.secrets).filter(
    ({ workload }) => !isReconciled(workload.kind),
  );
  const names = listUpTo([...new Set(workloads.map(({ workload }) => formatWorkload(workload)))], 5);
  return names === ''
    ? notes
    : [...notes, { beforeMerge: `the change restarts ${names}, if that is needed to load the new value.` }];
}
