/* `node test/scenarios/compat/freeze/outcomes.ts NAME PROGRAM` records the lines that a frozen release lacks, with its own built CLI. */
import { resolve } from 'node:path';
import { recordOutcomes } from '../outcomes/record.ts';
import { openRelease } from '../support/releases.ts';
import { saveSample } from './save.ts';

const [name, program] = process.argv.slice(2);
if (name === undefined || program === undefined) {
  console.error('Usage: node test/scenarios/compat/freeze/outcomes.ts NAME PROGRAM');
  process.exit(2);
}
const release = openRelease(name);
const hasSettleTime = release.text('configuration/schema.json').includes('"settleSeconds"');
const frozen = release.has('outcomes') ? release.read('outcomes') : {};
const outcomes = await recordOutcomes({ program: resolve(program), env: {} }, hasSettleTime, frozen);
saveSample(release.directory, 'outcomes', outcomes);
