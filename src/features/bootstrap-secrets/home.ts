/** The SOPS files on a user's home page. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import { count } from '../../core/text.ts';
import { describeGap, prefetchCatalog } from '../../workflows/bootstrap/catalog.ts';
import { type BootstrapSecret, isFromGit, mayAccess } from '../../workflows/bootstrap/secret.ts';
import { type HomeSection, maxSecretsOnHome } from '../../workflows/review/home.ts';
import { summariseFile } from './describe.ts';

export const bootstrapOnHome: HomeSection = async (source, actor, call) => {
  const viewer = { ...source, actor, call };
  const { secrets, gaps } = await prefetchCatalog(viewer)();
  const { damaged = [], whole = [] } = Object.groupBy(
    secrets.filter((each) => isFromGit(each) && mayAccess(viewer, 'read', each)),
    ({ problem }) => (problem === undefined ? 'whole' : 'damaged'),
  );
  const all = [...damaged, ...whole];
  const missing = gaps.filter(({ isLasting }) => !isLasting).map(describeGap);
  const card: Card = {
    state: damaged.length > 0 ? 'warning' : 'info',
    title: missing.length > 0 ? 'Bootstrap secrets' : count(all.length, 'bootstrap secret'),
    lines: [...all.slice(0, maxSecretsOnHome).map(lineOf), ...missing],
    actions: all.length > maxSecretsOnHome ? [{ label: 'List all', command: botCommand('secret list') }] : [],
  };
  return { tasks: [], notes: [], cards: all.length + missing.length === 0 ? [] : [card] };
};

function lineOf(secret: BootstrapSecret): Text {
  const time = secret.file?.lastEncrypted;
  return [
    `• ${secret.name}: ${summariseFile(secret)}`,
    ...(time === undefined ? [] : ['; last encrypted ', { time }]),
  ];
}
