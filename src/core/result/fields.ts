/** The building blocks of the result's schema. Each takes the description that the reference page shows. */

import { z } from 'zod';

export const text = (description: string): z.ZodString => z.string().describe(description);

export const integer = (description: string): z.ZodInt => z.int().describe(description);

export const flag = (description: string): z.ZodBoolean => z.boolean().describe(description);

export function texts(description: string): z.ZodReadonly<z.ZodArray<z.ZodString>> {
  return z.array(z.string()).readonly().describe(description);
}

export function listOf<Shape extends z.ZodRawShape>(
  description: string,
  shape: Shape,
): z.ZodReadonly<z.ZodArray<z.ZodObject<Shape, z.core.$strict>>> {
  return z.array(z.strictObject(shape)).readonly().describe(description);
}

export const vaultName = text(
  'Name of the Vault server. Only present if Chatelaine is configured with several clusters or KV mounts',
).optional();
