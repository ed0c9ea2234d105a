import type { Call } from '../core/call.ts';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Action, Card, Text } from '../core/card.ts';
import { formatWords, replyFor, sentence } from '../core/card.ts';
import { isKnownError, isTransient } from '../core/errors.ts';
import { isRecoverableOrFrozen } from '../core/interruption.ts';
import type { CommitId, VaultPath } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import { pollUntilDeadline } from '../core/poll.ts';
import type { Random } from '../core/secret-value.ts';
import { plural } from '../core/text.ts';
import { syncReaders } from '../delivery/sync.ts';
import type { Operation, OperationStatus, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Applier, ApplyOutcome } from '../ports/deployer.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import { generatedSources, propertyNames, userProvidedNames } from '../secrets/sources.ts';
import { isWriteFinished, recordProven } from '../secrets/write.ts';
import { agree, changedSubject, describeProposed, describeStep, proposalCard } from './cards.ts';
import { approvalOfFirstValues } from './first-values.ts';
import { setValuesAction } from './merge-cards.ts';
import { valueMissing } from './plan-addition.ts';
import type {
  ProposalContext,
  ProposalProgress,
  ProposalServices,
  ProposeState,
  StepProgress,
} from './proposal.ts';
import {
  ApplyState,
  checkProposer,
  defaultApplyTimeoutMs,
  requireGitHost,
  requireProposalServices,
  touchedByProposal,
} from './proposal.ts';
import { softDelete } from './soft-delete.ts';
import { recordApproved, writeApproved } from './write-values.ts';

export interface ApplyOptions {
  readonly random: Random;
  readonly gitops: ProposalServices | undefined;
}

/**
 * Brings a merged proposal into the cluster, and waits until it is live. Its values are generated and written first, because
 * the cluster reads them as soon as Flux applies the change. Safe to repeat.
 */
export function applyOperation({ random, gitops }: ApplyOptions): Operation {
  return defineOperation({
    kind: 'apply',
    state: ApplyState,
    card: applyCard,
    check: checkProposer,
    touches: touchedByProposal,
    // What was merged before it was requested is applied at once.
    repliesAtEnd: ({ progress }, { actor, card }) =>
      progress.proposal === undefined ? [] : [replyFor(actor, card)],
    steps: [
      { name: 'write', run: (context) => writeApproved(context, random) },
      { name: 'record', run: recordApproved },
      { name: 'apply', run: deployCommit },
      { name: 'see', run: waitForObject },
      { name: 'end', run: (context) => finishInVault(context, gitops) },
    ],
  });
}

function applyCard(state: ApplyState, status: OperationStatus): Card {
  const { progress } = state;
  if (status.phase === 'working') {
    return proposalCard(progress, {
      state: 'working',
      title: `${describeProposed(progress)}: merged, being applied`,
    });
  }
  if (status.fault !== undefined) return stoppedCard(state, status.fault);
  return progress.live?.state === 'done' ? liveCard(state) : notLiveCard(state);
}

function stoppedCard(state: ApplyState, fault: NonNullable<OperationStatus['fault']>): Card {
  const { path, write } = state;
  // A pair whose private half was never written is nowhere: nobody may install its public half.
  const isWritten = path === undefined || (write !== undefined && write.state !== 'waiting');
  const progress = isWritten ? state.progress : { ...state.progress, keys: undefined };
  // A conflict means that Vault has a value: somebody else wrote it.
  const hasConflict = fault.code === 'vault-conflict';
  return proposalCard(progress, {
    state: 'warning',
    title: unfinishedTitle(progress),
    lines: [
      formatWords(
        `${sentence(fault.wrong)} ${hasConflict ? fault.state : 'What is in Git stays, and Flux applies it.'}`,
      ),
      ...(hasConflict ? [] : missingValueLines(state)),
      formatWords(fault.next),
    ],
    actions: actionsOf(progress),
  });
}

/** `media/jellyseerr is merged, but not live`; what was to be removed is still there. */
function unfinishedTitle(progress: ProposalProgress): string {
  const subject = changedSubject(progress);
  return progress.change === 'remove'
    ? `${subject} ${agree(progress, 'is', 'are')} not removed yet`
    : `${subject} ${agree(progress, 'is', 'are')} merged, but not live`;
}

