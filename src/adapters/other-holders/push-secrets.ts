/** Finds the PushSecrets that copy a Secret to another secret store, or that write a path. */

import { z } from 'zod';
import type { QualifiedNamespace } from '../../core/names/names.ts';
import type { ValueLocations } from '../../core/ports/other-holders.ts';
import { readsAnyKey } from '../../core/ports/workloads.ts';
import { listOf } from '../clients/kubernetes/fields.ts';
import type { HolderSource } from './list-holders.ts';

const PushSecret = z.object({
  spec: z.object({
    selector: z.object({ secret: z.object({ name: z.string().optional() }).optional() }),
    data: listOf(z.object({ match: z.object({ secretKey: z.string().default('') }) })),
    dataTo: z.unknown().optional(),
    template: z.unknown().optional(),
  }),
});

export function pushSecretSource(namespace: QualifiedNamespace, { secrets }: ValueLocations): HolderSource {
  return {
    kind: 'PushSecret',
    namespace,
    inspect(object) {
      const { selector, data, dataTo, template } = PushSecret.parse(object).spec;
      // A PushSecret that selects no Secret pushes the output of a generator, so it can't copy the value.
      if (selector.secret === undefined) return undefined;
      const { name } = selector.secret;
      const keys = data.map(({ match }) => match.secretKey);
      const isWhole = (dataTo ?? template) != null || keys.length === 0 || keys.includes('');
      const isPushed = secrets.some(
        (secret) =>
          secret.namespace === namespace &&
          (!name || secret.name === name) &&
          readsAnyKey(isWhole ? {} : { keys }, secret.keys),
      );
      if (!isPushed) return undefined;
      return { reason: { code: 'pushes-secret', isByLabel: !name } };
    },
  };
}

const PushedKeys = z.object({
  spec: z.object({
    data: listOf(z.object({ match: z.object({ remoteRef: z.object({ remoteKey: z.string() }) }) })),
  }),
});

/** It ignores the store, and a key may start with the mount. So it can also find a PushSecret for another Vault. */
export function pathWriterSources({ writtenPaths = [] }: ValueLocations): readonly HolderSource[] {
  const inspect: HolderSource['inspect'] = (object) => {
    const keys = PushedKeys.safeParse(object).data?.spec.data.map(
      ({ match }) => `/${match.remoteRef.remoteKey}`,
    );
    const path = writtenPaths.find((each) => keys?.some((key) => key.endsWith(`/${each}`)));
    return path && { reason: { code: 'pushes-to-path', path } };
  };
  return writtenPaths.length === 0 ? [] : [{ kind: 'PushSecret', inspect }];
}
