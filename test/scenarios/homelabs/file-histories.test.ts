import { expect, test } from 'vitest';
import { describeFileHistory, generateFileHistories } from './generate/file-history.ts';
import { judgeFileHistory } from './judge/files.ts';
import { playFileHistory } from './run/history/files.ts';

/** A sample this small may not draw these. */
const found = [
  { name: 'secret.yaml', moves: ['leaked', 'close'] },
  { name: 'secret.sops.yaml', moves: ['leaked', 'replace [the app crashes]', 'undo'] },
  { name: 'secret.sops.yaml', moves: ['leaked', 'remove', 'close'] },
];

const histories = [...generateFileHistories(Number(process.env['PROPERTY_SEED'] ?? 1), 6), ...found];

test.each(histories.map((each) => [describeFileHistory(each), each]))(
  'a SOPS file’s history: %s',
  async (_name, history) => {
    expect(judgeFileHistory(await playFileHistory(history)).join('\n\n')).toBe('');
  },
);
