/** Finds the Secrets from which an ExternalSecret takes templates. Their contents end up in its own Secret. */

import { z } from 'zod';
import { boundedText, listOf } from '../../clients/kubernetes/fields.ts';
import { maxReferences, type SecretTemplate } from './template.ts';

export interface TemplateSecret {
  readonly name: string;
  /** Absent if it may read any key. */
  readonly keys?: readonly string[];
}

const FromSecret = z.object({
  secret: z.object({ name: boundedText(), items: listOf(z.object({ key: boundedText() })) }),
});

const maxKeys = 20;

export function templateSecretsOf(template: SecretTemplate | undefined): {
  readonly templateSecrets?: readonly TemplateSecret[];
} {
  const templateSecrets = (template?.templateFrom ?? [])
    .flatMap((entry) => FromSecret.safeParse(entry).data?.secret ?? [])
    .slice(0, maxReferences)
    .map(({ name, items }) =>
      items.length > maxKeys ? { name } : { name, keys: items.map(({ key }) => key) },
    );
  return templateSecrets.length === 0 ? {} : { templateSecrets };
}