/** Which values Vault lacks, and how it gets them. */
function missingValueLines({ progress, sources, write, missing = [] }: ApplyState): readonly Text[] {
  const isWritten = write !== undefined && isWriteFinished(write);
  const generated = isWritten ? [] : propertyNames(generatedSources(sources));
  return [
    ...(generated.length === 0
      ? []
      : [
          `${progress.where} has no ${generated.join(', ')} yet, as far as is known. When that is fixed, ask /secret new for ${generated.join(', ')} again: it is written without another pull request.`,
        ]),
    ...(missing.length === 0
      ? []
      : [
          [
            plural(missing.length, 'Enter its value: ', 'Enter their values: '),
            { code: `/secret set ${progress.target} ${missing.join(' ')}` },
          ],
        ]),
  ];
}

/** The status of a bootstrap secret shows nothing but that Flux has it. */
function actionsOf({ change, kind, target, properties, live }: ProposalProgress): readonly Action[] {
  if (change === 'adopt' && live?.state === 'done')
    return [{ label: 'Rotate', command: `secret rotate ${target} ${properties.join(' ')}` }];
  if (change === 'overlap' && live?.state === 'done')
    return [{ label: 'Restart', command: `secret sync ${target} --restart`, style: 'primary' }];
  return change === 'remove' || kind === 'Secret'
    ? []
    : [{ label: 'Status', command: `secret status ${target}` }];
}

const outcomes: Readonly<Record<ProposalProgress['change'], string>> = {
  new: 'live',
  add: 'live',
  adopt: 'ready to be rotated',
  overlap: 'ready for its two database users',
  remove: 'removed',
  edit: 'live',
};

function liveCard(state: ApplyState): Card {
  const { progress, missing = [] } = state;
  const { change, applied, deleted, written } = progress;
  const open = [written, deleted, applied].find((each) => each !== undefined && each.state !== 'done');
  const told = open ?? deleted;
  const outcome = `${changedSubject(progress)} ${agree(progress, 'is', 'are')} ${outcomes[change]}`;
  return proposalCard(progress, {
    state: open === undefined ? 'success' : 'warning',
    title: `${outcome}${missing.length === 0 ? '' : `, but ${plural(missing.length, 'a value is', 'values are')} missing`}`,
    lines: [
      ...(told === undefined || told === written ? [] : [describeStep(told)]),
      ...unsureLines(progress),
      ...missingValueLines(state),
      ...usageLines(state),
    ],
    actions: missing.length === 0 ? actionsOf(progress) : [setValuesAction(progress, missing)],
  });
}

function unsureLines({ written, where, target }: ProposalProgress): readonly Text[] {
  if (written?.state !== 'unsure') return [];
  return [
    [
      `An answer of Vault was lost. If nobody else writes to ${where}, the value is ours. Otherwise rotate it: `,
      { code: `/secret rotate ${target}` },
    ],
  ];
}

/** More properties are read all at once. */
const maxKeysShown = 3;

/** How an app uses a new value: the part of a container's `env` that everybody has to write next. */
function usageLines({ progress, isUnused }: ApplyState): readonly Text[] {
  const { change, kind, properties, secret } = progress;
  const isReadByApps = kind === 'ExternalSecret' || kind === 'Secret';
  if ((change !== 'new' && change !== 'add') || !isReadByApps || secret === undefined) return [];
  const snippets =
    properties.length > maxKeysShown
      ? [`envFrom: [{ secretRef: { name: ${secret} } }]`]
      : properties.map((key) => `valueFrom: { secretKeyRef: { name: ${secret}, key: ${key} } }`);
  const first = isUnused ? 'No app uses it yet. In an app’s env: ' : 'An app uses it in its env: ';
  return snippets.map((code, index) => [index === 0 ? first : 'And: ', { code }]);
}

function notLiveCard(state: ApplyState): Card {
  const { progress } = state;
  return proposalCard(progress, {
    state: 'warning',
    title: unfinishedTitle(progress),
    lines: [...(byHandLines(state) ?? waitingForFluxLines(progress)), ...missingValueLines(state)],
    actions: actionsOf(progress),
  });
}

