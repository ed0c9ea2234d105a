import { expect, onTestFinished, test } from 'vitest';
import { leaveReceiptInWorld } from '../../support/by-hand.ts';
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

test('a script’s set that was killed and started again delivers the value', async () => {
  const { world, run, close } = await openShell({ configuration: { limits: { settleSeconds: 0 } } });
  onTestFinished(close);
  const path = 'media/jellyfin';
  const set = ['secret', 'set', path, 'api-key'];
  const interruptAt = `write kv/${path}`;
  expect((await run(set, { interruptAt, interrupt: (child) => child.kill('SIGKILL') })).code).toBeNull();
  function write(_child, shown: string) {
    world.vault.write(path, { ...world.vault.read(path).data, 'api-key': 'new' }, 'script');
    void leaveReceiptInWorld(world, path, /--request ([0-9a-f]{8})/.exec(shown)[1]);
  }
  const { code, out, err } = await run(set, { interruptAt, interrupt: write });
  expect(code, out + err).toBe(0);
  expect(world.kubernetes.secretValue('media', 'jellyfin-secret', 'api-key')).toBe('new');
}, 60_000);

test.each([
  ['SIGTERM', /A bot pod will resume/, false],
  ['SIGHUP', /^$/, false],
  ['SIGINT', /The request was cancelled/, true],
])('what %s does to a set that waits for its line', async (signal, message, isCancelled) => {
  const { world, run, close } = await openShell({});
  onTestFinished(close);
  const { err } = await run(['secret', 'set', 'media/jellyfin', 'api-key'], {
    env: { CHATELAINE_LOG: 'debug' },
    interruptAt: '"step":"wait"',
    interrupt: (child) => child.kill(signal),
  });
  expect(err.replaceAll(/^\{.*\n/gm, '')).toMatch(message);
  const leases = world.kubernetes.objects('Lease').map(({ metadata }) => metadata.name);
  expect(leases.some((name) => name.includes('-cancel-'))).toBe(isCancelled);
});
