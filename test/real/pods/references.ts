/** Scenarios in which a pod starts without a value that it names. */

import { expect } from 'vitest';
import { applyManifests } from '../servers/manifests.ts';
import { workloadManifest } from './app-manifests.ts';
import { rotate } from './commands.ts';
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

  scenario(
    'a rotation asks about a missing key, and doesn’t blame its value',
    async ({ bot, apps, chat }) => {
      const app = await apps.start();
      const env = [{ name: 'SMTP', valueFrom: { secretKeyRef: { name: 'web', key: 'SMTP_PASSWORD' } } }];
      await applyManifests(bot.cluster.adminApi, [workloadManifest(apps.namespace, { container: { env } })]);
      await app.podThat('lacks the key', (pod) => JSON.stringify(pod).includes('CreateContainerConfigError'));
      const question = await chat.ask(rotate(app));
      expect(question.text).toMatch(/SMTP_PASSWORD[^]*Run anyway/);
      expect(await app.valueInVault(2)).toBeUndefined();
      await chat.press(question, 'Run anyway');
      const { text } = await chat.message('the failure', ({ state }) => state === 'failure');
      expect(await app.valueInVault(3)).toBeUndefined();
      expect(text).toContain('Secret web lacks SMTP_PASSWORD');
      expect(text).not.toMatch(/undo/i);
    },
  );
}
