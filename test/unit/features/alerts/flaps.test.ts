import { afterEach, expect, test } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import type { Replica } from '../../../../src/core/ports/vault.ts';
import { waitFor } from '../../../support/until.ts';
import { says, startWatchWorld, thread, type WatchWorld } from './watch-world.ts';

const flaps = 1_000;
let world: WatchWorld;

afterEach(() => world.close());

/** Three nodes, one of which is sealed and unsealed at alternate polls. It ends up sealed. */
class FlappingVault {
  left = 2 * flaps;

  async replicas(): Promise<readonly Replica[]> {
    if (this.left > 0) this.left -= 1;
    const flapping = this.left % 2 === 0 ? 'sealed' : 'standby';
    return (['active', flapping, 'standby'] as const).map((state, index) => ({
      name: `vault-${index}`,
      address: `http://vault-${index}`,
      state,
    }));
  }
}

test('a node that flaps a thousand times gets one message with a short thread', {
  timeout: 100_000,
}, async () => {
  const watched = new FlappingVault();
  // The simulated clock would round each of the pauses up to a tick.
  world = await startWatchWorld({ pollMs: 1, leaseSeconds: 30, watched, clock: systemClock });
  world.startReplica('first');
  const message = () => says(world.messages[0]);
  const changes = () => Number(/The status changed (\d+) times/.exec(message())?.[1] ?? 0);
  await waitFor(() => watched.left === 0, 'all flaps', 80_000);
  // The first seal opened the incident, and doesn't count as a change.
  await waitFor(() => changes() === 2 * flaps - 2, 'all changes to be counted', 10_000);
  expect(message()).toContain('vault-1 is sealed');
  expect(world.messages).toHaveLength(1);
  // Eight changes, and a last entry that says there are more.
  expect(thread(world.messages[0])).toHaveLength(9);
  expect(thread(world.messages[0]).at(-1)).toContain('The status keeps changing');
  expect(message()).toContain(`${2 * flaps - 10} of those changes were not posted individually`);
  expect(JSON.stringify(world.leases.real.stored.get('incident-seals')).length).toBeLessThan(10_000);
});
