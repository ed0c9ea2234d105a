/** An issuer's settings. They come from the chart and the admin Secret, never from the bot. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { VaultMount, VaultPath } from '../../core/names/names.ts';
import { changeStepSchema, httpTestFields } from '../../core/presets/fields.ts';
import { SecretValue } from '../../core/secret-value.ts';
import { trimEndSlashes } from '../../core/text.ts';
import { parseTypedDuration } from '../../core/typed-time.ts';
import { WorkerError } from '../error.ts';

/** Helm renders a missing value as an empty string or as null. */
const OptionalText = z
  .string()
  .nullish()
  .transform((text) => text || undefined);

const Milliseconds = z
  .string()
  .transform((text): unknown => parseTypedDuration(text))
  .pipe(z.object({ ms: z.number() }))
  .transform(({ ms }) => ms);

const Entry = z
  .object({
    vault: z.string(),
    mount: VaultMount,
    path: VaultPath,
    secretKey: z.string().min(1),
    idKey: OptionalText,
    identity: z.string().min(1),
    initialId: OptionalText,
    lifetime: OptionalText.pipe(Milliseconds.optional()),
  })
  .transform(({ lifetime, ...entry }) => ({ ...entry, lifetimeMs: lifetime }));

export type EntrySettings = z.infer<typeof Entry>;

export const IssuerSettings = z.object({
  name: z.string().min(1),
  type: z.string(),
  url: OptionalText,
  options: z.record(z.string(), z.string()).default({}),
  caCertificates: OptionalText,
  credentialDirectory: z.string().default(''),
  /** The directory that the worker shares with a custom issuer's container. */
  callDirectory: OptionalText,
  secretName: OptionalText,
  ...httpTestFields(),
  change: z.array(changeStepSchema()).optional(),
  entries: z.array(Entry),
});

export type IssuerSettings = z.infer<typeof IssuerSettings>;

export const IssuerUrl = z.url({ protocol: /^https?$/ }).overwrite(trimEndSlashes);

/** Throws invalid-settings unless the setting matches. */
export function requireSetting<Parsed>(schema: z.ZodType<Parsed>, setting: unknown): Parsed {
  const result = schema.safeParse(setting);
  if (!result.success) throw new WorkerError('invalid-settings');
  return result.data;
}

/** Reads one key of the admin Secret. A Secret that was created from a file often ends with a line break. */
export function readAdminKey({ credentialDirectory }: IssuerSettings, key: string): SecretValue {
  try {
    const text = readFileSync(join(credentialDirectory, key), 'utf8').replace(/\r?\n$/, '');
    return new SecretValue(z.string().min(1).parse(text));
  } catch {
    throw new WorkerError('admin-missing');
  }
}

/** When a credential that starts to work at `now` should expire, in whole seconds. */
export function expiryAfter(now: number, { lifetimeMs }: EntrySettings): string | undefined {
  return lifetimeMs === undefined ? undefined : new Date(now + lifetimeMs).toISOString().replace(/\.\d+/, '');
}
