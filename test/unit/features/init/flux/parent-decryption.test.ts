import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { gitHostSeed, homelabFiles } from '../../../../../playground/git-host/seed.ts';
import { app } from '../../../../../playground/slack/seed.ts';
import { startWorld } from '../../../../../playground/world.ts';
import { openLaptop } from '../run-init.ts';

const replies = {
  'Where should Flux': 'acme',
  'Slack bot token': app.botToken,
  'Slack app-level': app.appToken,
  'the admins': 'ada',
};

/** The homelab, with every app's Kustomization in the parent's namespace, and without decryption. */
function onlyParentDecrypts(): Record<string, string> {
  const files = Object.entries(homelabFiles()).map(([path, text]) => {
    if (/^kubernetes\/apps\/[^/]+\/kustomization.yaml$/.test(path))
      return [path, text.replace(/^namespace:.*\n/m, '')];
    if (!/^kubernetes\/apps\/.*\/ks.yaml$/.test(path)) return [path, text];
    const { metadata, spec, ...rest } = parse(text);
    const own = {
      metadata: { ...metadata, namespace: 'flux-system' },
      spec: { ...spec, decryption: undefined },
    };
    return [path, stringify({ ...rest, ...own })];
  });
  return Object.fromEntries(files);
}

test.each([
  ['a person gets encrypted tokens', true],
  ['a pipe is still asked about creating the Secret', false],
])('if only the parent decrypts, %s', async (_, isTerminal) => {
  const files = onlyParentDecrypts();
  const world = await startWorld({ rateLimits: false, gitSeed: { ...gitHostSeed, files } });
  const laptop = await openLaptop(world, { files });
  onTestFinished(async () => void (await Promise.all([world.close(), laptop.remove()])));
  const { asked, text } = await laptop.init(replies, { isTerminal });
  const own = [...(await laptop.files()).keys()].filter((path) => path.includes('apps/chatelaine/'));
  expect(
    own.some((path) => path.includes('.sops.')),
    text,
  ).toBe(isTerminal);
  expect(asked.some((each) => each.includes('directly in the cluster'))).toBe(!isTerminal);
});
