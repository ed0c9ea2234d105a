/** Builds the objects for tests about other holders, and searches a mock cluster for them. */

import { VaultPath } from '../../../../src/core/names/names.ts';
import type { SecretLocation } from '../../../../src/core/ports/other-holders.ts';
import { call, name, type TestCluster } from '../cluster.ts';

/** A pod spec that reads one key of a Secret as an environment variable. */
export function podUsing(secret: string, key = 'api-key') {
  const env = [{ name: 'KEY', valueFrom: { secretKeyRef: { name: secret, key } } }];
  return { containers: [{ name: 'app', image: 'example/app:1', env }] };
}

export function deployment(at: string, spec: object, { metadata = {}, annotations = {} } = {}) {
  const labels = { app: name(at).name };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { ...name(at), ...metadata },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels, annotations }, spec } },
  };
}

export function ownedBy(apiVersion: string, kind: string, owner: string) {
  return { ownerReferences: [{ apiVersion, kind, name: owner, uid: `uid-of-${owner}`, controller: true }] };
}

/** The ExternalSecret spec that puts these annotations on its Secret. */
export function annotating(annotations: Record<string, string>) {
  return { target: { template: { metadata: { annotations } } } };
}

/** Searches for the holders of `api-key` in the Secret and the Vault path media/jellyfin. */
export function search({ adapter }: TestCluster, secret: Partial<SecretLocation> = {}, own = call()) {
  const secrets = [{ ...name('media/jellyfin'), keys: ['api-key'], ...secret }];
  return adapter.workloads.otherHolders({ secrets, paths: [VaultPath.parse('media/jellyfin')] }, own);
}

export async function namesFound(cluster: TestCluster, secret?: Partial<SecretLocation>) {
  return (await search(cluster, secret)).map((each) => `${each.kind} ${each.namespace}/${each.name}`);
}
