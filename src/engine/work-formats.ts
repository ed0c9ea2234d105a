/** The format versions of proposals and journals. They share one table, because journals carry a proposal's fields. */

import { viewFormats } from './view-formats.ts';

type Fields = Readonly<Record<string, unknown>>;

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** A key pair is one source with two keys. */
function writesToUsedPath({ progress, sources }: Fields): boolean {
  const written = listOf(sources).flatMap((each) =>
    fieldsOf(each)['by'] === 'pair' ? [each, each] : [each],
  );
  const { properties, reusesPath } = fieldsOf(progress);
  return written.length > 0 && (reusesPath === true || written.length < listOf(properties).length);
}

/** What needs format 3, each with the mistake that a reader of format 2 would make. */
const needsThird: readonly ((work: Fields) => boolean)[] = [
  // It would wait for the unit to appear, although the removal deletes it.
  ({ progress, object }) =>
    fieldsOf(progress)['change'] === 'remove' && fieldsOf(object)['declaration'] !== undefined,
  // It would expect the new secret's path to be empty.
  (work) => fieldsOf(work['progress'])['change'] === 'new' && writesToUsedPath(work),
  // It would sync a leaked, revoked or expired value, and report a success.
  ({ progress }) => fieldsOf(progress)['unfit'] !== undefined,
  // It would continue a delivery whose earlier steps were skipped.
  ({ awaitedKeys }) => awaitedKeys !== undefined,
  // It would approve a file that a leaked age key opens, and report a success without restarting a pod.
  ({ encrypted, exposure }) => encrypted !== undefined || exposure !== undefined,
];

export const workFormats = {
  newest: 3,
  of: (record: Parameters<typeof viewFormats.of>[0], work: Fields): number =>
    needsThird.some((applies) => applies(work)) ? 3 : viewFormats.of(record),
} as const;
