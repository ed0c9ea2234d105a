import { expect, test } from 'vitest';
import { describeConnectionError } from '../../../src/core/connection-errors.ts';

test.each([
  ['ECONNREFUSED', 'connect', true],
  ['ENOTFOUND', 'getaddrinfo', true],
  ['EHOSTUNREACH', 'connect', true],
  ['EHOSTUNREACH', 'read', false],
  ['ENETUNREACH', 'write', false],
  ['ECONNRESET', 'read', false],
  ['CERT_HAS_EXPIRED', undefined, true],
  ['ERR_SSL_WRONG_VERSION_NUMBER', undefined, true],
  ['ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC', undefined, false],
])('%s at %s: reports that nothing was sent: %s', (code, syscall, isUnsent) => {
  const error = Object.assign(new Error('x'), { code, syscall });
  expect(describeConnectionError(error).isUnsent).toBe(isUnsent);
  expect(describeConnectionError(new AggregateError([error])).isUnsent).toBe(isUnsent);
});
