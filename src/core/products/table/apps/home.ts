/** The table's rows for household apps. */

import type { Product } from '../../product.ts';
import { laravel, protectingTokens, signing } from './rows.ts';

export const home: readonly Product[] = [
  {
    name: 'Home Assistant',
    aliases: 'HASS',
    tokens: { page: 'your profile → Security → Long-lived access tokens' },
  },
  {
    name: 'Zigbee2MQTT',
    aliases: 'Z2M ZIGBEE',
    keys: {
      data: 'NETWORK_KEY CONFIG_ADVANCED_NETWORK_KEY',
      served: 'CONFIG_FRONTEND_AUTH_TOKEN',
      sources: ['Koenkk/zigbee2mqtt:lib/extension/frontend.ts'],
    },
  },
  {
    name: 'Z-Wave JS',
    aliases: 'ZWAVE',
    keys: {
      data: 'NETWORK_KEY KEY_S0_LEGACY KEY_S2_UNAUTHENTICATED KEY_S2_AUTHENTICATED KEY_S2_ACCESS_CONTROL',
    },
  },
  { name: 'n8n', refused: [{ name: /^KEY$/, image: /n8n/ }], tokens: { page: 'Settings → n8n API' } },
  { name: 'Mealie', tokens: { page: 'your profile → API Tokens' } },
  {
    name: 'Tandoor',
    image: /vabene1111\/recipes$|tandoorrecipes\//,
    keys: { own: 'SECRET_KEY', sources: ['TandoorRecipes/recipes:recipes/settings.py'] },
  },
  { name: 'Sprout Track', keys: { data: 'ENC_HASH' } },
  signing('Baby Buddy', 'babybuddy/babybuddy:babybuddy/settings/base.py'),
  protectingTokens('wger', 'wger-project/wger:wger/utils/headless_long_lived.py'),
  protectingTokens('AdventureLog', 'seanmorley15/AdventureLog:backend/server/users/models.py'),
  laravel('Monica', /monica/),
  { ...laravel('Firefly III', /firefly/), aliases: 'FIREFLY', tokens: { page: 'Options → Profile → OAuth' } },
  { name: 'Ghostfolio', keys: { data: 'ACCESS_TOKEN_SALT' } },
];
