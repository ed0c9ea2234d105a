import { createHmac, randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../../playground/free-port.ts';
import { people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';

/* The Git host is polled only once an hour here, so any earlier update must come from a webhook. */

const secret = 'a webhook secret of the test';
let world: BotWorld;
let folder: string;
let url: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-webhook-'));
  const file = join(folder, 'secret');
  await writeFile(file, secret);
  const port = await freePort();
  url = `http://127.0.0.1:${port}`;
  world = await startBotWorld({ git: { pollSeconds: 3600, webhook: { port, secret: { file } } } });
});
afterAll(async () => {
  await world.close();
  await rm(folder, { recursive: true, force: true });
});

async function deliver(id: string, signedWith = secret): Promise<number> {
  const body = JSON.stringify({
    action: 'submitted',
    pull_request: { number: 1 },
    repository: { full_name: world.gitHost.repository },
  });
  const { status } = await fetch(`${url}/webhook`, {
    method: 'POST',
    headers: {
      'x-hub-signature-256': `sha256=${createHmac('sha256', signedWith).update(body).digest('hex')}`,
      'x-github-delivery': id,
      'x-github-event': 'pull_request_review',
    },
    body,
  });
  return status;
}

function seen(title: RegExp): boolean {
  return world.slack.history.some(({ versions }) => title.test(versions.at(-1)?.text ?? ''));
}

/** The requests to the Git host about the pull request. */
function looks(): number {
  return world.transcript.filter(
    ({ server, url: asked }) => server === 'git-host' && asked.endsWith('/pulls/1'),
  ).length;
}

test('checks the pull request immediately on a signed delivery, and ignores an unsigned one', async () => {
  const { good } = await world.say(
    '/secret new media/jellyseerr api-key --category application',
    people.requester,
  );
  expect(good).toBe(true);
  world.gitHost.as('ada').review(1, 'approve');
  const before = looks();
  expect(await deliver(randomUUID(), 'somebody else’s secret')).toBe(401);
  const id = randomUUID();
  expect(await deliver(id)).toBe(202);
  await world.slack.until(() => seen(/: approved by ada, ready to merge/), 'the approval', 40_000);
  // The first poll after opening may already have seen the approval.
  await waitFor(() => looks() > before, 'another look', 40_000);
  const after = looks();
  // A repeated delivery has no effect: the merge isn't noticed until its own webhook arrives.
  await world.gitHost.as('ada').merge(1, 'squash');
  expect(await deliver(id)).toBe(200);
  expect(looks()).toBe(after);
  expect(await deliver(randomUUID())).toBe(202);
  await world.slack.until(() => seen(/^✅ media\/jellyseerr has been created/), 'the end', 40_000);
  expect(world.log()).toContain('"reason":"the signature is invalid","count":1,"msg":"webhook refused"');
  expect(world.log()).not.toContain(secret);
});

test('the doctor finds the port listening, and reports the repository’s webhook as not checked', async () => {
  const { text } = await world.say('/vault doctor --all');
  // This finding comes from the seed data, not from the port.
  expect(text).toContain('has 1 warning');
  expect(text).toContain('home/mealie');
  expect(text).toContain('Git (not checked): whether the repository has a webhook for this bot');
  expect(text).not.toContain(secret);
});

test('serves nothing else on the webhook port', async () => {
  expect((await fetch(`${url}/healthz`)).status).toBe(404);
  expect((await fetch(`${url}/webhook`)).status).toBe(405);
  const large = await fetch(`${url}/webhook`, { method: 'POST', body: 'x'.repeat(2 * 1024 * 1024) }).then(
    ({ status }) => status,
    () => 'cut off',
  );
  expect([413, 'cut off']).toContain(large);
});
