/** Starts a real server for the first test that needs it. */

import { beforeEach } from 'vitest';

export function useServer<Rig>(
  whyMissing: () => Promise<string | false> | string | false,
  start: () => Promise<Rig>,
  timeoutMs?: number,
): () => Rig {
  let rig: Rig;
  beforeEach(async ({ skip }) => {
    const why = await whyMissing();
    if (why) skip(why);
    rig ??= await start();
  }, timeoutMs);
  return () => rig;
}
