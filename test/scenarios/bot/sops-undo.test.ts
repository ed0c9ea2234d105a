import { describe, expect, test } from 'vitest';
import { talosRecipient } from '../../../playground/git-host/sops-files.ts';
import {
  addApp,
  appFile,
  editByHand,
  encrypted,
  fileAt,
  folder,
  merge,
  message,
  recipient,
  result,
  said,
  secret,
  startWorld,
  tokenInGit,
} from './sops-world.ts';

/* Tests the way back from a SOPS value that breaks its app, and what a merge means for a leak. */

const push = (world, files) => world.gitHost.as('ada').push('main', files);

const leakLeases = ({ kubernetes }) =>
  kubernetes
    .objects('Lease', 'chatelaine')
    .filter(({ metadata }) => /^leak-[0-9a-f]{32}$/.test(metadata.name));

const leakRecord = (world) => leakLeases(world)[0].metadata.annotations['chatelaine.dev/record'];

async function withFailure(beforeMerge = async (_world) => {}) {
  const world = await startWorld();
  await addApp(world);
  const before = await fileAt(world, appFile);
  await said(world, 'rotate media/tunnel --kind hex');
  await beforeMerge(world);
  world.kubernetes.setBehavior('media/tunnel', { crashes: 'on new value' });
  await merge(world);
  const failure = await result(world);
  expect(failure.state).toBe('failure');
  return { world, before, text: failure.text };
}

