import { expect, test } from 'vitest';
import { ResourceName } from '../../../../../src/core/names/names.ts';
import { openHarness } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const shared = 'https://bao.example.org';

test.each([
  [shared, shared, '2.6.2', true],
  [shared, shared, '2.4.0', false],
  ['http://bao-active.security.svc', shared, '2.6.2', false],
  [shared, 'http://bao-0.bao-internal.security.svc', '2.6.2', false],
])(
  'a dry run with the store %s and the only node %s (%s) mentions stale reads: %s',
  async (server, address, version, isNoted) => {
    const harness = openHarness();
    harness.vault.seen = [{ name: 'bao', address, state: 'active', version, product: 'openbao' }];
    harness.cluster.pointing = [
      { kind: 'ClusterSecretStore', name: ResourceName.parse('vault'), ready: { status: 'True' }, server },
    ];
    expect(wordsOf(await harness.ask('secret sync media/jellyfin --dry-run')).includes('stale value')).toBe(
      isNoted,
    );
  },
);
