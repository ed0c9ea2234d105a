/** Runs the mock Reloader's cases against the real one. */

import { expect } from 'vitest';
import { markedContainer, reloaderCases, reloaderObjects } from '../../../scenarios/contract/reloader.ts';
import { applyManifests } from '../../servers/manifests.ts';
import { until } from '../../servers/until.ts';
import type { Loop } from './setup.ts';

export async function reloaderContract({ adminApi }: Loop): Promise<void> {
  // Reloader handles one change at a time, so all cases are decided once it has reacted to this last one.
  const cases = [...reloaderCases, ...reloaderCases.filter(({ marks }) => marks).slice(0, 1)];
  const namespaceOf = (index: number): string => `reloader-${index}`;
  const marked = async (index: number): Promise<string | undefined> =>
    markedContainer(
      await adminApi.need('GET', `/apis/apps/v1/namespaces/${namespaceOf(index)}/deployments/app`),
    );
  for (const [index, each] of cases.entries()) {
    const name = namespaceOf(index);
    await applyManifests(adminApi, [
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name } },
      ...Object.values(reloaderObjects(name, each, 'old')),
    ]);
    await applyManifests(adminApi, [reloaderObjects(name, each, 'new').secret]);
  }
  await until(() => marked(cases.length - 1), { what: 'Reloader to handle the last change', pollMs: 1_000 });
  const seen = await Promise.all(
    cases.map(async ({ what }, index) => ({ what, marks: await marked(index) })),
  );
  expect(seen).toEqual(cases.map(({ what, marks }) => ({ what, marks })));
  for (const index of cases.keys()) await adminApi.need('DELETE', `/api/v1/namespaces/${namespaceOf(index)}`);
}
