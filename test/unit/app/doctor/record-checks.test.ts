import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { recordChecks } from '../../../../src/app/doctor/record-checks.ts';
import { isOptionalKind } from '../../../../src/engine/records/records.ts';

test('the doctor knows every kind of record that the source declares', () => {
  const root = new URL('../../../../src/', import.meta.url);
  const declared = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap((path) => [
      ...readFileSync(new URL(path, root), 'utf8').matchAll(/name: '([\w-]+)',\s+schema:/g),
    ])
    .map(([, name]) => name);
  expect(new Set(recordChecks(undefined).map(({ name }) => name))).toEqual(new Set(declared));
});

// Never add a kind that records an open leak, a freeze or a hold.
test('an older release may ignore only these kinds of record', () => {
  expect(
    recordChecks(undefined)
      .map(({ name }) => name)
      .filter(isOptionalKind),
  ).toEqual([
    'optional-incident-restarts',
    'optional-incident-members',
    'optional-incident-references',
    'optional-new-mounts',
    'optional-open-result',
    'optional-failed-replacement',
    'optional-last-readers',
    'optional-orphaned-secret',
    'optional-unapproved-merge',
    'optional-closed-file-leaks',
    'optional-write',
  ]);
});
