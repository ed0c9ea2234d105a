/**
 * `npm run test:takeover -- DIRECTORY`: kills a bot during a job, and checks that a bot of another release finishes it.
 * DIRECTORY is a checkout of that release with its node_modules. Both directions are tested.
 */

import assert from 'node:assert/strict';
import { buildBundle } from '../../load/bench/build-bundle.ts';
import { proposalTakeover } from './takeover/proposal.ts';
import { rotationTakeovers } from './takeover/rotation.ts';
import { sealTakeover } from './takeover/seal.ts';

const [checkout] = process.argv.slice(2);
assert(checkout !== undefined, 'usage: npm run test:takeover -- DIRECTORY');
const [ours, theirs] = [buildBundle(), buildBundle(checkout)];
for (const { job, run } of [...rotationTakeovers, proposalTakeover, sealTakeover]) {
  await run(theirs, ours);
  process.stdout.write(`This checkout took over ${job}.\n`);
  await run(ours, theirs);
  process.stdout.write(`The other release took over ${job}.\n`);
}
