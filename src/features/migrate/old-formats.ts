/**
 * Schemas for the unsigned records of release d520297.
 *
 * Threat: anyone who can write Leases can forge these records. The schemas therefore drop every field that the
 * migration doesn't show, and remove control characters while parsing, so the text that is shown is the text that is signed.
 */

import { z } from 'zod';
import { BranchName, RepoPath } from '../../core/names/git.ts';
import { KeyName, Namespace, ResourceName, VaultPath } from '../../core/names/names.ts';
import { sanitise } from '../../core/sanitize.ts';
import { FreezeScope } from '../../engine/permissions/freeze-scope.ts';
import { alphabets, maxValueLength, recipeProblem, valueKinds } from '../../keys/values/generate.ts';
import { keyPairKinds } from '../../keys/values/key-pairs.ts';
import { categories } from '../../repository/manifests.ts';
import { maxFreezes, maxReasonLength } from '../../workflows/freeze/state.ts';
import { noteProblem } from '../../workflows/health/confirmation-note.ts';
import { confirmable } from '../../workflows/health/confirmations.ts';

function text(maxLength: number): z.ZodType<string> {
  return z.string().min(1).max(maxLength).transform(sanitise);
}

const Time = z.iso.datetime().max(30);

const SlackId = z.string().regex(/^[A-Z][A-Z0-9]{1,20}$/);

const SlackTimestamp = z.string().regex(/^\d{1,12}\.\d{1,8}$/);

const RequestId = z.string().regex(/^[\w-]{1,64}$/);

const OldActor = z.union([
  z.object({ id: SlackId, name: text(200), surface: z.literal('slack') }),
  z.object({ id: z.literal('terminal'), name: text(200), surface: z.literal('terminal') }),
]);

const NotInSlack = z.object({ surface: z.enum(['terminal', 'none']) });

const OldReplyTarget = z.union([
  z.object({ surface: z.literal('slack'), user: SlackId, channel: SlackId }),
  z.object({ surface: z.literal('slack'), user: SlackId }),
  NotInSlack,
]);

const OldMessageRef = z.union([z.object({ channel: SlackId, ts: SlackTimestamp }), NotInSlack]);

/**
 * A secret name such as `media/jellyfin`. It is validated strictly, because it appears in commands that an admin may
 * paste into a shell.
 */
const Target = z
  .string()
  .max(320)
  .regex(/^[a-z0-9][a-z0-9-]*\/[a-z0-9][a-z0-9.-]*$/);

export const OldFreezes = z.object({
  freezes: z
    .array(z.object({ scope: FreezeScope, by: OldActor, since: Time, reason: text(maxReasonLength) }))
    .max(maxFreezes),
});

/**
 * An old confirmation of a restore prerequisite. A note that looks like a secret is dropped, because it would be
 * shown to everyone with the `read` permission.
 */
export const OldAttestation = z
  .object({ item: z.enum(confirmable), by: OldActor, at: Time, note: text(200).optional() })
  .transform(({ note, ...rest }) =>
    note === undefined || noteProblem(note) !== undefined ? rest : { ...rest, note },
  );

const OldValueSource = z.discriminatedUnion('by', [
  z.object({
    by: z.literal('recipe'),
    name: KeyName,
    recipe: z
      .object({
        kind: z.enum(valueKinds),
        length: z.int().min(1).max(maxValueLength),
        alphabet: z.enum(alphabets),
      })
      .refine((recipe) => recipeProblem(recipe) === undefined)
      .brand<'Cleared'>(),
  }),
  z.object({
    by: z.literal('pair'),
    name: KeyName,
    recipe: z
      .object({
        kind: z.enum(keyPairKinds),
        comment: z.string().regex(/^[\x21-\x7e]{1,100}$/),
        user: z.string().regex(/^[\w.@-]{1,64}$/),
      })
      .brand<'Cleared'>(),
  }),
  z.object({ by: z.literal('person'), name: KeyName }),
]);

/**
 * An old record of a proposed change. The schema drops the stored approval and merge, because the bot reads both from
 * the Git host again.
 */
export const OldProposal = z.object({
  id: z.string().regex(/^[0-9a-f]{8,32}$/),
  requestId: RequestId,
  actor: OldActor,
  place: OldReplyTarget,
  shown: OldMessageRef.optional(),
  branch: BranchName,
  object: z.object({
    kind: z.enum(['ExternalSecret', 'Certificate', 'Secret']),
    namespace: Namespace,
    name: ResourceName,
    path: RepoPath,
  }),
  path: VaultPath.optional(),
  makings: z.array(OldValueSource).max(50).default([]),
  story: z.object({
    target: Target,
    category: z.enum(categories),
    change: z.enum(['new', 'add', 'remove', 'edit']),
    properties: z.array(KeyName).max(50),
    notes: z.array(text(500)).max(10),
    reason: z.string().max(300).transform(sanitise).optional(),
    keys: z
      .array(z.object({ name: KeyName, text: text(1_000) }))
      .max(50)
      .optional(),
    proposal: z.object({ number: z.int().min(1) }).optional(),
  }),
  openedAt: Time,
});

export type OldProposal = z.infer<typeof OldProposal>;

export const OldRetiredPath = z
  .object({
    id: z.string().regex(/^[0-9a-z]{8,33}$/),
    requestId: RequestId,
    actor: OldActor,
    place: OldReplyTarget,
    target: Target,
    path: VaultPath,
    version: z.int().min(0),
    at: Time,
    until: Time,
  })
  .transform(({ place, ...rest }) => ({ ...rest, replyTo: place }));

/**
 * The fields of an old operation's journal that are needed to describe the operation. The migration never signs a
 * journal: the admin can only delete or skip it.
 */
export const OldJournal = z.object({
  kind: text(40),
  actor: OldActor,
  startedAt: Time,
  phase: z.enum(['working', 'ended', 'closed']),
  state: z.object({
    target: Target.optional(),
    namespace: Namespace.optional(),
    name: ResourceName.optional(),
    path: VaultPath.optional(),
    story: z.object({ target: Target }).optional(),
    write: z
      .object({ state: z.enum(['waiting', 'intended', 'written', 'unknown']), version: z.int().optional() })
      .optional(),
  }),
});

export type OldJournal = z.infer<typeof OldJournal>;
