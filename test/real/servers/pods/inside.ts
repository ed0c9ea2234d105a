/** The sandbox's main program: `inside.ts openbao|hashicorp COMMAND…` starts the cluster, and then runs the command. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, dirname, join } from 'node:path';
import { startCluster } from '../cluster.ts';
import { programPath } from '../locate.ts';
import { openProcesses } from '../processes.ts';
import { isolate, scratch } from './isolate.ts';
import { startContainerd, startKubelet } from './node.ts';
import { publishCluster } from './pod-cluster.ts';

const [server, program = '', ...args] = process.argv.slice(2);

isolate();
process.env['TMPDIR'] = scratch;
const processes = await openProcesses();
const [{ url, ca, admin, adminApi, vault, folder }] = await Promise.all([
  startCluster({ forPods: true, chatelaine: false, vault: server === 'hashicorp' ? server : 'dev' }),
  startContainerd(processes),
]);
const adminFile = join(folder, 'admin.kubeconfig');
await startKubelet(processes, adminFile, adminApi);
publishCluster({ url, ca, token: admin.getCurrentUser()?.token ?? '', adminFile, vault });

const tools = [...(await Promise.all(['kubectl', 'helm'].map(programPath))), vault.program];
const env = {
  ...process.env,
  PATH: [...tools.map((tool) => dirname(tool)), process.env['PATH']].join(delimiter),
  KUBECONFIG: adminFile,
  KUBECACHEDIR: join(scratch, 'kubectl'),
  BAO_ADDR: vault.address,
  BAO_TOKEN: vault.rootToken,
};
const [code] = await once(spawn(program, args, { env, stdio: 'inherit' }), 'exit');
// Nothing needs stopping: the kernel ends the sandbox with this process.
process.exit(code ?? 1);
