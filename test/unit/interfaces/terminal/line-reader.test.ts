import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { LineReader } from '../../../../src/interfaces/terminal/line-reader.ts';

/** Each further chunk arrives during one of the reader's pauses. */
async function paste(first: string, ...rest: string[]) {
  const input = Object.assign(new PassThrough(), { isTTY: true });
  let screen = '';
  const source = { input, write: (text) => (screen += text), signal: new AbortController().signal };
  const sleep = () => turn(input.write(rest.shift() ?? ''));
  const value = new LineReader(source, () => new Error('interrupted')).nextValue({ sleep });
  input.write(first);
  return { value: await value, screen, rest };
}

test('a line may end in CRLF and a further Enter', async () => {
  expect((await paste('one\r\n', '\r')).value).toBe('one');
});

test('a slow paste of several lines is read to its end, and refused', async () => {
  expect(await paste('one\r', 'two\r', 'three\r', 'four')).toEqual({
    value: undefined,
    screen: '> \n',
    rest: [],
  });
});

test('Ctrl-C just after Enter cancels the value', async () => {
  await expect(paste('one\r', '\x03')).rejects.toThrow('interrupted');
});
