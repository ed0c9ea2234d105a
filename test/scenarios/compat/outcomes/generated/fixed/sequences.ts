/* The sequences that every comparison starts with: routes that the generator lacks, and cases too rare to be drawn. */
import type { Sequence, Step } from '../observe.ts';
import { revealingLength } from '../values.ts';
import { firstButtons, night } from './bot.ts';
import { init } from './init.ts';

const commands = (...lines: readonly string[]): readonly Step[] => lines.map((line) => ({ line }));

const installed = { answers: 'all.yaml', installedWith: 'required.yaml' } as const;

export const fixedSequences: readonly Sequence[] = [
  { name: 'keys-night', world: 'key-kinds', steps: [night] },
  { name: 'keys-slack-unrecorded', world: 'key-kinds', steps: [firstButtons('unrecorded')] },
  { name: 'keys-slack-recorded', world: 'key-kinds', steps: [firstButtons('recorded')] },
  { name: 'keys-bulk', world: 'key-kinds', steps: commands('secret rotate recorded/* --confirm') },
  { name: 'keys-leaked', world: 'key-kinds', steps: commands('secret leaked recorded --confirm') },
  { name: 'init-new', world: 'before-init', steps: [init({ answers: 'all.yaml' })] },
  { name: 'init-again', world: 'before-init', steps: [init(installed)] },
  {
    name: 'init-variable',
    world: 'before-init',
    steps: [init({ ...installed, edits: { 'values.podAnnotations.timezone': `\${TIMEZONE}` } })],
  },
  {
    name: 'init-values-from',
    world: 'before-init',
    steps: [
      init({ ...installed, edits: { valuesFrom: [{ kind: 'ConfigMap', name: 'chatelaine-values' }] } }),
    ],
  },
  {
    name: 'values-generated',
    world: 'flux',
    steps: ['', ' --alphabet url-safe'].map((flag) => ({
      line: `secret rotate media/jellyfin api-key --length ${revealingLength}${flag}`,
    })),
  },
  {
    name: 'values-entered',
    world: 'flux',
    steps: ['\n', '\r\n', '\na second line\n'].map((inputEnding) => ({
      line: 'secret set media/plex claim-token --from-file -',
      inputEnding,
    })),
  },
  {
    name: 'override',
    world: 'flux',
    steps: commands(
      'secret rotate shop/mail SMTP_PASSWORD',
      'secret todo shop --exit-code',
      'secret leaked shop --confirm',
    ),
  },
  {
    name: 'set-expires',
    world: 'flux',
    steps: commands('secret set media/plex claim-token --from-file - --expires 2099-01-31'),
  },
  {
    name: 'set-after-revocation',
    world: 'flux',
    steps: commands(
      'secret leaked media/plex --confirm',
      'secret revoked media/plex claim-token',
      'secret set media/plex claim-token --from-file -',
    ),
  },
  {
    name: 'set-before-revocation',
    world: 'flux',
    steps: commands(
      'secret leaked media/plex --confirm',
      'secret set media/plex claim-token --from-file -',
      'secret revoked media/plex claim-token',
    ),
  },
  {
    name: 'set-with-login-check',
    world: 'flux+worker',
    steps: commands(
      'secret policy media/jellyfin api-key --location external',
      'secret leaked media/jellyfin --confirm',
      // The mock app only accepts a value that it runs with. Only a vault-only value is tested after the restart.
      'secret policy media/jellyfin api-key --location vault-only --confirm',
      'secret set media/jellyfin api-key --from-file -',
    ),
  },
];
