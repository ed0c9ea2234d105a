/** Finds and parses the Leases that release d520297 left unsigned. Nothing that this file returns is trusted. */

import type { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Lease } from '../../core/ports/leases.ts';
import { journalName } from '../../engine/journal/entry.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { parseRecordText } from '../../engine/records/text.ts';
import { type Freeze, freezeRecord } from '../../workflows/freeze/state.ts';
import type { Confirmation } from '../../workflows/health/confirmations.ts';
import type { DeletedPath } from '../../workflows/proposals/deleted-paths.ts';
import { OldAttestation, OldFreezes, OldJournal, OldProposal, OldRetiredPath } from './old-formats.ts';

export type OldContent =
  | { readonly kind: 'freeze'; readonly freeze: Freeze }
  | { readonly kind: 'confirmation'; readonly confirmation: Confirmation }
  | { readonly kind: 'proposal'; readonly proposal: OldProposal }
  | { readonly kind: 'deleted-path'; readonly deletedPath: DeletedPath }
  | { readonly kind: 'operation'; readonly journal: OldJournal }
  | { readonly kind: 'invalid' };

/** `annotation` is set if the record can be removed without the other records in its Lease. */
export type OldRecord = OldContent & { readonly annotation?: string };

export interface OldLease {
  readonly lease: Lease;
  /**
   * The records to review. Empty if the Lease holds only the old bot's internal state ("bookkeeping"), such as
   * finished operations or alert state.
   */
  readonly records: readonly OldRecord[];
  /** If the Lease is an operation's journal, the lock Leases that the operation holds. */
  readonly locks: readonly Lease[];
  /** Whether the Lease also holds signed freezes, which must be kept. */
  readonly hasSignedFreezes: boolean;
}

export const signatureAnnotation = 'chatelaine.dev/signature';

export const recordAnnotation = 'chatelaine.dev/record';

export const oldFreezesAnnotation = 'chatelaine.dev/freezes';

const attestationPrefix = 'attested.chatelaine.dev/';

const invalid: OldRecord = { kind: 'invalid' };

type Reader = (lease: Lease, now: number) => readonly OldRecord[];

const bookkeeping: Reader = () => [];

/**
 * The parser for each kind of record. Journals come first, because an old journal must be gone before its proposal can be
 * signed.
 */
const readers: ReadonlyMap<string, Reader> = new Map([
  ['journal', readJournal],
  ['freeze', readFreezes],
  ['attestations', readAttestations],
  ['proposal', readProposal],
  ['retired', readRetiredPath],
  ['value-request', bookkeeping],
  ['incident', bookkeeping],
  ['reminders', bookkeeping],
  ['freeze-told', bookkeeping],
]);

/**
 * Returns the Leases that have unsigned content from the old release, with their parsed records. Throws the API
 * server's errors.
 */
export async function findOldLeases(store: RecordStore, call: Call): Promise<readonly OldLease[]> {
  const all = await store.listAll(call);
  const now = Date.parse(store.timestamp());
  const withKind = (kindName: string): readonly Lease[] =>
    all.filter((lease) => store.kindOf(lease) === kindName);
  return [...readers].flatMap(([kindName, read]) =>
    withKind(kindName).flatMap((lease): readonly OldLease[] => {
      const hasSignedFreezes = isSignedOverOldFreezes(store, lease);
      if (!hasSignedFreezes && !isOldFormat(lease)) return [];
      const locks = withKind('lock').filter(({ owner }) => journalName(owner) === lease.name);
      return [{ lease, records: read(lease, now), locks, hasSignedFreezes }];
    }),
  );
}

/** Names of the unverifiable Leases that the old release did not write. The migration leaves them alone. */
export async function findForeignLeases(store: RecordStore, call: Call): Promise<readonly string[]> {
  const isOld = (lease: Lease): boolean => isOldFormat(lease) && readers.has(store.kindOf(lease) ?? '');
  const all = await store.listRecords(call);
  return all
    .filter((lease) => !store.isSigned(lease) && !store.isRestored(lease) && !isOld(lease))
    .map(({ name }) => name);
}

/**
 * Whether a Lease is in the old, unsigned format. One with a signature or a record annotation was written by a later
 * release, even if this release can't read it.
 */
export function isOldFormat({ annotations }: Lease): boolean {
  return annotations[signatureAnnotation] === undefined && annotations[recordAnnotation] === undefined;
}

/**
 * Whether a Lease holds both old, unsigned freezes and a valid signed record of freezes. That can happen because both
 * releases use the same Lease for freezes, each with its own annotation.
 */
function isSignedOverOldFreezes(store: RecordStore, lease: Lease): boolean {
  return (
    lease.annotations[oldFreezesAnnotation] !== undefined &&
    !isOldFormat(lease) &&
    store.kindOf(lease) === freezeRecord.name &&
    store.read(freezeRecord, lease).rejected === undefined
  );
}

function parseText<T>(schema: z.ZodType<T>, text: string): T | undefined {
  return schema.safeParse(parseRecordText(text).content).data;
}

function parseAnnotation<T>(schema: z.ZodType<T>, lease: Lease, annotation: string): T | undefined {
  return parseText(schema, lease.annotations[annotation] ?? '');
}

function readFreezes(lease: Lease): readonly OldRecord[] {
  const state = parseAnnotation(OldFreezes, lease, oldFreezesAnnotation);
  if (state === undefined || lease.name !== freezeRecord.name) return [invalid];
  return state.freezes.map((freeze) => ({ kind: 'freeze', freeze }));
}

/** How far in the future a confirmation may be dated, to allow for clocks that differ. */
const maxSkewMs = 10 * 60_000;

function readAttestations(lease: Lease, now: number): readonly OldRecord[] {
  const annotations = Object.keys(lease.annotations).filter((key) => key.startsWith(attestationPrefix));
  return annotations.toSorted().map((annotation) => {
    const confirmation = parseAnnotation(OldAttestation, lease, annotation);
    // Threat: a confirmation that is dated in the future never expires.
    return confirmation === undefined || Date.parse(confirmation.at) > now + maxSkewMs
      ? { ...invalid, annotation }
      : { kind: 'confirmation', confirmation, annotation };
  });
}

function readProposal(lease: Lease): readonly OldRecord[] {
  const proposal = parseAnnotation(OldProposal, lease, 'chatelaine.dev/proposal');
  if (proposal === undefined || lease.name !== `proposal-${proposal.id}`) return [invalid];
  return [{ kind: 'proposal', proposal }];
}

function readRetiredPath(lease: Lease): readonly OldRecord[] {
  const deletedPath = parseAnnotation(OldRetiredPath, lease, 'chatelaine.dev/retired');
  if (deletedPath === undefined || lease.name !== `retired-${deletedPath.id}`) return [invalid];
  return [{ kind: 'deleted-path', deletedPath }];
}

function readJournal(lease: Lease): readonly OldRecord[] {
  const compressed = lease.annotations['chatelaine.dev/journal-gzip'];
  const journal =
    compressed === undefined
      ? parseAnnotation(OldJournal, lease, 'chatelaine.dev/journal')
      : parseText(OldJournal, `gzip:${compressed}`);
  if (journal === undefined) return [invalid];
  return journal.phase === 'working' ? [{ kind: 'operation', journal }] : [];
}
