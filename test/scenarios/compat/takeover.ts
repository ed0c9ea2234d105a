/**
 * `npm run test:takeover -- DIRECTORY`: kills or holds up a bot during a job, next to a bot of another release.
 * DIRECTORY is a checkout of that release with its node_modules. Both directions are tested.
 */

import assert from 'node:assert/strict';
import { buildBundle } from '../../load/bench/build-bundle.ts';
import { proposalTakeover } from './takeover/proposal.ts';
import { rotationTakeovers } from './takeover/rotation.ts';
import { sealTakeover } from './takeover/seal.ts';
import { stallTakeovers } from './takeover/stall.ts';

const [checkout] = process.argv.slice(2);
assert(checkout !== undefined, 'usage: npm run test:takeover -- DIRECTORY');
const [ours, theirs] = [buildBundle(), buildBundle(checkout)];
for (const { job, run } of [...rotationTakeovers, ...stallTakeovers, proposalTakeover, sealTakeover]) {
  await run(theirs, ours);
  process.stdout.write(`Passed: ${job}, started by the other release.\n`);
  await run(ours, theirs);
  process.stdout.write(`Passed: ${job}, started by this checkout.\n`);
}
