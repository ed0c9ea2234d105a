import { expect, test } from 'vitest';
import { z } from 'zod';
import { seedSynthetic } from '../../../../../playground/kubernetes/seed-synthetic.ts';
import { Conditions } from '../../../../../src/adapters/clients/kubernetes/fields.ts';
import { parseManifest } from '../../../../../src/adapters/clients/kubernetes/parse-manifest.ts';
import { ReadingSpec } from '../../../../../src/adapters/external-secrets/external-secret.ts';
import { Ownership } from '../../../../../src/adapters/flux/ownership.ts';
import { ResourceName } from '../../../../../src/core/names/names.ts';

/** Copies of a value, in each of which one field is missing, too long or of another type. */
function damaged(value: unknown): readonly unknown[] {
  const fields = typeof value === 'object' ? Object.entries(value ?? {}) : [];
  const inside = fields.flatMap(([key, field]) =>
    damaged(field).map((each) => Object.assign(Array.isArray(value) ? [] : {}, value, { [key]: each })),
  );
  return [undefined, null, 7, 'X'.repeat(3_000), ...inside];
}

test('an object is read in the same way, however many came before it', () => {
  const schema = z.object({
    metadata: Ownership.extend({ name: ResourceName }),
    spec: ReadingSpec,
    status: z.object({ conditions: Conditions }),
  });
  const [valid] = seedSynthetic(1).objects;
  for (let count = 0; count < 200; count += 1) parseManifest(schema, valid);
  for (const object of damaged(valid)) {
    const { success, data } = schema.safeParse(object);
    if (success) expect(parseManifest(schema, object)).toStrictEqual(data);
    else expect(() => parseManifest(schema, object)).toThrow(z.ZodError);
  }
});