function waitingForFluxLines({ applied, live }: ProposalProgress): readonly Text[] {
  const cause = applied !== undefined && applied.state !== 'done' ? applied : live;
  return [
    ...(cause === undefined ? [] : [describeStep(cause)]),
    'When the cause is fixed, Flux goes on by itself.',
  ];
}

/** What a person does with a file that Flux has nothing to do with; undefined if it has. */
function byHandLines({ object, progress }: ApplyState): readonly Text[] | undefined {
  const { kind, path } = object;
  if (progress.change === 'remove' || progress.applied?.state !== 'skipped') return undefined;
  if (kind === 'File')
    return [
      'Flux has nothing to do with this file: whoever keeps the nodes applies it.',
      ['For Talos: ', { code: 'talhelper genconfig' }, ', then ', { code: 'talhelper gencommand apply' }],
    ];
  if (kind !== 'Secret') return undefined;
  return [['Flux doesn’t apply this file. Whoever has the age key does: ', { code: applyCommand(path) }]];
}

/** For a shell: a path of the repository holds nothing that it interprets. */
function applyCommand(path: string): string {
  return `sops decrypt ${path} | kubectl apply --server-side -f -`;
}

/** Has Flux fetch and apply the commit, and waits for it. Safe to repeat. */
async function deployCommit(context: StepContext<ApplyState>): Promise<void> {
  const { commit, object, progress, applyMs } = context.state;
  if (progress.applied?.state === 'done') return;
  const report = (applied: StepProgress): Promise<void> =>
    context.save({ progress: { ...context.state.progress, applied } });
  const short = commit.slice(0, 7);
  await report({ state: 'working', words: `waiting for ${context.deployer.name} to apply ${short}` });
  try {
    const call = context.within(applyMs);
    await report(await applyCommit(context, { object, commit, mark: context.id }, call));
  } catch (error) {
    if (!isRecoverableOrFrozen(error, context.call)) throw error;
    await report({
      state: 'failed',
      words: `${context.deployer.name} could not be asked to apply ${short}: ${error.wrong}`,
    });
  }
}

type DeployPorts = Pick<StepContext<never>, 'gitHost' | 'deployer' | 'clock'>;

interface MergedObject {
  readonly object: ApplyState['object'];
  readonly commit: CommitId;
  /** Flux isn't asked twice with the same. */
  readonly mark: string;
}

/**
 * Has Flux fetch and apply a commit of the base branch, and waits for it. If no Kustomization is found that covers the
 * file, the result says so: something else may apply it. Safe to repeat.
 */
export async function applyCommit(
  ports: DeployPorts,
  { object, commit, mark }: MergedObject,
  call: Call,
): Promise<StepProgress> {
  const { deployer, clock } = ports;
  const host = requireGitHost(ports);
  const { url } = await retryWhileUnavailable(clock, call, () => host.info(call));
  const deployments = await retryWhileUnavailable(clock, call, () => deployer.deployments(call));
  const coverage = deployments.coverageOf({ url, branch: host.base, path: object.path });
  const [unit, why] = coverage.state === 'covered' ? [coverage.unit.id] : [object.builtBy, coverage.why];
  if (unit === undefined) return { state: 'skipped', words: `${deployer.name} was not asked: ${why}` };
  const isDescendant = (other: CommitId): Promise<boolean> =>
    retryWhileUnavailable(clock, call, () => host.isDescendant({ ancestor: commit, of: other }, call));
  const outcome = await deployer.apply({ unit, commit, isDescendant }, mark, call);
  return describeOutcome(outcome, deployer.name, formatObjectName(unit));
}

function describeOutcome(outcome: ApplyOutcome, deployer: string, unit: string): StepProgress {
  switch (outcome.state) {
    case 'applied':
      return { state: 'done', words: `${deployer} applied ${outcome.commit.slice(0, 7)} (${unit})` };
    case 'suspended':
      return { state: 'unsure', words: `${deployer} applies nothing now: ${outcome.what}` };
    case 'failed':
      return {
        state: 'failed',
        words: `${deployer} failed: ${outcome.what}: ${outcome.message}`.slice(0, 500),
      };
    case 'late':
      return { state: 'unsure', words: `${deployer} has not applied it yet: ${outcome.what}`.slice(0, 500) };
    case 'gone':
      return { state: 'failed', words: `${deployer} can't apply it: ${outcome.what}`.slice(0, 500) };
  }
}

