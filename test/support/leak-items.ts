/** Reads the leaks on the to-do list, as JSON output has them. */

import { admin, type Harness, shownText } from './harness.ts';

export async function leakItems(harness: Harness) {
  const parsed = harness.read('secret todo --kind leaked', admin);
  if (parsed.kind !== 'ready') throw new Error(shownText(parsed.card));
  return (await harness.run(parsed, admin)).facts?.().todo ?? [];
}
