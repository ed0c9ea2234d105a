/* The stored fields that the current schemas no longer have. */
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