/** What is left to do in Vault once the change is live. */
async function finishInVault(
  context: StepContext<ApplyState>,
  gitops: ProposalServices | undefined,
): Promise<void> {
  const { progress, path } = context.state;
  if (path === undefined || progress.live?.state !== 'done') return;
  if (progress.change === 'remove') {
    const deleted = await softDelete(context, requireProposalServices(gitops), path);
    await context.save({ progress: { ...context.state.progress, deleted } });
  } else if (progress.version !== undefined && isProven(context, path)) {
    await recordProven(context, path, progress.version);
  }
}

/** An existing path may have other readers, which were not checked. */
function isProven({ state, secretSync }: StepContext<ApplyState>, path: VaultPath): boolean {
  const { progress, readers } = state;
  if (!readers.every((each) => each.state === 'live')) return false;
  return progress.change === 'new' || secretSync.readersOf(path).length <= readers.length;
}

type ApplyRequest = Pick<
  ProposalContext,
  'operations' | 'actor' | 'requestId' | 'replyTo' | 'settings' | 'permissions' | 'call' | 'gitops'
>;

/**
 * Continues with properties for an existing secret that the base branch already has: they were approved and merged
 * earlier, but Vault still lacks their values. Nothing is proposed. Returns the last card, or undefined if another
 * replica handles the same request. Throws bad-argument if only a person has what is missing.
 *
 * Threat: nobody approves this request, and who could propose it may have merged an ExternalSecret that reads a path of
 * others. So it takes the right that writes at once.
 */
export async function startApply(request: ApplyRequest, planned: ProposeState): Promise<Card | undefined> {
  const { operations, actor, requestId, replyTo, settings, permissions, gitops, call } = request;
  const { progress, object, path, sources, base } = planned;
  const userProvided = userProvidedNames(sources);
  if (userProvided.length > 0) throw valueMissing(progress.target, userProvided);
  if (path !== undefined) {
    permissions.require(actor, 'rotate', { namespace: object.namespace, path });
    await approvalOfFirstValues(gitops)(path, propertyNames(sources), call);
  }
  const merged = {
    state: 'done' as const,
    words: `${base.slice(0, 7)} has it already: it was merged before`,
  };
  const state: ApplyState = {
    progress: { ...progress, merged },
    object,
    path,
    sources,
    commit: base,
    readers: [],
    consumers: [],
    syncMs: settings.syncSeconds * 1000,
    rolloutMs: 0,
    applyMs: defaultApplyTimeoutMs,
  };
  return operations.start({ id: requestId, kind: 'apply', state, actor, requestId, replyTo, locks: [] });
}

/**
 * Waits until the cluster has the object, and reports what can be seen of it. An ExternalSecret proves itself by its
 * status.
 */
export async function waitForObject(context: StepContext<ApplyState>): Promise<void> {
  const { object, progress, syncMs } = context.state;
  if (progress.live?.state === 'done') return;
  const name = formatObjectName(object);
  await saveLive(context, { state: 'working', words: `waiting for ${object.kind} ${name}` });
  const call = context.within(Math.max(syncMs, 60_000));
  const result = await pollUntilSeen(context, call, () => checkObject(context, call));
  if (result !== undefined) {
    await saveLive(context, result, isUnused(context));
    return;
  }
  const unchanged =
    progress.change === 'remove' ? 'is in the cluster as it was' : 'has not come into the cluster';
  await saveLive(context, { state: 'failed', words: `${object.kind} ${name} ${unchanged}` });
}

function saveLive(context: StepContext<ApplyState>, live: StepProgress, isUnused?: boolean): Promise<void> {
  return context.save({ progress: { ...context.state.progress, live }, isUnused });
}

function isUnused({ state: { object, progress }, cluster, workloads }: StepContext<ApplyState>): boolean {
  const { secret } = progress;
  return (
    secret !== undefined &&
    cluster.health().ready &&
    workloads.workloadsUsing(object.namespace, secret).length === 0
  );
}

