/** Prepares the sandbox's new namespaces, so that nothing in them can change the machine. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { basename, join } from 'node:path';
import { serviceAddress } from '../control-plane.ts';

export const nodeName = 'node1';

/** No address may be used twice in a run: the node's ARP cache would still point to the pod that has ended. */
export const podNetwork = { bridge: 'pods0', subnet: '10.88.0.0/16', gateway: '10.88.0.1' } as const;

/** The sandbox's temporary directory. It is in memory, and disappears with the sandbox. */
export const scratch = '/run/chatelaine';

/** The kubelet sets these for the whole kernel, and exits if it can't. It gets private files with the values it wants. */
const kubeletSettings = {
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
};

/** Throws, before it changes anything, unless this process was started by `runWithPods`. */
export function isolate(): void {
  if (process.ppid !== 1 || Object.keys(networkInterfaces()).length > 0) {
    throw new Error('this is not a new sandbox: use `npm run pods`');
  }
  // The kubelet needs shared mounts. `unshare` has already cut them off from those of the machine.
  run('mount', '--make-rshared', '/');
  for (const folder of ['/run', '/var/lib', '/var/log']) run('mount', '-t', 'tmpfs', 'none', folder);
  mkdirSync(scratch);
  writeFileSync('/proc/sys/kernel/hostname', nodeName);
  protectKernel();
  run('ip', 'link', 'set', 'lo', 'up');
  run('ip', 'address', 'add', `${serviceAddress}/32`, 'dev', 'lo');
  // Without a fixed address, the bridge takes that of a pod, and the other pods lose the node when that pod ends.
  run('ip', 'link', 'add', podNetwork.bridge, 'address', '02:00:00:00:00:01', 'type', 'bridge');
  run('ip', 'address', 'add', `${podNetwork.gateway}/16`, 'dev', podNetwork.bridge);
  run('ip', 'link', 'set', podNetwork.bridge, 'up');
}

/** A cgroup would outlive a killed sandbox, so all of /sys becomes read-only, and containers get no cgroups. */
function protectKernel(): void {
  const mountPoints = readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '');
  for (const path of mountPoints.filter((each) => /^\/sys(\/|$)/.test(each))) {
    run('mount', '-o', 'remount,bind,ro', path);
  }
  for (const name of ['kernel', 'vm', 'fs']) {
    run('mount', '--bind', '-o', 'ro', `/proc/sys/${name}`, `/proc/sys/${name}`);
  }
  for (const [name, value] of Object.entries(kubeletSettings)) {
    const file = join(scratch, basename(name));
    writeFileSync(file, `${value}\n`);
    run('mount', '--bind', file, `/proc/sys/${name}`);
  }
}

function run(program: string, ...args: readonly string[]): void {
  execFileSync(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
}
