/** Scenarios in which a pod starts without a value that it names. */

import { expect } from 'vitest';
import { scenario } from './scenario.ts';

export function references(): void {
  scenario(
    'a subPath that names a missing key is an empty directory, and status names the key',
    async ({ apps, chat }) => {
      const app = await apps.start({
        script: '[ -d /api-key ] && TOKEN="a directory with $(ls -A /api-key | wc -l) files"; serve; idle',
        state: { secret: { secretName: 'web' } },
        container: { volumeMounts: [{ name: 'state', mountPath: '/api-key', subPath: 'API_KEY' }] },
      });
      expect(await app.runningValues()).toEqual(['a directory with 0 files']);
      const { state, text } = await chat.ask(`/secret status ${app.id}`);
      expect(state).not.toBe('success');
      expect(text).toMatch(/API_KEY.* by subPath/);
    },
  );
}