type CheckResult = StepProgress | 'not-yet';

const pollMs = 500;

/** While Flux applies an object. */
const retryableCodes = ['kubernetes-missing', 'kubernetes-conflict'] as const;

async function pollUntilSeen(
  context: StepContext<ApplyState>,
  call: Call,
  check: () => Promise<CheckResult>,
): Promise<StepProgress | undefined> {
  const seen = await pollUntilDeadline({ clock: context.clock, call }, { intervalMs: pollMs }, async () => {
    const result = await check().catch((error: unknown): CheckResult => {
      if (!isRecoverableOrFrozen(error, context.call)) throw error;
      const words = `it can’t be checked: ${error.wrong}`.slice(0, 500);
      const mayPass = isTransient(error) || isKnownError(error, ...retryableCodes) || call.signal.aborted;
      return mayPass ? 'not-yet' : { state: 'failed', words };
    });
    return result === 'not-yet' ? undefined : result;
  });
  if (seen === undefined) context.call.signal.throwIfAborted();
  return seen;
}

function checkObject(context: StepContext<ApplyState>, call: Call): Promise<CheckResult> {
  const { object, progress } = context.state;
  if (progress.change === 'remove') return checkGone(context, call);
  if (object.kind === 'ExternalSecret') return checkExternalSecret(context, call);
  if (object.kind === 'File')
    return Promise.resolve({ state: 'unsure', words: `nothing in the cluster shows ${object.path}` });
  return object.kind === 'Certificate'
    ? checkCertificate(context, call)
    : checkEncryptedSecret(context, call);
}

async function checkGone(context: StepContext<ApplyState>, call: Call): Promise<CheckResult> {
  const { kind, namespace, name } = context.state.object;
  const label = `${kind} ${namespace}/${name}`;
  if (kind === 'Certificate') {
    const certificate = await context.certificates.find({ namespace, name }, call);
    return certificate === undefined ? { state: 'done', words: `${label} is gone` } : 'not-yet';
  }
  if (kind === 'Secret') {
    const appliedBy = await findSecretApplier(context, call);
    return appliedBy === undefined
      ? { state: 'done', words: `${label} is in no inventory of ${context.deployer.name} any more` }
      : 'not-yet';
  }
  if (!context.cluster.health().ready) return 'not-yet';
  const secret = context.secretSync.externalSecret({ namespace, name });
  if (secret === undefined) return { state: 'done', words: `${label} is gone` };
  const { properties } = context.state.progress;
  return properties.length === 0 ? 'not-yet' : checkPropertiesGone(secret, context.state);
}

/**
 * Some properties were removed: either they are no longer read by name, or the template leaves them out of a path that
 * is read as a whole.
 */
function checkPropertiesGone(secret: SyncedSecret, { progress, object }: ApplyState): CheckResult {
  const { reads, template, unprovable, unsyncable } = secret;
  const wasRemoved = (name: string | undefined): boolean => progress.properties.includes(name ?? '');
  if (reads.some(({ how, property }) => how === 'data' && wasRemoved(property))) return 'not-yet';
  const label = `${object.kind} ${formatObjectName(object)}`;
  const removed = progress.properties.join(', ');
  if (reads.every(({ how }) => how === 'data'))
    return { state: 'done', words: `${label} reads ${removed} no more` };
  if (template === undefined || unprovable.length > 0 || unsyncable !== undefined)
    return {
      state: 'unsure',
      words: `${label} takes all of a path: what its Secret leaves out can’t be seen`,
    };
  return template.settled && !template.takes.some(wasRemoved)
    ? { state: 'done', words: `${label} made its Secret by a template without ${removed}` }
    : 'not-yet';
}

async function checkExternalSecret(context: StepContext<ApplyState>, call: Call): Promise<CheckResult> {
  const { object } = context.state;
  const { namespace, name } = object;
  const secret = context.cluster.health().ready
    ? context.secretSync.externalSecret({ namespace, name })
    : undefined;
  if (secret === undefined || !readsNewProperties(secret, context.state)) return 'not-yet';
  if (context.state.readers.length === 0)
    await context.save({ readers: [{ namespace, name, state: 'waiting' }] });
  await syncReaders(context);
  const seen = describeReader(context.state);
  return context.state.progress.database !== undefined && seen.state === 'done'
    ? checkDatabase(context, call)
    : seen;
}

