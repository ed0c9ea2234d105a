/** Recognises a value with which two of the cluster's own containers authenticate each other. */

import { wholeKeyOf } from '../../../core/ports/topology.ts';
import { parseAddress } from './address.ts';
import type { KeyUse } from './logins/login.ts';

/** Bounds the number of pairs. */
const maxUses = 10;

/** Containers with one image also share the app's other secrets, and a name such as `SECRET_KEY` may protect data. */
export function isBetweenPeers(uses: readonly KeyUse[]): boolean {
  const tokens = uses
    .filter(
      ({ setting }) => wholeKeyOf(setting.value) && /(?:TOKEN|SECRET|(?:API|HMAC)_KEY)$/.test(setting.words),
    )
    .slice(0, maxUses);
  return tokens.some((client) =>
    tokens.some((server) => client.container.image !== server.container.image && hasAddress(client, server)),
  );
}

function hasAddress({ app, settings, network }: KeyUse, server: KeyUse): boolean {
  return settings.some(({ words, value }) => {
    const { host, scheme, port } = parseAddress(value);
    if (host === undefined || !(scheme || port || words.endsWith('HOST'))) return false;
    if (app !== server.app) return network.leadsTo(app, host, server.app);
    return (
      /^(?:localhost|127\.0\.0\.1)$/.test(host) &&
      server.container.ports.some((each) => each.containerPort === port)
    );
  });
}
