/** `npm run year`: plays a year in a homelab, and saves its channel as a page. Exits with 1 if a rule is broken. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { simulateNetwork } from '../explorer/network.ts';
import { simulateRandomness } from '../explorer/random.ts';
import { clock, simulateTime } from '../explorer/time.ts';
import { isInChannel } from './channel.ts';
import { renderPage } from './page.ts';
import { playYear, variants } from './run.ts';
import { countByMonth } from './totals.ts';

const { values: options } = parseArgs({
  options: {
    variants: { type: 'string', default: Object.keys(variants).join() },
    days: { type: 'string', default: '365' },
  },
});

const [names, days] = [options.variants.split(','), Number(options.days)];
if (!Number.isInteger(days) || days < 1) throw new Error('--days must be a whole number, 1 or more');
if (!names.every((name) => Object.hasOwn(variants, name)))
  throw new Error(`--variants takes any of: ${Object.keys(variants).join(', ')}`);

const directory = join(import.meta.dirname, '../../../results/year');
mkdirSync(directory, { recursive: true });

await simulateNetwork();
simulateTime();
simulateRandomness();
for (const name of names) {
  const { messages, sizes, troubled, violations } = await playYear(variants[name], days);
  const page = join(directory, `${name}.html`);
  writeFileSync(page, renderPage(`${days} days: ${name}`, messages, clock.now()));
  const months = [...countByMonth(messages)].map(
    ([month, count]) => `${month}: ${count}${troubled.has(month) ? '*' : ''}`,
  );
  console.log(
    `\n${name}: ${messages.filter(isInChannel).length} messages, ${violations.length} violations, ${page}`,
  );
  console.log(`${months.join(', ')} (* had a real problem)`);
  console.table(
    sizes.map((each, index) => ({ week: index + 1, ...each })).filter(({ week }) => week % 13 === 0),
  );
  for (const { rule, about } of violations) console.log(`Rule ${rule}: ${about}`);
  if (violations.length > 0) process.exitCode = 1;
}
