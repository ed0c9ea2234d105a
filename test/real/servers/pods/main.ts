/** `npm run pods -- [COMMAND…]`: starts a cluster with real pods, and runs a command or a shell in its sandbox. */

import { whyNoPods } from './requirements.ts';
import { runWithPods } from './sandbox.ts';

const reason = await whyNoPods();
if (reason) console.error(`Can't start the cluster: ${reason}.`);
const command = process.argv.length > 2 ? process.argv.slice(2) : ['bash'];
process.exitCode = reason ? 1 : await runWithPods(command);
