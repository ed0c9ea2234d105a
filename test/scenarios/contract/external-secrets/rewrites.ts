/**
 * The result of applying `rewrite.regexp` steps to `API_KEY` in Go. Each step is [source, target].
 */
export const rewrites: readonly {
  readonly steps: readonly (readonly [string, string])[];
  readonly makes: string;
}[] = [
  { steps: [['(.*)', 'sonarr_$1']], makes: 'sonarr_API_KEY' },
  { steps: [['(.*)', '$1_x']], makes: '' },
  { steps: [['(.*)', '${1}_x']], makes: 'API_KEY_x' },
  { steps: [['(?P<first>[A-Z]+)_(?P<rest>.*)', '${rest}_$first$9']], makes: 'KEY_API' },
  { steps: [['[A-Z]*', 'x']], makes: 'x_x' },
  { steps: [['^API_', '']], makes: 'KEY' },
  { steps: [['(?i)_key$', '.token']], makes: 'API.token' },
  {
    steps: [
      ['K', '$$-$'],
      ['\\$', 'S'],
    ],
    makes: 'API_S-SEY',
  },
];
