/** Goes the user's whole way, in order, with nothing standing in for Git, Flux or Reloader. */

import { tmpdir } from 'node:os';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { scratch } from '../servers/pods/isolate.ts';
import { install } from './whole-loop/install.ts';
import { firstValues, pullRequest } from './whole-loop/new-secrets.ts';
import { restore, sealedNode, snapshots } from './whole-loop/outages.ts';
import { reloaderContract } from './whole-loop/reloader.ts';
import { driftCorrection, failedUpgrade, reloader, valuesFrom } from './whole-loop/rotations.ts';
import { type Loop, startLoop } from './whole-loop/setup.ts';
import { uninstall } from './whole-loop/uninstall.ts';
import { upgrade } from './whole-loop/upgrade/upgrade.ts';

const steps = {
  'Flux decrypts the tokens from init, and installs the chart': install,
  'a new secret is approved and merged, and its pod runs': pullRequest,
  'an app with a hand-written ExternalSecret gets its first values': firstValues,
  'a HelmRelease with drift correction restarts once': driftCorrection,
  'a HelmRelease with valuesFrom restarts once': valuesFrom,
  'a HelmRelease that Reloader manages restarts once': reloader,
  'Reloader acts like its mock': reloaderContract,
  'a sealed node is unsealed as the alert says': sealedNode,
  'snapshots are enabled through Git': snapshots,
  'a restore loses no value while Flux manages External Secrets': restore,
  'the recipe uninstalls the bot': uninstall,
  'the previous release is upgraded as the changelog says, and its work goes on': upgrade,
  'a value that fails a Helm upgrade is reported, and is undone': failedUpgrade,
};

// The setup changes the network, so it must only run in the sandbox of `npm run test:reference`.
describe.runIf(tmpdir() === scratch)('the whole loop', () => {
  let loop: Loop;
  beforeAll(async () => {
    loop = await startLoop();
  });
  afterAll(() => Promise.all([loop.slack.close(), loop.adminApi.close()]));
  for (const [name, play] of Object.entries(steps)) test(name, () => play(loop));
});
