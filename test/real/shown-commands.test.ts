import { execFile } from 'node:child_process';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type CommandCase, commandCases } from './command-cases.ts';
import { chart, runHelm, sampleValues } from './servers/chart.ts';
import { programPath } from './servers/locate.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { startEmptyRaft } from './servers/raft-vault.ts';
import { encrypt, makeAgeKey } from './servers/sops.ts';
import { until } from './servers/until.ts';
import { healthOf } from './servers/vault.ts';
import { useClusterWith } from './use-cluster-with.ts';

/* Runs the commands that the bot suggests, exactly as shown, in a checkout of the repository. */

const run = promisify(execFile);
const repository = join(import.meta.dirname, '../..');
const manifests = join(repository, 'manifests');

const cluster = useClusterWith({ flux: true, certManager: true });
let processes: Processes;
const env: Record<string, string> = {};

beforeAll(async () => {
  const { folder, vault } = cluster();
  const programs = join(folder, 'programs');
  await mkdir(programs);
  for (const name of ['helm', 'kubectl', 'bao', 'sops'])
    await symlink(await programPath(name), join(programs, name));
  Object.assign(env, {
    PATH: `${programs}:${process.env['PATH']}`,
    HOME: folder,
    KUBECONFIG: join(folder, 'admin.kubeconfig'),
    BAO_ADDR: vault.address,
    BAO_TOKEN: vault.rootToken,
    SOPS_DISABLE_VERSION_CHECK: '1',
  });
  // The chart's objects already exist, so Helm must adopt them.
  const isHelm3 = (await type('helm version --short')).startsWith('v3.');
  const install = [
    'upgrade',
    '--install',
    '--take-ownership',
    // Helm 4 uses server-side apply, which refuses to change fields that Flux owns.
    ...(isHelm3 ? [] : ['--force-conflicts']),
    'chatelaine',
    chart,
    '--namespace',
    'chatelaine',
  ];
  await runHelm([...install, '--kubeconfig', env['KUBECONFIG'] ?? ''], await sampleValues());
  await type(prepareCluster);
  await prepareSops(folder);
  await writeFile(join(folder, 'api-server.crt'), cluster().ca);
  processes = await openProcesses();
  const replicas = await startEmptyRaft(processes, join(manifests, 'vault', 'server.hcl'));
  for (const [at, { address }] of replicas.entries()) env[`RAFT_${at}`] = address;
});
afterAll(() => processes?.stop());

/** The objects that some commands refer to, including the pods that controllers would create. */
const prepareCluster = `
kubectl create -f - <<'END'
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps, namespace: flux-system}
spec: {interval: 1h, prune: false, suspend: true, sourceRef: {kind: GitRepository, name: apps}}
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: apps, namespace: flux-system}
spec: {interval: 1h, suspend: true, url: https://git.example.org/apps}
---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata: {name: app, namespace: default}
spec:
  secretStoreRef: {kind: ClusterSecretStore, name: vault}
  data: [{secretKey: key, remoteRef: {key: kv/data/media/app, property: key}}]
END
kubectl create -f - <<'END'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: helmreleases.helm.toolkit.fluxcd.io}
spec:
  group: helm.toolkit.fluxcd.io
  scope: Namespaced
  names: {kind: HelmRelease, plural: helmreleases, singular: helmrelease}
  versions:
    - name: v2
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
END
kubectl wait --for=condition=established crd/helmreleases.helm.toolkit.fluxcd.io
until kubectl get helmreleases; do sleep 0.2; done
echo '{"apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease", "metadata": {"name": "app"}}' | kubectl create -f -
kubectl create job asked --image=none
uid=$(kubectl get job asked -o 'jsonpath={.metadata.uid}')
kubectl run asked --image=none --labels="batch.kubernetes.io/controller-uid=$uid"
bao kv put -mount=kv -cas=0 media/app key=value
bao kv delete -mount=kv media/app
`;

