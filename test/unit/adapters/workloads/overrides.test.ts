import { expect, test } from 'vitest';
import { environmentsOf, findOverrides } from '../../../../src/adapters/workloads/overrides.ts';
import { PodSpec } from '../../../../src/adapters/workloads/pod-spec.ts';

const from = (name: string, prefix?: string) => ({ prefix, secretRef: { name } });
const plain = (name: string, value = 'a-literal-value') => ({ name, value });
const ref = (name: string, secret: string, key: string, optional?: boolean) => ({
  name,
  valueFrom: { secretKeyRef: { name: secret, key, optional } },
});
const fromMap = (optional: boolean) => ({
  name: 'TOKEN',
  valueFrom: { configMapKeyRef: { name: 'map', optional } },
});

const cached = (envFrom: object[], env: object[]) =>
  environmentsOf(PodSpec.parse({ containers: [{ name: 'app', envFrom, env }] })).environments ?? [];

test.each([
  ['a plain entry', [from('app')], [plain('TOKEN')], 'env TOKEN'],
  [
    'an entry for the prefixed name',
    [from('app', 'APP_')],
    [plain('TOKEN'), plain('APP_TOKEN')],
    'env APP_TOKEN',
  ],
  ['an entry from a ConfigMap', [from('app')], [fromMap(false)], 'env TOKEN'],
  ['an entry from another Secret', [from('app')], [ref('TOKEN', 'old', 'key')], 'env TOKEN old/key'],
  ['a second entry of the same name', [], [ref('KEY', 'app', 'TOKEN'), plain('KEY')], 'env KEY'],
  ['a later Secret', [from('app'), from('old', 'TO'), from('other', 'X_')], [], 'envFrom TOKEN old/KEN'],
  ['an earlier Secret', [from('old'), from('app')], [], ''],
  ['an earlier entry of the same name', [], [plain('KEY'), ref('KEY', 'app', 'TOKEN')], ''],
  ['a reference to the same key', [from('app'), from('old')], [ref('TOKEN', 'app', 'TOKEN')], ''],
  ['an entry that expands a variable', [from('app')], [plain('TOKEN', 'Bearer $(TOKEN)')], ''],
  ['an optional Secret', [from('app')], [ref('TOKEN', 'old', 'key', true)], ''],
  ['an optional ConfigMap', [from('app')], [fromMap(true)], ''],
  ['a later ConfigMap', [from('app'), { configMapRef: { name: 'map' } }], [], ''],
  ['a swap of names', [from('app')], [ref('TOKEN', 'app', 'ADMIN'), ref('ADMIN', 'app', 'TOKEN')], ''],
])('the key TOKEN of the Secret app, and %s', (_, envFrom, env, expected) => {
  const found = findOverrides(cached(envFrom, env), 'app', 'TOKEN').map(({ through, variable, by }) =>
    [through, variable, ...(by ? [`${by.secret}/${by.key}`] : [])].join(' '),
  );
  expect(found.join()).toBe(expected);
});

test('a literal value isn’t cached', () => {
  expect(JSON.stringify(cached([from('app')], [plain('TOKEN')]))).not.toContain('a-literal-value');
});
