import { z } from 'zod';
import { errorCodes } from '../core/errors.ts';
import {
  BranchName,
  CommitId,
  Namespace,
  PropertyName,
  RepoPath,
  ResourceName,
  StoredActor,
  VaultPath,
} from '../core/names.ts';
import { ConsumerProgress, ReaderProgress } from '../delivery/state.ts';
import { isFromTerminal } from '../engine/record-signature.ts';
import type { RecordKind, RecordStore, Records, StoredRecord } from '../engine/records.ts';
import { KeptPlace } from '../engine/records.ts';
import { ValueSource } from '../secrets/sources.ts';
import { WriteProgress } from '../secrets/write.ts';
import type { Plan } from './manifests/manifests.ts';
import { categories } from './manifests/manifests.ts';

const StepProgress = z.strictObject({
  state: z.enum(['waiting', 'working', 'done', 'failed', 'skipped', 'unsure']),
  words: z.string().max(500),
});

export type StepProgress = z.infer<typeof StepProgress>;

const PullRequest = z.strictObject({ number: z.int(), url: z.string().max(500) });

/**
 * A proposal's progress as people see it: plain data without values. It travels with the proposal, from the operation
 * that opens it, through the Lease in which it waits, to the operation that applies it. So one
 * message shows all of it, whichever replica is working on it.
 */
export const ProposalProgress = z.strictObject({
  /** `media/jellyfin` */
  target: z.string().max(320),
  category: z.enum(categories),
  /**
   * add: properties for an existing secret. adopt: a database takes a password from it. overlap: it has one of two database
   * users at a time. edit: a person changes the file.
   */
  change: z.enum(['new', 'add', 'adopt', 'overlap', 'remove', 'edit']),
  properties: z.array(z.string().max(253)).max(50),
  /** The kind of object that is added, changed or removed, and its file in Git. */
  kind: z.string().max(63),
  file: z.string().max(512),
  /** `kv/media/jellyfin`; absent where no value goes to Vault. */
  where: z.string().max(600).optional(),
  /** What the plan leaves for people to do. */
  notes: z.array(z.string().max(500)).max(10),
  reason: z.string().max(300).optional(),
  /** The Secret that apps read its values from, in the namespace of its target. */
  secret: ResourceName.optional(),
  /** `home/paperless-db`: the database whose operator sets the password from it. */
  database: z.string().max(320).optional(),
  /** Who can approve it: Slack user ids, or a group of the configuration. */
  approvers: z.union([z.array(z.string().max(21)).max(3), z.string().max(100)]).optional(),
  /** Public keys that were generated: not secret, and people need them next. */
  keys: z
    .array(
      z.strictObject({
        name: z.string().max(253),
        text: z.string().max(1_000),
        usage: z.string().max(200).optional(),
      }),
    )
    .max(50)
    .optional(),
  written: StepProgress.optional(),
  /** The version that has its values. */
  version: z.int().optional(),
  proposal: PullRequest.optional(),
  approval: StepProgress.optional(),
  /** Closed without being merged. */
  closed: z.boolean().optional(),
  merged: StepProgress.optional(),
  applied: StepProgress.optional(),
  live: StepProgress.optional(),
  /** After a removal: what became of its path in Vault. */
  deleted: StepProgress.optional(),
});

export type ProposalProgress = z.infer<typeof ProposalProgress>;

export const ProposedObject = z.strictObject({
  kind: z.enum(['ExternalSecret', 'Certificate', 'Secret', 'File']),
  namespace: Namespace,
  name: ResourceName,
  path: z.string().refine((text) => RepoPath.safeParse(text).success, 'is no path of a repository'),
  /** The Flux Kustomization that builds the file, where the plan has found it: its path may be another one. */
  builtBy: z.strictObject({ namespace: Namespace, name: ResourceName }).optional(),
});

export type ProposedObject = z.infer<typeof ProposedObject>;

export function proposedObject({ object: { kind, target, path, builtBy } }: Plan): ProposedObject {
  return { kind, ...target, path, builtBy };
}

/** What a proposal changes, from its plan to its end. */
const changeFields = {
  progress: ProposalProgress,
  object: ProposedObject,
  /** Where its values go in Vault; absent if it has none there. */
  path: VaultPath.optional(),
  /** Where the values come from that are written there after the merge. */
  sources: z.array(ValueSource).max(50),
};

/** What a person needs to change a file themselves: the base branch, and where to open the pull request. */
export const ManualEdit = z.strictObject({
  base: BranchName,
  url: z.string().max(1_000),
});

export type ManualEdit = z.infer<typeof ManualEdit>;

