import { expect, test } from 'vitest';
import { growYaml } from '../../../../../src/features/init/site/grow-yaml.ts';

const grow = (text: string, worker: object) =>
  growYaml(text, { documentIndex: 0, keys: ['values'] }, { worker });

const [a, b] = [{ path: 'a' }, { path: 'b' }];

test.each<[string, string, object, string]>([
  ['no worker', 'config: {} # mine', { enabled: true }, 'config: {} # mine\nworker:\n  enabled: true'],
  [
    'a worker that is off, with an empty list',
    'worker:\n  enabled: false # later\n  checks: []\nreplicas: 1',
    { enabled: true, checks: [a] },
    'worker:\n  enabled: true # later\n  checks:\n    - { path: a }\nreplicas: 1',
  ],
  [
    'a map in flow style',
    'worker: { enabled: true }',
    { enabled: true, checks: [a] },
    'worker:\n  enabled: true\n  checks:\n    - { path: a }',
  ],
  [
    'lists that end at the same line',
    'worker:\n  issuers:\n    # ours\n    - name: x\n      entries:\n        - path: a # first',
    {
      issuers: [
        { name: 'x', entries: [a, b] },
        { name: 'y', entries: [a] },
      ],
      checks: [a, b],
    },
    'worker:\n  issuers:\n    # ours\n    - name: x\n      entries:\n        - path: a # first\n        - { path: b }\n    - name: "y"\n      entries:\n        - { path: a }\n  checks:\n    - { path: a }\n    - { path: b }',
  ],
  [
    'an issuer in flow style',
    'worker:\n  issuers:\n    - { name: x, entries: [{ path: a }] }',
    { issuers: [{ name: 'x', entries: [a, b] }] },
    'worker:\n  issuers:\n    - { name: x, entries: [ { path: a }, { path: b } ] }',
  ],
])('adds to %s', (_what, before, worker, after) => {
  const file = (text: string) => `values:\n${text.replace(/^/gm, '  ')}\n`;
  expect(grow(file(before), worker)).toBe(file(after));
});

test.each([
  ['lose a comment', 'values:\n  worker:\n    checks: [\n      { path: a } # mine\n    ]\n'],
  ['change an alias too', 'values:\n  worker:\n    checks: &all\n      - path: a\nother: *all\n'],
])('gives up if it would %s', (_what, text) => {
  expect(grow(text, { checks: [a, b] })).toBeUndefined();
});
