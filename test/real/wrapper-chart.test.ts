/** Renders the chart that `init` writes for an ApplicationSet, with the real Helm CLI. */

import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import type { Namespace } from '../../src/core/names/names.ts';
import { wrapperChart } from '../../src/features/init/argo-cd/application.ts';
import { chart, renderChart } from './servers/chart.ts';
import { parseManifests } from './servers/manifests.ts';

test('the bot keeps its names and gets its configuration, whatever the release is called', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-wrapper-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const release = {
    chart: { url: 'oci://registry.invalid/charts/chatelaine', version: packageJson.version },
    configuration: { vault: { address: 'http://bao.example.svc:8200' } },
  };
  for (const { path, text } of wrapperChart(folder, release, 'keys' as Namespace))
    await writeFile(path, text);
  // This is where Argo CD downloads the dependency to.
  await cp(chart, join(folder, 'charts', 'chatelaine'), { recursive: true });

  const rendered = await renderChart({ name: 'home-apps', namespace: 'keys', values: {} }, folder);
  const names = parseManifests(rendered).map(({ kind, metadata }) => `${kind} ${metadata.name}`);
  expect(names).toEqual(expect.arrayContaining(['Deployment chatelaine', 'ServiceAccount chatelaine']));
  expect(rendered).toContain('secretName: chatelaine-tokens');
  expect(rendered).toContain('http://bao.example.svc:8200');
});
