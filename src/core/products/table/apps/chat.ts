/** The table's rows for chat servers. */

import type { Product } from '../../product.ts';

export const chat: readonly Product[] = [
  {
    name: 'Synapse',
    keys: {
      served: `REGISTRATION_SHARED_SECRET SHARED_SECRET SECRET AS_TOKEN HS_TOKEN DOUBLE_PUPPET_AS_TOKEN
        DOUBLE_PUPPET_HS_TOKEN`,
      own: 'MACAROON_SECRET_KEY FORM_SECRET',
      sources: [
        'element-hq/synapse:synapse/rest/admin/users.py',
        'element-hq/synapse:synapse/config/mas.py',
        'element-hq/synapse:synapse/config/appservice.py',
        'element-hq/synapse:synapse/util/macaroons.py',
        'element-hq/synapse:synapse/rest/consent/consent_resource.py',
      ],
    },
  },
  {
    name: 'Matrix Authentication Service',
    aliases: 'MAS',
    keys: {
      served: 'SHARED_SECRET MATRIX_SECRET SYNAPSE_SECRET',
      sources: ['element-hq/matrix-authentication-service:crates/config/src/sections/matrix.rs'],
    },
  },
  { name: 'Hookshot', image: /matrix-hookshot$/, keys: { data: 'PEM_KEY PASSKEY PASSKEY_PEM' } },
  { name: 'mautrix', image: /(?:^|\/)mautrix\//, keys: { data: 'PICKLE_KEY' } },
  { name: 'Matrix', keys: { issued: 'TOKEN BOT_TOKEN' } },
];