async function prepareSops(folder: string): Promise<void> {
  const first = await makeAgeKey();
  env['SOPS_AGE_KEY'] = first.identity;
  env['SOPS_FOLDER'] = join(folder, 'sops');
  await mkdir(env['SOPS_FOLDER']);
  const rules = `creation_rules:\n  - age: ${first.recipient}\n`;
  await writeFile(join(env['SOPS_FOLDER'], '.sops.yaml'), rules);
  const secret = 'apiVersion: v1\nkind: Secret\nmetadata: {name: a}\nstringData: {key: value}\n';
  const text = await encrypt(folder, first.recipient, secret);
  await writeFile(join(env['SOPS_FOLDER'], 'secret.sops.yaml'), text);
}

/** Runs a command, answering its prompts in a terminal. Returns all output. */
async function type(command: string, answer?: string): Promise<string> {
  const cwd = /^sops|\| sops/.test(command) ? (env['SOPS_FOLDER'] ?? '') : repository;
  const shell = ['bash', '--norc', '-euo', 'pipefail', '-c', command];
  const inTerminal = ['script', '-qec', 'bash --norc -euc "$TYPED"', '/dev/null'];
  const [program = '', ...args] = answer === undefined ? shell : inTerminal;
  const work = run(program, args, { cwd, env: { ...env, ...addressesFor(command), TYPED: command } });
  work.child.stdin?.end(answer === undefined ? '' : `${answer}\n`);
  const { stdout, stderr } = await work;
  return stdout + stderr;
}

/** An environment that is logged in to this Vault. */
function addressesFor(command: string): Record<string, string> {
  return command.startsWith('bao operator')
    ? { BAO_ADDR: env['RAFT_0'] ?? '', BAO_TOKEN: env['RAFT_TOKEN'] ?? '' }
    : {};
}

/** The command as a user would type it. */
function typedOut(shown: string, { instead = {} }: CommandCase, fill: readonly string[]): string {
  const parts = shown.split('${}');
  const filled = parts.map((part, at) => part + withNames(fill[at] ?? '')).join('');
  return Object.entries(instead).reduce((text, [word, name]) => text.replace(word, name), filled);
}

function withNames(text: string): string {
  return text.replace(/^\$(\w+)$/, (_, name: string) => env[name] ?? '');
}

const cases = Object.entries(commandCases).filter(([, { runBy }]) => runBy === undefined);

test.each(cases)('%s', async (shown, how) => {
  for (const fill of how.fill ?? [[]]) {
    const command = typedOut(shown, how, fill);
    for (const answer of how.typed ?? [undefined]) {
      const typing = type(command, answer === undefined ? undefined : withNames(answer));
      if (how.fails === undefined) noteShares(await typing);
      else await expect(typing).rejects.toThrow(how.fails);
    }
  }
  // The node can't serve requests until it is the leader.
  if (shown.startsWith('bao operator unseal'))
    await until(async () => (await healthOf(env['RAFT_0'] ?? '')) === 200, { what: 'it to be active' });
});

test('helm can still upgrade and uninstall objects that the doctor’s command has repaired', async () => {
  const repair = Object.keys(commandCases).find((each) => each.startsWith('helm get manifest')) ?? '';
  const replicas = 'kubectl get deploy/chatelaine -n chatelaine -o jsonpath={.spec.replicas}';
  await type(
    'kubectl delete clusterrole chatelaine && kubectl scale deploy/chatelaine -n chatelaine --replicas=0',
  );
  await type(repair.replace('${}', 'chatelaine'));
  expect(await type(replicas)).toBe('2');
  await type('kubectl get clusterrole chatelaine');
  // The test cluster's own field manager shares the original Deployment, so let the repair recreate it.
  await type('kubectl delete deploy/chatelaine -n chatelaine');
  await type(repair.replace('${}', 'chatelaine'));
  await type(`helm upgrade chatelaine ${chart} -n chatelaine --reuse-values --set replicas=3,image.tag=next`);
  expect(await type(replicas)).toBe('3');
  await type(repair.replace('${}', 'chatelaine'));
  await type('helm uninstall chatelaine -n chatelaine');
  expect(await type('kubectl get clusterrole chatelaine --ignore-not-found')).toBe('');
});

function noteShares(printed: string): void {
  const rootToken = /Initial Root Token: (\S+)/.exec(printed)?.[1];
  if (rootToken !== undefined) env['RAFT_TOKEN'] = rootToken;
  for (const [, at, share = ''] of printed.matchAll(/Unseal Key (\d): (\S+)/g))
    env[`SHARE_${Number(at) - 1}`] = share;
}
