import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import type { PathTemplate } from '../../../src/core/names/path-templates.ts';
import { objectName } from '../../support/fake-cluster.ts';
import {
  chart,
  deployment,
  externalSecret,
  fluxSnapshot,
} from '../features/pull-requests/manifests/layouts.ts';
import {
  jellyfin,
  manifests,
  requestFor,
  settings,
  textIn,
} from '../features/pull-requests/manifests/repository.ts';

const [template, chartYaml] = ['charts/tv/templates/es.yaml', 'charts/tv/Chart.yaml'];

function release(name: string, more: object = {}): string {
  const spec = { chart: './charts/tv', sourceRef: { kind: 'GitRepository', name: 'flux-system' }, ...more };
  const metadata = { name, namespace: 'media' };
  return stringify({
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata,
    spec: { chart: { spec } },
  });
}

const snapshotWith = (changed = {}) =>
  fluxSnapshot(
    {
      'cluster/tv.yaml': release('tv'),
      [chartYaml]: chart('tv'),
      [template]: externalSecret('jellyfin'),
      'charts/tv/templates/deployment.yaml': deployment('tv'),
      ...changed,
    },
    'cluster',
  );

const withVersion = (text: string): string => chart('tv').replace('1.4.9', text);

const add = async (changed = {}) => manifests().addKeys(await snapshotWith(changed), requestFor('KEY'));

test('edits an ExternalSecret in a HelmRelease’s chart, and raises the chart’s version', async () => {
  const plan = await add();
  expect(textIn(plan, template)).toContain('secretKey: KEY');
  expect(textIn(plan, chartYaml)).toBe(withVersion('1.4.10 # raised for media/jellyfin'));
  expect(plan.object.builtBy).toEqual({ namespace: 'flux-system', name: 'flux-system' });
});

test('raises the version for a new and for a removed template', async () => {
  const paths = { ...settings.paths, application: 'charts/tv/templates/{app}.yaml' as PathTemplate };
  const request = { ...requestFor('KEY'), target: objectName('media/sonarr') };
  const created = await manifests({ paths }).newExternalSecret(await snapshotWith(), request);
  expect(created.files.map(({ path }) => path)).toEqual(['charts/tv/templates/sonarr.yaml', chartYaml]);
  const removed = await manifests().remove(await snapshotWith(), {
    kind: 'ExternalSecret',
    target: jellyfin,
  });
  expect(removed.files.map(({ path }) => path)).toEqual([template, chartYaml]);
});

test.each([
  ['1.4.9 # raised for media/sonarr', '1.4.10 # raised for media/jellyfin'],
  ['"1.4.9" # costs $1 # raised for media/sonarr', '"1.4.10" # costs $1 # raised for media/jellyfin'],
])('names the secret next to the version %s, so that two pull requests conflict', async (before, after) => {
  const plan = await add({ [chartYaml]: withVersion(before) });
  expect(textIn(plan, chartYaml)).toBe(withVersion(after));
});

test('keeps the version if Flux upgrades at every revision', async () => {
  const plan = await add({ 'cluster/tv.yaml': release('tv', { reconcileStrategy: 'Revision' }) });
  expect([plan.files.map(({ path }) => path), plan.notes]).toEqual([[template], []]);
});

test.each([
  [
    'two releases use the chart',
    { 'cluster/radio.yaml': release('radio') },
    'it is deployed by media/radio and media/tv',
  ],
  [
    'the version can’t be raised',
    { [chartYaml]: chart('tv', { version: '1.0.0-rc.1' }) },
    'in the form 1.2.3',
  ],
  [
    'Chart.yaml is not valid YAML',
    { [chartYaml]: 'name: tv\nversion: 1.0.0\nannotations:\n\ta: b\n' },
    'the YAML is invalid on line 4',
  ],
  [
    'only another cluster installs the chart',
    { 'cluster/tv.yaml': deployment('x'), 'other/tv.yaml': release('tv') },
    'there is no ExternalSecret',
  ],
])('refuses if %s', async (_what, changed, reason) => {
  await expect(add(changed)).rejects.toMatchObject({ problem: expect.stringContaining(reason) });
});
