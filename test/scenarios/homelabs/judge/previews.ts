/** Rule L, which compares a command's preview with what its confirmation changed. */

import type { Story } from '../run/play.ts';

/** Every path that a command writes or deletes versions of, and every workload that it restarts, was named before. */
export function ruleL({ previewed }: Story): readonly string[] {
  if (previewed === undefined) return [];
  const { questions, written, emptied, restarted } = previewed;
  const shown = questions.map(({ text }) => text).join('\n');
  const isUnnamed = (name: string): boolean => !new RegExp(`${RegExp.escape(name)}(?![\\w/-])`).test(shown);
  return Object.entries({
    'a path is written that the preview didn’t name': written,
    'versions are deleted of a path that the preview didn’t name': emptied,
    'a workload restarts that the preview didn’t name': restarted,
  }).flatMap(([fault, names]) => (names.some(isUnnamed) ? fault : []));
}
