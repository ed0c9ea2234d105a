/** Shows SOPS files beside the other secrets, and protects the key that decrypts them. */

import type { Feature } from '../feature.ts';
import { ageKey } from './guard.ts';
import { bootstrapOnHome } from './home.ts';
import { listBootstrapSecrets } from './list.ts';
import { showBootstrapSecret } from './status.ts';
import { showBootstrapUsers } from './uses.ts';

export const bootstrapSecretsFeature: Feature = {
  name: 'bootstrap-secrets',
  guards: { ageKey },
  homeSections: [bootstrapOnHome],
  commandParts: { listBootstrapSecrets, showBootstrapSecret, showBootstrapUsers },
};