describe('a replacement that breaks its app', () => {
  test('is undone by pull request, once, and its pod is restarted and verified', async () => {
    const { world, before, text } = await withFailure();
    expect(text).toContain('[Undo]');
    expect(await said(world, 'undo media/tunnel')).toContain('waiting for approval');
    await merge(world);
    expect((await message(world, /previous value is live in 1 workload/)).state).toBe('success');
    expect(await fileAt(world, appFile)).toBe(before);
    expect(world.kubernetes.valuesOf('media/tunnel')).toEqual([await tokenInGit(world)]);
    expect(await said(world, 'undo media/tunnel')).toContain('has no record of one');
  });

  test('never brings back a leaked value, also once its leak is closed', async () => {
    const { world, text } = await withFailure((each) => said(each, 'leaked media/tunnel --confirm'));
    expect(text).toMatch(/previous value has leaked[^]*\[Try again\]/);
    expect(await said(world, 'leaked media/tunnel --replaced --confirm')).toContain('Recorded that');
    expect(await said(world, 'undo media/tunnel')).toContain('reported as leaked');
  });

  test('remembers a leak that was reported and closed before the merge was seen', async () => {
    const { text } = await withFailure(async (world) => {
      const before = await fileAt(world, appFile);
      await said(world, 'leaked media/tunnel --confirm');
      await push(world, { [appFile]: before.replace(/(token: "?ENC\[AES256_GCM,data:)/, '$1AAAA') });
      await said(world, 'leaked media/tunnel --replaced --confirm');
      await push(world, { [appFile]: before });
    });
    expect(text).toContain('previous value has leaked');
  });

  test('remembers a report whose record the previous release has removed', async () => {
    const { world } = await withFailure();
    await said(world, 'leaked media/tunnel --confirm');
    for (const { metadata } of leakLeases(world))
      world.kubernetes.remove('Lease', 'chatelaine', metadata.name);
    expect(await said(world, 'todo media')).not.toContain(appFile);
    expect(await said(world, 'undo media/tunnel')).toContain('reported as leaked');
  });

  test('never brings back a value that a leaked age key has opened, also once its leak is closed', async () => {
    const world = await startWorld();
    await addApp(world);
    await said(world, 'leaked flux-system/sops-age --confirm');
    await push(world, {
      '.sops.yaml': (await fileAt(world, '.sops.yaml')).replace(recipient, talosRecipient),
    });
    await push(world, { [appFile]: await encrypted(world, appFile, secret('tunnel', { token: 'old' })) });
    await said(world, 'rotate media/tunnel --kind hex');
    world.kubernetes.setBehavior('media/tunnel', { crashes: 'on new value' });
    await merge(world);
    expect((await result(world)).text).toMatch(/previous value has leaked[^]*\[Try again\]/);
    for (const { metadata } of leakLeases(world))
      world.kubernetes.remove('Lease', 'chatelaine', metadata.name);
    expect(await said(world, 'undo media/tunnel')).toContain('reported as leaked');
  });

  test('isn’t undone after the file or its rule has changed, and an undo is held after a report', async () => {
    const { world } = await withFailure();
    for (const [path, change, refusal] of [
      [appFile, (text) => `# edited\n${text}`, 'has changed since pull request #1'],
      ['.sops.yaml', (text) => text.replace(recipient, talosRecipient), 'or of its rule have changed'],
    ]) {
      const text = await fileAt(world, path);
      await push(world, { [path]: change(text) });
      expect(await said(world, 'undo media/tunnel')).toContain(refusal);
      await push(world, { [path]: text });
    }
    await said(world, 'undo media/tunnel');
    await said(world, 'leaked media/tunnel --confirm');
    await message(world, /This undo may bring back a leaked value/);
    await world.gitHost.as('ada').merge(2);
    expect((await message(world, /restored value may be one that was reported/)).state).toBe('warning');
    expect(await said(world, 'leaked media/tunnel --replaced')).toContain('still has the leaked value');
  });

  test('isn’t undone if the earlier file has a value in plaintext', async () => {
    const world = await startWorld();
    await addApp(world, { values: { token: 'old', user: 'me' } });
    const whole = await fileAt(world, appFile);
    await push(world, { [appFile]: whole.replace(/user: .*/, 'user: me') });
    const steps = await said(world, 'set media/tunnel token');
    world.kubernetes.setBehavior('media/tunnel', { crashes: 'on new value' });
    await editByHand(
      world,
      steps,
      await encrypted(world, appFile, secret('tunnel', { token: 'new', user: 'me' })),
    );
    await result(world);
    expect(await said(world, 'undo media/tunnel')).toContain('has a value in plaintext');
  });
});

test('the result of a replacement says how to close its leak', async () => {
  const world = await startWorld();
  await addApp(world);
  await said(world, 'leaked media/tunnel --confirm');
  await said(world, 'rotate media/tunnel --kind hex');
  await merge(world);
  await message(world, /live in 1 workload[^]*leak is still open.*leaked media\/tunnel --replaced/);
  expect(await said(world, 'todo media')).not.toContain('rotate media/tunnel');
  expect(await said(world, 'remove media/tunnel')).toContain('doesn’t revoke it');
});

test.each(['', ' token'])('a leak of a damaged file stays open after its repair (%j)', async (key) => {
  const world = await startWorld();
  await addApp(world);
  const whole = await fileAt(world, appFile);
  await push(world, { [appFile]: `<<<<<<< HEAD\n${whole}` });
  await said(world, `leaked ${appFile}${key} --confirm`);
  expect(leakRecord(world)).toMatch(/^v2:/);
  await push(world, { [appFile]: whole });
  expect(await said(world, 'todo')).toContain(`/secret rotate ${appFile} token`);
  expect(await said(world, `leaked ${appFile} --replaced`)).toContain('was damaged at the report');
  await said(world, `rotate ${appFile} token --kind hex`);
  await merge(world);
  await message(world, /leak is still open/);
  expect(await said(world, `leaked ${appFile} --replaced`)).toContain('Have you replaced');
  await push(world, { [appFile]: whole });
  expect(await said(world, `leaked ${appFile} --replaced`)).toContain('still has the leaked value');
});

test('a value that is merged in plaintext is a leak, which stays open until it is encrypted', async () => {
  const world = await startWorld();
  await addApp(world, { values: { token: 'old', user: 'me' } });
  const branch = /switch -c (\S+)/.exec(await said(world, 'set media/tunnel token'))?.[1];
  const plain = (await fileAt(world, appFile)).replace(/token: .*/, 'token: plain-7f12');
  await world.gitHost.as('ada').push(branch, { [appFile]: plain });
  await world.gitHost.as('ada').open(branch, 'Change it');
  await message(world, /don’t merge the pull request/);
  await world.gitHost.as('ada').merge(1);
  await message(world, /damaged or has a value in plaintext/);
  expect(await said(world, 'status media/tunnel')).toMatch(/open leak[^]*Git has “token” in media\/tunnel/);
  expect(await said(world, 'leaked media/tunnel --replaced')).toContain('still has “token” in plaintext');
  expect(JSON.stringify(world.kubernetes.objects('Lease', 'chatelaine'))).not.toContain('7f12');
  expect(leakRecord(world)).toMatch(/^v2:/);
  const moved = `${folder}/moved.sops.yaml`;
  await push(world, { [appFile]: null, [moved]: plain });
  expect(await said(world, 'leaked media/tunnel --replaced')).toContain('still has “token” in plaintext');
  await push(world, { [moved]: JSON.stringify(secret('tunnel', { token: 'plain-7f12' })) });
  expect(await said(world, 'leaked media/tunnel --replaced')).toContain(`can’t read ${moved}`);
  await push(world, { [moved]: null });
  await push(world, {
    [appFile]: await encrypted(world, appFile, secret('tunnel', { token: 'new', user: 'me' })),
  });
  expect(await said(world, 'leaked media/tunnel --replaced')).toContain('Have you replaced');
});
