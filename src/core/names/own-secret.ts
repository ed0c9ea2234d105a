/** Names the bot's own Secret. */

import type { ResourceName } from './names.ts';

/** The Secret whose keys the chart mounts as files. */
export const tokensSecretName = 'chatelaine-tokens' as ResourceName;
