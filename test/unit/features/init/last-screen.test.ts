import { expect, test } from 'vitest';
import { layOutLastScreen } from '../../../../src/features/init/last-screen.ts';
import { heightOf } from '../../../../src/features/init/screen.ts';

test.each([
  ['short steps', 'Run:\ncommand', /3\. Run:\n +command\n.*2 more steps/s],
  ['long commands', `Run:\n${'x'.repeat(900)}`, /1\. Run:\n +x+\n +2\. Run: \(see the file\)/],
  ['long instructions', 'word '.repeat(200), /4 more steps/],
])('%s fit the screen', (_, step, shown) => {
  const steps = Array.from({ length: 5 }, () => step);
  const lines = layOutLastScreen({ summary: ['Wrote.'], heading: 'Next steps:', steps, file: 'steps.txt' });
  expect(heightOf(lines)).toBeLessThan(24);
  expect(lines.join('\n')).toMatch(shown);
});