/** The operator has set the password from this Secret, or says why it can't. */
async function checkDatabase(
  { secretSync, databases, state }: StepContext<ApplyState>,
  call: Call,
): Promise<CheckResult> {
  const { path, progress } = state;
  if (path === undefined) return 'not-yet';
  const users = await databases.databaseUsers({ readers: secretSync.readersOf(path), path }, call);
  const user = users.find(
    ({ namespace, password, final }) =>
      final === undefined &&
      progress.database?.startsWith(`${namespace}/`) === true &&
      password.some((name) => progress.properties.includes(name)),
  );
  if (user === undefined) return 'not-yet';
  const outcome = await databases.awaitPassword(user, undefined, call);
  if (outcome.state === 'set')
    return { state: 'done', words: `${user.operator} set it for ${user.server}’s user ${user.user}` };
  return outcome.state === 'gone' ? 'not-yet' : { state: 'failed', words: outcome.why };
}

/**
 * An existing ExternalSecret reads new properties as soon as Flux has applied the change. One that reads a whole path
 * shows no difference.
 */
function readsNewProperties({ reads, dualLogin }: SyncedSecret, { progress, path }: ApplyState): boolean {
  if (progress.change === 'overlap') return dualLogin !== undefined;
  if (progress.change !== 'add') return true;
  const ofPath = reads.filter((read) => read.path === path);
  if (ofPath.some(({ how, property }) => how !== 'data' || property === undefined)) return true;
  return progress.properties.every((each) => ofPath.some(({ property }) => property === each));
}

function describeReader({ object, progress, readers: [reader] }: ApplyState): StepProgress {
  const version = progress.version === undefined ? '' : ` with v${progress.version}`;
  const label = formatObjectName(object);
  const reason = reader?.why === undefined ? '' : `: ${reader.why}`;
  if (reader?.state === 'live') return { state: 'done', words: `${label} Ready${version}` };
  return reader?.state === 'unprovable'
    ? { state: 'unsure', words: `${label} Ready, but${version} can't be proven${reason}`.slice(0, 500) }
    : { state: 'failed', words: `${label} is not live${reason}`.slice(0, 500) };
}

async function checkCertificate(context: StepContext<ApplyState>, call: Call): Promise<CheckResult> {
  const { namespace, name } = context.state.object;
  const certificate = await context.certificates.find({ namespace, name }, call);
  if (certificate?.ready.status !== 'True') return 'not-yet';
  const until =
    certificate.notAfter === undefined ? '' : `, valid until ${certificate.notAfter.slice(0, 10)}`;
  return { state: 'done', words: `${formatObjectName(certificate)} was issued${until}` };
}

/** The bot has no rights on Secrets: all it can see is that Flux has the object in its inventory. */
async function checkEncryptedSecret(context: StepContext<ApplyState>, call: Call): Promise<CheckResult> {
  const appliedBy = await findSecretApplier(context, call);
  const { progress, object } = context.state;
  if (appliedBy === undefined && progress.applied?.state === 'skipped')
    return { state: 'unsure', words: `${context.deployer.name} doesn’t apply ${object.path}: a person does` };
  if (appliedBy === undefined) return 'not-yet';
  if (progress.change === 'edit' && progress.applied?.state !== 'done') {
    // It was in the inventory before the change, too.
    const words = `${context.deployer.name} was not seen to apply the change of Secret ${formatObjectName(context.state.object)}`;
    return { state: 'unsure', words };
  }
  const words = `Secret ${formatObjectName(context.state.object)} is in the inventory of ${formatObjectName(appliedBy)}; the Secret itself can't be looked at`;
  return { state: 'done', words };
}

async function findSecretApplier(context: StepContext<ApplyState>, call: Call): Promise<Applier | undefined> {
  const { namespace, name } = context.state.object;
  return (await context.deployer.deployments(call)).applierOf({ namespace, name, group: '', kind: 'Secret' });
}
