import { expect, test } from 'vitest';
import {
  attempt,
  fallBackTo,
  isHandover,
  isInterruption,
  isRecoverable,
  isRecoverableOrFrozen,
} from '../../../../src/core/async/interruption.ts';
import { ChatelaineError, type ErrorCode, errorCodes } from '../../../../src/core/errors.ts';

const running = { signal: new AbortController().signal };
const errorWith = (code: ErrorCode) =>
  new ChatelaineError({ code, activity: '', problem: '', state: '', next: '' });
const codesWhere = (matches: (error: unknown) => boolean) =>
  errorCodes.filter((code) => matches(errorWith(code)));

test('a freeze, lost data, a shutdown and a lost lease interrupt; every other known error is recoverable', () => {
  const interruptions = ['frozen', 'data-lost', 'stopping', 'lease-lost'];
  expect(codesWhere((error) => isInterruption(error, running))).toEqual(interruptions);
  expect(codesWhere((error) => !isRecoverable(error, running))).toEqual(interruptions);
});

test('any error is an interruption once the call is aborted', () => {
  const aborted = { signal: AbortSignal.abort() };
  expect(isInterruption(errorWith('vault-sealed'), aborted)).toBe(true);
  expect(isRecoverable(errorWith('vault-sealed'), aborted)).toBe(false);
  expect(isRecoverableOrFrozen(errorWith('frozen'), aborted)).toBe(false);
});

test('an unknown error is neither an interruption nor recoverable', () => {
  expect(isInterruption(new TypeError('bug'), running)).toBe(false);
  expect(isRecoverable(new TypeError('bug'), running)).toBe(false);
});

test('a freeze ends an operation, so it is not a handover to another pod', () => {
  expect(codesWhere(isHandover)).toEqual(['stopping', 'lease-lost']);
  expect(codesWhere((error) => !isRecoverableOrFrozen(error, running))).toEqual(['stopping', 'lease-lost']);
});

test('a fallback only replaces a recoverable error', () => {
  const recover = fallBackTo('unknown', running);
  expect(recover(errorWith('vault-sealed'))).toBe('unknown');
  expect(() => recover(errorWith('frozen'))).toThrow(ChatelaineError);
  expect(() => recover(new TypeError('bug'))).toThrow('bug');
});

test('an attempt only recovers from a recoverable error, also if the work throws at once', async () => {
  const failWith = (error) =>
    attempt(running, () => {
      throw error;
    }).recover(({ code }) => code);
  expect(await attempt(running, () => 'done').recover(() => 'failed')).toBe('done');
  expect(await failWith(errorWith('vault-sealed'))).toBe('vault-sealed');
  await expect(failWith(errorWith('frozen'))).rejects.toThrow(ChatelaineError);
  await expect(failWith(new TypeError('bug'))).rejects.toThrow('bug');
});
