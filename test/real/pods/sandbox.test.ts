/** Tests that the cluster's sandbox protects the machine. */

import { access, constants, readFile } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { expect, test } from 'vitest';
import { podNetwork } from '../servers/pods/isolate.ts';
import { whySkipped } from './why-skipped.ts';

test('the sandbox can’t create a cgroup or change a kernel setting', async ({ skip }) => {
  if (whySkipped) skip(whySkipped);
  const mounts = (await readFile('/proc/self/mounts', 'utf8')).split('\n').map((line) => line.split(' '));
  const cgroups = mounts.filter(([, , type]) => type?.startsWith('cgroup')).map(([, path = '']) => path);
  expect(cgroups).not.toEqual([]);
  for (const path of [...cgroups, '/proc/sys/kernel/pid_max', '/proc/sys/vm/swappiness']) {
    await expect(access(path, constants.W_OK), path).rejects.toMatchObject({ code: 'EROFS' });
  }
});

test('the sandbox has no network interface but its own', ({ skip }) => {
  if (whySkipped) skip(whySkipped);
  const isOwn = (name: string): boolean =>
    ['lo', podNetwork.bridge].includes(name) || name.startsWith('veth');
  expect(Object.keys(networkInterfaces()).filter((name) => !isOwn(name))).toEqual([]);
});
