import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findKubeconfig } from '../../../../src/app/connect/own-kubeconfig.ts';

test.each([
  [undefined, '.kube/config'],
  ['mistyped', 'mistyped'],
])('KUBECONFIG=%s leads to %s', (KUBECONFIG, expected) => {
  const HOME = mkdtempSync(join(tmpdir(), 'chatelaine-home-'));
  onTestFinished(() => rmSync(HOME, { recursive: true }));
  mkdirSync(join(HOME, '.kube'));
  writeFileSync(join(HOME, '.kube', 'config'), '');
  expect(findKubeconfig({ folder: HOME, env: { HOME, KUBECONFIG } }, undefined)).toBe(join(HOME, expected));
});
