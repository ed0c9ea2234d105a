import { describe, expect, test } from 'vitest';
import { isSameRepository } from '../../../../src/core/names/repository-url.ts';

const url = 'https://github.com/robin/home-ops';

describe('URLs of the same repository', () => {
  test.each([
    ['ssh://git@github.com/robin/home-ops.git', true],
    ['git@github.com:robin/home-ops.git', true],
    ['https://GitHub.com/Robin/home-ops/', true],
    ['https://token@github.com/robin/home-ops', true],
    ['ssh://git@github.com:22/robin/home-ops', true],
    ['ssh://git@ssh.github.com:443/robin/home-ops.git', true],
    ['https://github.com:8443/robin/home-ops', false],
    ['https://github.com/robin/home-ops-2', false],
    ['https://evil.example/github.com/robin/home-ops', false],
    ['not an address', false],
  ])('%s: %s', (address, same) => {
    expect(isSameRepository(url, address)).toBe(same);
  });
});
