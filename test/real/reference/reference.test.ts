/** Takes one Vault through its bad days, in order. Each ends with working syncs, by the bot's own instructions. */

import { tmpdir } from 'node:os';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { scratch } from '../servers/pods/isolate.ts';
import { autoUnseal } from './auto-unseal.ts';
import { disaster } from './disaster.ts';
import { enableSnapshots, networkPolicies, setupScript } from './installation.ts';
import {
  cutOffStandby,
  deadActiveNode,
  emptyNode,
  powerCut,
  removedNode,
  rollingUpgrade,
} from './lost-nodes.ts';
import { type Setup, startSetup } from './setup.ts';
import { retypedAfterStall, sealOnSlowDisk } from './slow-disk.ts';
import { plannedRevert, unplannedRevert } from './volume-revert.ts';

const scenarios = {
  'the bot can reach Vault, but not an app': networkPolicies,
  'snapshots work after the runbook’s command': enableSnapshots,
  'setup.sh doesn’t stop the syncs': setupScript,
  'a rolling upgrade': rollingUpgrade,
  'a seal on a slow disk': sealOnSlowDisk,
  'a command is retyped after the disk stalled': retypedAfterStall,
  'a standby is cut off': cutOffStandby,
  'a node returns with an empty volume': emptyNode,
  'a node is removed from Raft': removedNode,
  'the active pod’s node dies': deadActiveNode,
  'a power cut': powerCut,
  'every volume is lost, and a generated password and a value that is newer than the snapshot survive':
    disaster,
  'a planned revert of the volumes keeps the replacement of a leaked value': plannedRevert,
  'an unplanned revert of the volumes brings a leak back, and the bot lists it': unplannedRevert,
  'a migration to auto-unseal, which later stops working': autoUnseal,
};

// The setup changes the network, so it must only run in the sandbox of `npm run test:reference`.
describe.runIf(tmpdir() === scratch)('in the reference setup', () => {
  let setup: Setup;
  beforeAll(async () => {
    setup = await startSetup();
  });
  afterAll(() => Promise.all([setup.slack.close(), setup.adminApi.close()]));
  for (const [name, play] of Object.entries(scenarios)) test(name, () => play(setup));
});
