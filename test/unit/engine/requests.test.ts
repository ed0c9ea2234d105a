import { afterEach, expect, test } from 'vitest';
import type { Card } from '../../../src/core/cards/card.ts';
import type { StoredRequest } from '../../../src/core/ports/surface.ts';
import { fault, phaseOf, Replica, startRotation, until, World } from './world.ts';

const replicas: Replica[] = [];
afterEach(async () => {
  await Promise.all(replicas.splice(0).map((each) => each.operations.close()));
});

/** A pod that records which requests it answers for another pod, and how. */
function replica(world: World, name: string, hooks?: ConstructorParameters<typeof Replica>[2]) {
  const answered: (Card | undefined)[] = [];
  const answer = async (request: StoredRequest): Promise<void> => {
    answered.push(request.answer);
    if (request.answer === undefined) await startRotation(made, request.requestId);
    await request.close();
  };
  const made = new Replica(world, name, { answer, ...hooks });
  // On a killed pod, this never resolves.
  if (hooks?.resumes !== false) replicas.push(made);
  return { made, answered };
}

function receive({ operations }: Replica): Promise<StoredRequest | undefined> {
  return operations.receive({
    id: 'request1',
    requestId: 'request1',
    actor: { id: 'U1', name: 'robin', surface: 'slack' },
    replyTo: { surface: 'test' },
    asked: { command: 'secret rotate' },
  });
}

const refusal: Card = { state: 'failure', title: 'No.' };

test('another pod runs a request whose pod dies during planning', async () => {
  const world = new World();
  const a = replica(world, 'a', { resumes: false });
  expect((await receive(a.made))?.asked).toEqual({ command: 'secret rotate' });
  a.made.kill();
  const b = replica(world, 'b');
  await until('b has done it', () => phaseOf(world) === 'closed');
  expect(b.answered).toEqual([undefined]);
  expect(world.effects).toContain('b wrote v8');
  expect(world.lastCards().map(({ state }) => state)).toEqual(['success']);
});

test('another pod shows a saved reply without computing it again', async () => {
  const world = new World();
  const a = replica(world, 'a', { resumes: false });
  await (await receive(a.made))?.keepAnswer(refusal);
  a.made.kill();
  const b = replica(world, 'b');
  await until('b has shown it', () => phaseOf(world) === 'closed');
  expect(b.answered).toEqual([refusal]);
  // Afterwards, no Lease contains the command or its reply.
  expect(JSON.stringify([...world.leases.values()])).not.toMatch(/secret rotate|No\./);
  expect(world.versions).toHaveLength(7);
});

test('a reply with a link is never stored in a Lease, and another pod creates a new link', async () => {
  const world = new World();
  const a = replica(world, 'a', { resumes: false });
  const links = [{ label: 'Open the one-time page', url: 'https://example.org/value/TOKEN' }];
  await (await receive(a.made))?.keepAnswer({ ...refusal, links });
  expect(JSON.stringify([...world.leases.values()])).not.toContain('TOKEN');
  a.made.kill();
  const b = replica(world, 'b');
  await until('b has answered it', () => phaseOf(world) === 'closed');
  expect(b.answered).toEqual([undefined]);
});

test('an operation continues in its request’s journal, and a redelivered request runs once', async () => {
  const world = new World();
  const { made } = replica(world, 'a');
  const kept = await receive(made);
  expect(await receive(replica(world, 'b').made)).toBeUndefined();
  expect((await startRotation(made))?.state).toBe('success');
  await kept?.close();
  expect([...world.leases.keys()]).toEqual(['op-request1']);
  expect(phaseOf(world)).toBe('closed');
  expect(await receive(made)).toBeUndefined();
});

test('a request that another pod holds is not refused, even if its journal is unreadable', async () => {
  const world = new World();
  const first = await receive(replica(world, 'a').made);
  const hooks = {
    at(_moment: string, call: string) {
      if (call.startsWith('lease get')) throw fault('kubernetes-unreachable');
    },
  };
  expect(await receive(replica(world, 'b', { hooks }).made)).toBeUndefined();
  await first?.close();
});

test('a pod that loses a request is notified, and doesn’t run it in parallel with the new holder', async () => {
  const world = new World();
  const { made } = replica(world, 'a', { leaseSeconds: 1, resumes: false });
  const kept = await receive(made);
  expect(kept?.signal.aborted).toBe(false);
  const lease = world.leases.get('op-request1');
  if (lease === undefined) throw new Error('it was not kept');
  await world.leasesInCluster.replace({ ...lease, owner: 'b', transitions: 1 });
  await until('it has noticed', () => kept?.signal.aborted === true);
  await expect(kept?.keepAnswer(refusal)).rejects.toMatchObject({ code: 'lease-lost' });
});

test('a request is saved even if the response to the save is lost', async () => {
  const world = new World();
  let isLost = false;
  const { made } = replica(world, 'a', {
    hooks: {
      at(moment, call) {
        if (isLost || moment !== 'after' || call !== 'lease create op-request1') return;
        isLost = true;
        throw fault('kubernetes-unreachable');
      },
    },
  });
  const kept = await receive(made);
  expect(isLost).toBe(true);
  expect((await startRotation(made))?.state).toBe('success');
  await kept?.close();
});
