/** Lists the commands that work without a configuration file. */

const queries = [
  'secret list',
  'secret status',
  'secret uses',
  'secret history',
  'secret todo',
  'secret get',
  // Without answers to save.
  'secret classify',
  'vault status',
];

const rotations = ['secret rotate', 'secret leaked'];

export function worksReadOnly(name: string, isDryRun: boolean): boolean {
  return queries.includes(name) || (isDryRun && rotations.includes(name));
}
