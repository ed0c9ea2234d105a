import { describe, expect, test } from 'vitest';
import { readSigningKeys } from '../../../../src/app/signing-keys.ts';
import type { Signer } from '../../../../src/engine/records/signature.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';

const [old = '', next = '', typed = '', ofAgents = ''] = ['a', 'b', 'c', 'd'].map((each) => each.repeat(64));

/**
 * Loads the keys of a process with these files. By default, the bot's keys are where manifests/
 * mounts them.
 */
function keysOf(reader: Signer, files: Readonly<Record<string, string>>, signing = '') {
  const text = `vault: { address: "http://vault:8200", auth: { tokenFile: /token } }\n${signing}`;
  const readFile = (path: string): string => {
    const content = files[path];
    if (content === undefined) throw new Error(`ENOENT ${path}`);
    return content;
  };
  return readSigningKeys(readConfiguration(text, 'chatelaine.yaml', { env: {}, readFile }), reader);
}

const mounted = '/var/run/secrets/signing/bot';
const withTerminal = 'signing: { terminalKeys: { file: /terminal } }\n';

describe('signing keys', () => {
  test('are read one per line, and a terminal never gets the bot’s keys', () => {
    const files = { [mounted]: `${next}\n${old}\n`, '/terminal': `${typed}\n` };
    const none = { bot: [], terminal: [], agent: [] };
    expect(keysOf('bot', files)).toEqual({ ...none, bot: [next, old] });
    expect(keysOf('bot', files, withTerminal)).toEqual({ ...none, bot: [next, old], terminal: [typed] });
    expect(keysOf('terminal', files, withTerminal)).toEqual({ ...none, terminal: [typed] });
  });

  test('of an agent are known to the components it can’t impersonate, but it knows none of theirs', () => {
    const files = { [mounted]: next, '/terminal': typed, '/agent': ofAgents };
    const signing = 'signing: { terminalKeys: { file: /terminal }, agentKeys: { file: /agent } }\n';
    expect(keysOf('bot', files, signing)).toEqual({ bot: [next], terminal: [typed], agent: [ofAgents] });
    expect(keysOf('terminal', files, signing)).toEqual({ bot: [], terminal: [typed], agent: [ofAgents] });
    expect(keysOf('agent', files, signing)).toEqual({ bot: [], terminal: [], agent: [ofAgents] });
    for (const [reader, shared] of [
      ['bot', next],
      ['terminal', typed],
    ] as const)
      expect(() => keysOf(reader, { ...files, '/agent': shared }, signing)).toThrow(
        'a key in signing.agentKeys is also in',
      );
  });

  test.each([
    ['are missing', 'bot', {}, ''],
    ['are empty', 'bot', { [mounted]: '\n' }, ''],
    ['could be guessed', 'bot', { [mounted]: `${next}\nsecret\n` }, ''],
    ['of a terminal are missing', 'terminal', { [mounted]: next }, withTerminal],
    ['of a terminal are not configured', 'terminal', { [mounted]: next }, ''],
    ['of an agent are not configured', 'agent', { [mounted]: next, '/terminal': typed }, withTerminal],
  ] as const)(
    'that %s prevent startup, and the error explains how to generate them',
    (_, reader, files, signing) => {
      expect(() => keysOf(reader, files, signing)).toThrow(
        expect.objectContaining({
          code: 'config-invalid',
          state: 'Chatelaine did not start.',
          next: expect.stringContaining('openssl rand -hex 32'),
        }),
      );
    },
  );
});
