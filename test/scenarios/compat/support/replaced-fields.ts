/* The stored fields that the current schemas no longer have, and those that are now written under another name. */
import { breakingChanges, type JsonSchema } from './json-schema.ts';

/** `upgrade.ts` moves the items of these lists to another one, whose schema then checks them. */
const moved = /^\.(?:faultIncidents|thawedInClusters)\[\]/;

/** These had no effect in 0.10.0. */
const unused = /(?:\.isProbed|^\.recording|\.reason\.entry)$/;

export function lostFields(before: JsonSchema, after: JsonSchema): readonly string[] {
  return breakingChanges(before, after, (path) => moved.test(path) || unused.test(path));
}

export function withoutUnusedFields(sample: unknown): object {
  return JSON.parse(JSON.stringify(sample), function (key, value) {
    const isOfReason = 'code' in this && key === 'entry';
    return isOfReason || key === 'isProbed' || key === 'recording' ? undefined : value;
  });
}

const currentNames: Readonly<Record<string, readonly string[]>> = {
  doing: ['activity'],
  wrong: ['problem'],
  words: ['text', 'title'],
  says: ['description'],
  turn: ['switchState'],
  healing: ['resync'],
  isUnstaged: ['ignoresRolloutOrder'],
};

const olderValues = ['unprovable', 'unsure', 'unproven'];

/** A freeze keeps a renamed field's first name, so that releases can be compared. The release also reads the current one. */
export function withCurrentNames(schema: JsonSchema): JsonSchema {
  return JSON.parse(JSON.stringify(schema), (_key, part) => {
    if (Array.isArray(part?.enum) && part.enum.some((each: string) => olderValues.includes(each)))
      return {
        ...part,
        enum: [...new Set([...part.enum, part.enum.includes('unproven') ? 'unverified' : 'unverifiable'])],
      };
    if (part?.type !== 'object') return part;
    const renamed = Object.keys(part.properties ?? {}).filter((name) => Object.hasOwn(currentNames, name));
    const allOf = renamed.map((older) => ({
      anyOf: [older, ...(currentNames[older] ?? [])].map((name) => ({
        properties: { [name]: part.properties[older] },
        required: part.required?.includes(older) ? [name] : [],
      })),
    }));
    const required = part.required?.filter((name: string) => !renamed.includes(name));
    return renamed.length === 0 ? part : { ...part, required, allOf };
  });
}
