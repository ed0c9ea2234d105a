/** Runs a real Kubernetes node: containerd, the kubelet, and the scheduler that sends pods to it. */

import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Api } from '../api.ts';
import { condaFolder } from '../conda.ts';
import { targetNamed } from '../locate.ts';
import type { Processes } from '../processes.ts';
import { until } from '../until.ts';
import { addBusybox, images, importImage } from './images.ts';
import { nodeName, podNetwork } from './isolate.ts';
import { runtimeFolder, runtimeProgram } from './runtime.ts';

const run = promisify(execFile);

/** Starts containerd, and gives it the standard images. */
export async function startContainerd(processes: Processes): Promise<void> {
  const at = (name: string): string => join(processes.folder, name);
  const { bridge, subnet } = podNetwork;
  const plugin = { type: 'bridge', bridge, isDefaultGateway: true, ipam: { type: 'host-local', subnet } };
  await mkdir(at('cni'));
  await writeFile(
    at('cni/pods.conflist'),
    JSON.stringify({ cniVersion: '1.0.0', name: 'pods', plugins: [plugin] }),
  );
  await writeFile(at('runc'), runcWithoutCgroups(), { mode: 0o755 });
  await writeFile(
    at('containerd.toml'),
    `version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "${at('opt')}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${images.pause}"
disable_apparmor = true
restrict_oom_score_adj = true
cni = { bin_dir = "${join(runtimeFolder(), 'usr/lib/cni')}", conf_dir = "${at('cni')}" }
`,
  );
  const program = runtimeProgram('containerd');
  const { check } = processes.start({
    name: 'containerd',
    program,
    args: ['--config', at('containerd.toml')],
    env: {
      PATH: [processes.folder, dirname(program), process.env['PATH']].join(delimiter),
      ...usualCollector,
    },
  });
  await until(() => run(runtimeProgram('ctr'), ['version']), { what: 'containerd to answer', check });
  await importImage(images.pause, { Entrypoint: ['/bin/sleep', 'infinity'], User: '65535' }, addBusybox);
  await importImage(images.busybox, { Env: ['PATH=/bin'] }, addBusybox);
}

/**
 * The sandbox can't create cgroups. In rootless mode, runc accepts that if the container has no cgroup path and no
 * limits. containerd 2 always sets both, so this script renames the two fields, and runc ignores them.
 */
function runcWithoutCgroups(): string {
  return `#!/bin/sh
for argument; do
  if [ "$previous" = --bundle ]; then
    sed -i 's/"cgroupsPath":"/"ignoredPath":"/; s/"resources":{/"ignoredResources":{/' "$argument/config.json" || exit
  fi
  previous=$argument
done
exec '${runtimeProgram('runc')}' --rootless=true "$@"
`;
}

/** Each pod's shim inherits containerd's environment, and there are too many of them to be generous with memory. */
const usualCollector = { GOGC: '100' };

/** Starts the kubelet and the scheduler. Resolves when the node is ready. */
export async function startKubelet(processes: Processes, kubeconfig: string, api: Api): Promise<void> {
  const configuration = join(processes.folder, 'kubelet.json');
  await writeFile(
    configuration,
    JSON.stringify({
      apiVersion: 'kubelet.config.k8s.io/v1beta1',
      kind: 'KubeletConfiguration',
      containerRuntimeEndpoint: 'unix:///run/containerd/containerd.sock',
      // For `kubectl logs` and `kubectl exec`. Only the sandbox can reach the kubelet.
      authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
      authorization: { mode: 'AlwaysAllow' },
      cgroupsPerQOS: false,
      enforceNodeAllocatable: [],
      failSwapOn: false,
      oomScoreAdj: 0,
      // With this gate, the kubelet starts even if it can't read the kernel's log or raise its limits.
      featureGates: { KubeletInUserNamespace: true },
      // A full disk on the machine must not evict pods, or delete images that can't be pulled again.
      evictionHard: { 'nodefs.available': '0%' },
      imageGCHighThresholdPercent: 100,
      localStorageCapacityIsolation: false,
      makeIPTablesUtilChains: false,
      resolvConf: '',
      // Nothing answers there unless a test starts a DNS server.
      clusterDNS: [podNetwork.gateway],
      clusterDomain: 'cluster.local',
      volumePluginDir: join(processes.folder, 'volume-plugins'),
    }),
  );
  const start = (name: string, ...args: readonly string[]) =>
    processes.start({
      name,
      program: join(condaFolder(targetNamed('kubernetes')), 'bin', name),
      args: [`--kubeconfig=${kubeconfig}`, ...args],
    });
  const servers = [
    start('kubelet', `--config=${configuration}`, `--node-ip=${podNetwork.gateway}`),
    start('kube-scheduler', '--leader-elect=false', '--secure-port=0'),
  ];
  const isReady = async (): Promise<boolean> => {
    const conditions: { type: string; status: string }[] = (
      await api.need('GET', `/api/v1/nodes/${nodeName}`)
    ).status.conditions;
    return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
  };
  const check = (): void => {
    for (const server of servers) server.check();
  };
  await until(isReady, { what: 'the node to be ready', deadlineMs: 60_000, check });
}
