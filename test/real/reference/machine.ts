/** Runs a one-node cluster with kube-proxy, DNS, enforced NetworkPolicies and volumes, and breaks its hardware. */

import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmod, mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Api, openApi } from '../servers/api.ts';
import { condaFolder } from '../servers/conda.ts';
import { type ControlPlane, serviceRange, startControlPlane } from '../servers/control-plane.ts';
import { programPath, targetNamed } from '../servers/locate.ts';
import { nodeName, podNetwork, scratch } from '../servers/pods/isolate.ts';
import { startContainerd, startKubelet } from '../servers/pods/node.ts';
import { runtimeProgram } from '../servers/pods/runtime.ts';
import { openProcesses, type Processes, type Running, type Start } from '../servers/processes.ts';
import { until } from '../servers/until.ts';

const run = promisify(execFile);

export interface Machine extends ControlPlane {
  readonly adminApi: Api;
  readonly processes: Processes;
  /** Kills every container, the kubelet and the API server. Resolves when the API server is back. */
  cutPower(): Promise<void>;
  /** Delays each of etcd's flushes while `work` runs. */
  withSlowDisk(delayMs: number, work: () => Promise<void>): Promise<void>;
}

export async function startMachine(): Promise<Machine> {
  const opened = await openProcesses();
  const started = new Map<string, { readonly what: Start; readonly server: Running }>();
  const processes: Processes = {
    ...opened,
    start(what) {
      const server = opened.start(what);
      started.set(what.name, { what, server });
      return server;
    },
  };
  const [plane] = await Promise.all([
    startControlPlane(processes, true, podNetwork.gateway),
    startContainerd(processes),
  ]);
  const adminApi = openApi({ ...plane, token: plane.adminToken });
  await startKubelet(processes, plane.adminFile, adminApi);
  await startNetwork(processes, plane.adminFile);
  async function cutPower(): Promise<void> {
    const victims = ['kube-apiserver', 'kubelet'].flatMap((name) => started.get(name) ?? []);
    const { stdout } = await run(runtimeProgram('ctr'), ['--namespace', 'k8s.io', 'tasks', 'list']);
    await Promise.all(victims.map(({ server }) => server.stop()));
    for (const [, pid] of stdout.matchAll(/ (\d+) +RUNNING/g)) process.kill(Number(pid), 'SIGKILL');
    for (const { what } of victims) processes.start(what);
    await until(() => adminApi.need('GET', '/readyz'), { what: 'the API server to be back' });
  }
  async function withSlowDisk(delayMs: number, work: () => Promise<void>): Promise<void> {
    const pid = started.get('etcd')?.server.pid;
    const folder = join(processes.folder, 'etcd/member/wal');
    const logs = (await readdir(folder)).map((file) => `--trace-path=${join(folder, file)}`);
    const delay = ['--trace=fdatasync', `--inject=fdatasync:delay_enter=${delayMs}ms`];
    const tracer = opened.start({
      name: 'slow-disk',
      program: 'strace',
      args: ['--follow-forks', `--attach=${pid}`, ...logs, ...delay],
    });
    try {
      await until(async () => (await readFile(tracer.log, 'utf8')).includes('(DELAYED)'), {
        what: 'the disk to be slow',
      });
      await work();
      tracer.check();
    } finally {
      await tracer.stop('SIGTERM');
    }
  }
  return { ...plane, adminApi, processes, cutPower, withSlowDisk };
}

async function startNetwork(processes: Processes, kubeconfig: string): Promise<void> {
  await run('ip', ['route', 'add', serviceRange, 'dev', podNetwork.bridge]);
  // These settings belong to the sandbox's network namespace.
  for (const name of ['ipv4/ip_forward', 'bridge/bridge-nf-call-iptables'])
    await writeFile(`/proc/sys/net/${name}`, '1');
  // With zero, kube-proxy leaves the kernel's settings as they are.
  const unchanged = [
    'oom-score-adj',
    'conntrack-max-per-core',
    'conntrack-tcp-timeout-established',
    'conntrack-tcp-timeout-close-wait',
  ];
  const common = [`--kubeconfig=${kubeconfig}`, `--hostname-override=${nodeName}`];
  processes.start({
    name: 'kube-proxy',
    program: join(condaFolder(targetNamed('kubernetes')), 'bin', 'kube-proxy'),
    args: [...common, '--proxy-mode=nftables', ...unchanged.map((flag) => `--${flag}=0`)],
  });
  processes.start({
    name: 'network-policies',
    program: await programPath('network-policies'),
    args: [...common, `--service-cluster-ip-range=${serviceRange}`],
  });
  const corefile = `. {
    bind ${podNetwork.gateway}
    kubernetes cluster.local {
      kubeconfig ${kubeconfig} real
    }
  }\n`;
  await writeFile(join(processes.folder, 'Corefile'), corefile);
  processes.start({ name: 'coredns', program: await programPath('coredns'), args: [] });
}

/** Applies nftables rules to the pods' packets while `work` runs. */
export async function withPacketFilter(rules: readonly string[], work: () => Promise<void>): Promise<void> {
  await run('nft', [
    `table ip fault { chain packets { type filter hook prerouting priority raw; ${rules.join('; ')}; }; }`,
  ]);
  try {
    await work();
  } finally {
    await run('nft', ['delete table ip fault']);
  }
}

/** Creates the volume for a claim, which needn't exist yet. */
export async function provideVolume({ adminApi }: Machine, namespace: string, claim: string): Promise<void> {
  await adminApi.need('POST', '/api/v1/persistentvolumes', {
    metadata: { name: claim },
    spec: {
      claimRef: { namespace, name: claim },
      capacity: { storage: '10Gi' },
      accessModes: ['ReadWriteOnce', 'ReadWriteMany'],
      hostPath: { path: await makeVolumeFolder(claim) },
    },
  });
}

/** The claim's next pod gets an empty volume. */
export async function loseVolume(claim: string): Promise<void> {
  await rename(join(scratch, claim), join(scratch, randomUUID()));
  await makeVolumeFolder(claim);
}

async function makeVolumeFolder(claim: string): Promise<string> {
  const path = join(scratch, claim);
  await mkdir(path);
  await chmod(path, 0o777);
  return path;
}
