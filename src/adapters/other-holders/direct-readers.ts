/**
 * Finds the objects that read a Vault path without External Secrets: through the Agent Injector, the Secrets Store CSI
 * driver or Vault Secrets Operator. Their Vault URL isn't compared, because it is usually set in the tool's own
 * installation.
 */

import { posix } from 'node:path';
import { z } from 'zod';
import type { UnverifiableHolder, ValueLocations } from '../../core/ports/other-holders.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { AgentReads } from '../workloads/vault-agent.ts';
import type { HoldersContext } from './context.ts';
import type { HolderSource } from './list-holders.ts';

/**
 * Whether a Vault request path reads one of the given KV paths or database roles. The request path may start with a
 * Vault namespace, and may omit `data/`.
 */
export function readsLocation(
  request: string,
  mount: string,
  { paths = [], roles = [] }: ValueLocations,
): boolean {
  const [withoutQuery = ''] = request.trim().split('?', 1);
  const read = posix.resolve('/', withoutQuery);
  return (
    paths.some((path) => read.endsWith(`/${mount}/data/${path}`) || read === `/${mount}/${path}`) ||
    roles.some((role) => read.endsWith(`/${credentialsPath(role)}`))
  );
}

/**
 * Explains why a pod with an injected Vault agent may have the value, or returns undefined. If the bot can't tell
 * which paths the agent reads, it reports the pod only if a Secret in the same namespace has the value. Otherwise a
 * single such pod anywhere would make every rotation unverifiable.
 */
export function explainAgent(
  { mount }: HoldersContext,
  { namespace, agent }: { readonly namespace: string; readonly agent?: AgentReads | undefined },
  locations: ValueLocations,
): Reason | undefined {
  if (agent?.paths.some((path) => readsLocation(path, mount, locations)) === true)
    return { code: 'agent-reads' };
  return agent?.isIncomplete === true && locations.secrets.some((each) => each.namespace === namespace)
    ? { code: 'agent-may-read' }
    : undefined;
}

export function agentWorkloads(
  context: HoldersContext,
  locations: ValueLocations,
): readonly UnverifiableHolder[] {
  return context.workloads.withAgent().flatMap(({ workload, agent }) => {
    const reason = explainAgent(context, { namespace: workload.namespace, agent }, locations);
    return reason === undefined ? [] : { ...workload, reason };
  });
}

const ProviderClass = z.object({
  spec: z
    .object({
      provider: z.string().default(''),
      parameters: z.object({ objects: z.string().default('') }).prefault({}),
    })
    .prefault({}),
});

/** `parameters.objects` is a list in YAML or JSON. */
const secretPath = /secretPath["']?\s{0,80}:[\s>|+-]{0,200}["']?([^\s"',}]+)/g;

const OperatorSecret = z.object({ spec: z.object({ mount: z.string().default(''), path: z.string() }) });

export function directReaderSources(
  { mount }: HoldersContext,
  locations: ValueLocations,
): readonly HolderSource[] {
  const { paths = [], roles = [] } = locations;
  const inspectClass: HolderSource['inspect'] = (object) => {
    const { provider, parameters } = ProviderClass.parse(object).spec;
    if (provider !== 'vault' && provider !== 'openbao') return undefined;
    const reads = [...parameters.objects.matchAll(secretPath)];
    if (!reads.some(([, path = '']) => readsLocation(path, mount, locations))) return undefined;
    return {
      reason: { code: 'csi-driver-reads' },
    };
  };
  const inspectOperator: HolderSource['inspect'] = (object) => {
    const { spec } = OperatorSecret.parse(object);
    if (!readsLocation(`${spec.mount}/${spec.path}`, mount, locations)) return undefined;
    return {
      reason: { code: 'secrets-operator-reads' },
    };
  };
  if (paths.length + roles.length === 0) return [];
  return [
    { kind: 'SecretProviderClass', inspect: inspectClass },
    ...(paths.length > 0 ? [{ kind: 'VaultStaticSecret', inspect: inspectOperator } as const] : []),
    ...(roles.length > 0
      ? [{ kind: 'HashiCorp VaultDynamicSecret', inspect: inspectOperator } as const]
      : []),
  ];
}
