/** Finds the Jobs that Reloader deletes and runs again when a Secret changes, even if they have finished. */

import { z } from 'zod';
import type { QualifiedNamespace } from '../../core/names/names.ts';
import type { ValueLocations } from '../../core/ports/other-holders.ts';
import { listOf, StringMap } from '../clients/kubernetes/fields.ts';
import { PodSpec, secretReferencesOf } from '../workloads/pod-spec.ts';
import { isRestartedByReloader, reloaderSettings } from '../workloads/reloader.ts';
import type { HoldersContext } from './context.ts';
import type { HolderSource } from './list-holders.ts';

const Job = z.object({
  metadata: z.object({ annotations: StringMap, ownerReferences: listOf(z.object({ kind: z.string() })) }),
  spec: z.object({
    template: z.object({ metadata: z.object({ annotations: StringMap }).prefault({}), spec: z.unknown() }),
  }),
});

export function reloadedJobSource(
  context: HoldersContext,
  namespace: QualifiedNamespace,
  locations: ValueLocations,
): HolderSource {
  const secrets = locations.secrets.filter((each) => each.namespace === namespace);
  return {
    kind: 'Job',
    namespace,
    inspect(object) {
      const { metadata, spec } = Job.parse(object);
      const settings = reloaderSettings(metadata.annotations, spec.template.metadata.annotations);
      // A CronJob is named itself. Its Jobs come and go, which would change a plan before it is confirmed.
      if (settings === undefined || metadata.ownerReferences.some(({ kind }) => kind === 'CronJob'))
        return undefined;
      const used = secretReferencesOf(PodSpec.parse(spec.template.spec)).filter(
        ({ use, isUnmounted }) => use !== 'image pull' && !isUnmounted,
      );
      const isRerun = secrets.some(({ name }) =>
        isRestartedByReloader(settings, {
          name,
          mounted: used.some(({ secret }) => secret === name),
          annotations: context.secrets.annotationsOf(namespace, name),
        }),
      );
      return isRerun ? { reason: { code: 'rerun-by-reloader' } } : undefined;
    },
  };
}