/**
 * A proposal while it waits on the Git host, stored in a Lease: that takes days, replicas come and go, and whichever
 * leads continues with it. Parsed with this schema when it is read back. Threat: whoever has a signing key can forge one,
 * and an old one can be put back. So the merge is read from the Git host each time, and the approval until `merged` says
 * that there was one; what a removal deletes is checked there and in the cluster first.
 */
export const ProposalRecord = z.strictObject({
  /** The operation that proposed it. */
  id: z.string().regex(/^[0-9a-f]{8,32}$/),
  requestId: z.string().max(64),
  actor: StoredActor,
  replyTo: KeptPlace,
  /** The message that shows its progress; absent if none could be posted. */
  messageRef: KeptPlace.optional(),
  branch: BranchName,
  ...changeFields,
  /** The commit that the bot pushed there; absent if a person pushes it. */
  commit: CommitId.optional(),
  /** The newest commit of the base branch when it was proposed again because of a conflict. */
  rebasedOnto: CommitId.optional(),
  /** The branch that was pushed for that, until its pull request is followed. */
  rebasing: z.strictObject({ branch: BranchName, commit: CommitId, base: CommitId }).optional(),
  /** The pull request that it took the place of then, until that is closed. */
  replaces: z.strictObject({ branch: BranchName, commit: CommitId, proposal: PullRequest }).optional(),
  /** The files that it changes. */
  files: z.array(RepoPath).max(20).optional(),
  /** The merge commit, once it was approved, while values are missing that only a person has. */
  merged: CommitId.optional(),
  /** Whether a message has asked for those values. */
  valuesRequested: z.boolean().optional(),
  /** A person changes the file, on a branch of this name. Nothing is proposed until they push it. */
  edit: ManualEdit.optional(),
  openedAt: z.iso.datetime(),
  expiresAt: z.iso.datetime(),
  /** When somebody last asked for it to be checked soon. */
  checkRequestedAt: z.iso.datetime().optional(),
});

export type ProposalRecord = z.infer<typeof ProposalRecord>;

export type Proposals = Records<ProposalRecord>;

export type StoredProposal = StoredRecord<ProposalRecord>;

export const proposalKind: RecordKind<ProposalRecord> = {
  role: 'proposal',
  schema: ProposalRecord,
  id: ({ id }) => id,
  terminalMaySign: isFromTerminal,
  legacyAnnotation: 'chatelaine.dev/proposal',
};

export function proposalRecords(records: RecordStore): Proposals {
  return records.of(proposalKind);
}

const PlannedFile = z.union([
  z.strictObject({ path: z.string(), text: z.string() }),
  z.strictObject({ path: z.string(), remove: z.literal(true) }),
]);

/**
 * All that a proposal has to remember until it waits on the Git host. It holds no value, and nothing that a value could
 * be derived from.
 */
export const ProposeState = z.strictObject({
  ...changeFields,
  /** The commit on which the files were planned. */
  base: CommitId,
  branch: BranchName,
  files: z.array(PlannedFile),
  /** Title, body and commit message; absent if a person writes their own. */
  text: z.strictObject({ title: z.string(), body: z.string(), message: z.string() }).optional(),
  /** A person changes the file: the bot pushes nothing. */
  edit: ManualEdit.optional(),
  /** When it is closed automatically. */
  expires: z.iso.datetime().optional(),
  /** The commit that was pushed. */
  commit: CommitId.optional(),
  /** Why it failed: what was done for it is being undone. */
  failed: z
    .strictObject({
      code: z.enum(errorCodes),
      doing: z.string(),
      wrong: z.string(),
      state: z.string(),
      next: z.string(),
    })
    .optional(),
});

export type ProposeState = z.infer<typeof ProposeState>;

/** The state of the operation that brings a merged proposal into the cluster and waits until it is live. */
export const ApplyState = z.strictObject({
  ...changeFields,
  write: WriteProgress.optional(),
  /** Values that nobody provided in time. */
  missing: z.array(PropertyName).max(50).optional(),
  /** No workload names its Secret yet. */
  isUnused: z.boolean().optional(),
  /** The merge commit. */
  commit: CommitId,
  readers: z.array(ReaderProgress),
  consumers: z.array(ConsumerProgress),
  syncMs: z.number(),
  rolloutMs: z.number(),
  /** How long Flux has to apply it. */
  applyMs: z.number(),
});

export type ApplyState = z.infer<typeof ApplyState>;

/** Flux's own interval is often ten minutes, which is how long it takes if a webhook is lost. */
export const defaultApplyTimeoutMs = 15 * 60_000;

/** `api-key of media/jellyfin`, or just `media/jellyfin` if no properties are named. */
export function proposalSubject({
  properties,
  target,
}: Pick<ProposalProgress, 'properties' | 'target'>): string {
  return properties.length === 0 ? target : `${properties.join(', ')} of ${target}`;
}
