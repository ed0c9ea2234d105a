import { expect, test } from 'vitest';
import { openShell } from '../bot/run-terminal.ts';

test('Ctrl-C in a terminal immediately hands the operation to a bot pod, and reports it', async () => {
  const { world, run, close } = await openShell({ configuration: { limits: { syncSeconds: 300 } } });
  try {
    world.kubernetes.faults.frozenExternalSecrets.add('media/jellyfin');
    const ran = await run(['secret', 'rotate', 'media/jellyfin', 'api-key'], {
      env: { CHATELAINE_LOG: 'debug' },
      interruptAt: '"step":"sync"',
    });
    expect(ran.code).toBe(1);
    expect(ran.err).toContain('A bot pod will resume the operation');
    expect(ran.err).not.toContain('bot pod is shutting down');
    const journal = world.kubernetes
      .objects('Lease')
      .find(({ metadata }) => metadata.name?.startsWith('op-'));
    // The Lease has no owner, so the first pod to see it resumes the operation.
    expect(journal).toMatchObject({ spec: { holderIdentity: '' } });
    expect(world.vault.read('media/jellyfin')?.version).toBe(8);
  } finally {
    await close();
  }
}, 60_000);
