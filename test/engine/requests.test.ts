import { afterEach, expect, test } from 'vitest';
import type { Card } from '../../src/core/card.ts';
import type { StoredRequest } from '../../src/ports/surface.ts';
import { fault, phaseOf, Replica, startRotation, until, World } from './world.ts';

const replicas: Replica[] = [];
afterEach(async () => {
  await Promise.all(replicas.splice(0).map((each) => each.operations.close()));
});

/** A replica that notes which requests it answers for another one, and how. */
function replica(world: World, name: string, hooks?: ConstructorParameters<typeof Replica>[2]) {
  const answered: (Card | undefined)[] = [];
  const answer = async (request: StoredRequest): Promise<void> => {
    answered.push(request.answer);
    if (request.answer === undefined) await startRotation(made, request.requestId);
    await request.close();
  };
  const made = new Replica(world, name, { answer, ...hooks });
  // One that is killed never ends.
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

test('a request whose replica dies while it is planned is carried out by another one', async () => {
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

test('an answer that was kept is shown by another replica, and not worked out again', async () => {
  const world = new World();
  const a = replica(world, 'a', { resumes: false });
  await (await receive(a.made))?.keepAnswer(refusal);
  a.made.kill();
  const b = replica(world, 'b');
  await until('b has shown it', () => phaseOf(world) === 'closed');
  expect(b.answered).toEqual([refusal]);
  // What was typed and answered is in no Lease after that.
  expect(JSON.stringify([...world.leases.values()])).not.toMatch(/secret rotate|No\./);
  expect(world.versions).toHaveLength(7);
});

test('an answer with a link is in no Lease, and another replica makes a new one', async () => {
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

test('its operation goes on in the same journal, and a request that is delivered again runs once', async () => {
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

test('a request that another replica has is refused by nobody, though its journal can’t be read', async () => {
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

test('a replica that has lost a request is told, and doesn’t do it beside the one that has it', async () => {
  const world = new World();
  const { made } = replica(world, 'a', { leaseSeconds: 1, resumes: false });
  const kept = await receive(made);
  expect(kept?.signal.aborted).toBe(false);
  const lease = world.leases.get('op-request1');
  if (lease === undefined) throw new Error('it was not kept');
  await world.leasesInCluster.replace({ ...lease, holder: 'b', transitions: 1 });
  await until('it has noticed', () => kept?.signal.aborted === true);
  await expect(kept?.keepAnswer(refusal)).rejects.toMatchObject({ code: 'lease-lost' });
});

test('a request is kept although the answer to that was lost', async () => {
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
