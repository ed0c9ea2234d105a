import { expect, onTestFinished, test } from 'vitest';
import { markedContainer, reloaderCases, reloaderObjects } from '../../contract/reloader.ts';
import { startWorld, until } from './support.ts';

test.each(reloaderCases)('the mock Reloader acts like the real one on $what', async (each) => {
  const { kubernetes } = await startWorld(Object.values(reloaderObjects('media', each, 'old')));
  onTestFinished(() => kubernetes.close());
  kubernetes.put(reloaderObjects('media', each, 'new').secret);
  await until(() => kubernetes.settled());
  expect(markedContainer(kubernetes.object('Deployment', 'media', 'app'))).toBe(each.marks);
});
