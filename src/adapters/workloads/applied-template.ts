/** Reads from a Deployment's last applied manifest whether applying it again would remove the restart annotation. */

import { z } from 'zod';
import { restartAnnotation } from '../clients/kubernetes/api.ts';

const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';

const Applied = z.object({
  spec: z.object({
    template: z.object({
      metadata: z.object({ annotations: z.union([z.null(), z.object({ [restartAnnotation]: z.string() })]) }),
    }),
  }),
});

/**
 * A client-side apply leaves other annotations alone, unless the manifest has `annotations: null`, which is what an
 * empty key in YAML means. A manifest that sets the restart annotation itself resets it too.
 */
export function resetsRestartAnnotation(annotations: Readonly<Record<string, string>> = {}): boolean {
  const manifest = annotations[lastApplied] ?? '';
  // Nearly every manifest is ruled out without parsing it.
  if (!manifest.includes('"annotations":null') && !manifest.includes(restartAnnotation)) return false;
  try {
    return Applied.safeParse(JSON.parse(manifest)).success;
  } catch {
    return false;
  }
}
