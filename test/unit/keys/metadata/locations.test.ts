import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KeyName } from '../../../../src/core/names/names.ts';
import type { CustomMetadata } from '../../../../src/keys/metadata/lists.ts';
import {
  type Location,
  locations,
  locationsPatch,
  readLocations,
} from '../../../../src/keys/metadata/locations.ts';

const current = 'chatelaine-locations';
const legacy = 'chatelaine-natures';
const marks = 'chatelaine-encryption-keys';

function locationOf(custom: CustomMetadata, name = 'a'): string | undefined {
  return readLocations({ custom }, [KeyName.parse(name)]).get(name);
}

function withLocation(custom: CustomMetadata, name: string, location: Location): CustomMetadata {
  const merged = { ...custom, ...locationsPatch({ custom }, new Map([[KeyName.parse(name), location]])) };
  return Object.fromEntries(
    Object.entries(merged).filter((entry): entry is [string, string] => entry[1] !== null),
  );
}

describe('reading locations', () => {
  test('a key inside an object that is not a secret may still be one', () => {
    expect(locationOf(withLocation({}, 'smtp', 'not-secret'), 'smtp.password')).toBeUndefined();
  });

  test.each<[CustomMetadata, string | undefined]>([
    [{ [legacy]: 'a=self-contained' }, 'vault-only'],
    [{ [legacy]: 'a=two-sided' }, 'shared'],
    [{ [legacy]: 'a=external' }, 'external'],
    [{ [legacy]: 'a=external', [current]: 'a=vault-only' }, 'external'],
    [{ [legacy]: 'a=self-contained', [current]: 'a=shared' }, 'shared'],
    [{ [current]: 'a=external,a=vault-only' }, 'external'],
    [{ [current]: 'b=shared, a = external' }, 'external'],
    [{ [current]: 'a=vault-only', [marks]: 'a=yes' }, 'encryption-key'],
    [{ [current]: 'a=vault-only', [marks]: 'a=maybe' }, 'unreadable'],
    [{ [current]: 'a=in-hsm' }, 'unreadable'],
    [{ [legacy]: 'a=in-hsm', [current]: 'a=vault-only' }, 'unreadable'],
    [{ [legacy]: 'a=vault-only' }, 'unreadable'],
    [{ [legacy]: 'b=external;a=two-sided' }, 'unreadable'],
    [{ [current]: 'a=not-secret,a=external' }, 'not-secret'],
    [{ [current]: 'a' }, 'unreadable'],
    [{ [current]: '{"a":"external"}' }, 'unreadable'],
    [{ [current]: 'b=shared;a=external' }, 'unreadable'],
    [{ [current]: 'b=in-hsm' }, undefined],
  ])('%j gives %s', (custom, expected) => {
    expect(locationOf(custom)).toBe(expected);
  });

  test('a nested key inherits its object’s restrictions, but not its permission to rotate', () => {
    expect(locationOf({ [current]: 'smtp=external' }, 'smtp.password')).toBe('external');
    expect(locationOf({ [current]: 'smtp=vault-only' }, 'smtp.password')).toBeUndefined();
  });

  test('marking an object as an encryption key overrides earlier answers for its keys, until one is confirmed', () => {
    const custom = withLocation({ [current]: 'crypto.key=vault-only' }, 'crypto', 'encryption-key');
    expect(locationOf(custom, 'crypto.key')).toBe('encryption-key');
    expect(locationOf({ ...custom, [marks]: 'crypto=yes,crypto.key=no' }, 'crypto.key')).toBe('vault-only');
  });
});

describe('writing locations', () => {
  test('the last answer for each key counts, whatever was stored before', async () => {
    const answer = fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.constantFrom(...locations));
    await fc.assert(
      fc.property(fc.array(answer, { minLength: 1 }), (answers) => {
        let custom: CustomMetadata = {
          [legacy]: 'a=external,b=in-hsm',
          [current]: 'c,a:b',
          [marks]: 'c=maybe',
        };
        for (const [name, location] of answers) custom = withLocation(custom, name, location);
        for (const [name, location] of new Map(answers)) expect(locationOf(custom, name)).toBe(location);
      }),
    );
  });

  test('keeps entries that it can’t read', () => {
    expect(withLocation({ [current]: 'b=in-hsm,c:external' }, 'a', 'shared')).toEqual({
      [current]: 'b=in-hsm,c:external,a=shared',
    });
  });

  test('removes only the saved key’s entry from the old list', () => {
    expect(withLocation({ [legacy]: 'a=self-contained,b=two-sided' }, 'a', 'encryption-key')).toEqual({
      [legacy]: 'b=two-sided',
      [marks]: 'a=yes',
    });
  });
});
