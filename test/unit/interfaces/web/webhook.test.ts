import { expect, onTestFinished, test } from 'vitest';
import { serveWebhooks } from '../../../../src/interfaces/web/webhook.ts';

test('a delivery that can’t be checked gets an error, and doesn’t stop the bot', async () => {
  const { port, close } = await serveWebhooks(0, {
    receive() {
      throw new Error('the secret is unreadable');
    },
  });
  onTestFinished(close);
  const response = await fetch(`http://127.0.0.1:${port}/webhook`, { method: 'POST', body: '{}' });
  expect(response.status).toBe(500);
});
