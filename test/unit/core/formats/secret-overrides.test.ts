import { expect, test } from 'vitest';
import {
  overridesInFluxSpec,
  overridesInKustomization,
} from '../../../../src/core/formats/secret-overrides.ts';

const skip = { 'kustomize.toolkit.fluxcd.io/ssa': 'IfNotPresent' };
const merge = 'kind: Secret\nmetadata: { name: app }\nstringData: { token: x }\n';
const note = '- { op: add, path: /metadata/annotations/a, value: b }';

test.each([
  [
    { ignore: [{ paths: ['/data'], target: { kind: 'Secret', name: 'app' } }] },
    [{ field: 'spec.ignore', name: 'app' }],
  ],
  [{ ignore: [{ paths: ['/data/token'], target: { name: 'a.*' } }] }, [{ effect: 'kept', name: undefined }]],
  [{ ignore: [{ paths: ['/data'], target: { kind: 'ConfigMap' } }, { paths: ['/spec/replicas'] }] }, []],
  [{ commonMetadata: { annotations: skip } }, [{ field: 'spec.commonMetadata' }]],
  [{ commonMetadata: { labels: { app: 'a' } } }, []],
  [{ patches: [{ patch: merge }] }, [{ effect: 'patched', name: 'app' }]],
  [{ patches: [{ patch: note }, { patch: merge, target: { kind: 'HelmRelease' } }] }, []],
])('a Flux Kustomization with %j', (spec, expected) => {
  expect(overridesInFluxSpec(spec)).toMatchObject(expected);
});

test.each([
  [{ patches: [{ path: 'merge.yaml' }] }, ['patches']],
  [{ patches: [{ path: 'missing.yaml' }] }, ['patches']],
  [{ patchesStrategicMerge: ['merge.yaml', merge] }, ['patchesStrategicMerge', 'patchesStrategicMerge']],
  [{ labels: [{ pairs: skip }], commonAnnotations: skip }, ['commonAnnotations', 'labels']],
  [{ secretGenerator: [{ name: 'app', behavior: 'merge' }, { name: 'other' }] }, ['secretGenerator']],
  [
    { replacements: [{ targets: [{ select: { kind: 'Secret' } }, { select: { kind: 'Job' } }] }] },
    ['replacements'],
  ],
  [{ resources: ['a.yaml'] }, []],
])('a kustomization file with %j', async (file, fields) => {
  const found = await overridesInKustomization(
    JSON.stringify(file),
    async (path) => ({ 'merge.yaml': merge })[path],
  );
  expect(found.map(({ field }) => field)).toEqual(fields);
});
