/** Decides whether the tests with real pods can run in this process. */

import { isInSandbox } from '../servers/pods/pod-cluster.ts';
import { whyNoPods } from '../servers/pods/requirements.ts';

/** The reason for skipping the tests, or false. */
export const whySkipped: string | false =
  !isInSandbox() && ((await whyNoPods()) || 'real pods need the sandbox that `npm run test:pods` starts');
