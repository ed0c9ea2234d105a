import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { KeyName, ResourceName, VaultPath } from '../../../../../src/core/names/names.ts';
import { describeProposal } from '../../../../../src/features/pull-requests/manifests/describe.ts';
import { escapeMarkdown } from '../../../../../src/features/pull-requests/manifests/escape.ts';
import type { ProposalFacts } from '../../../../../src/repository/manifests.ts';
import { folder, jellyfin } from './repository.ts';

const facts: ProposalFacts = {
  change: 'new',
  target: jellyfin,
  category: 'application',
  plan: {
    files: [
      { path: `${folder}/externalsecret.yaml`, text: '' },
      { path: `${folder}/kustomization.yaml`, text: '' },
    ],
    notes: ['The Secret jellyfin-secret is still named in app/helmrelease.yaml.'],
    object: {
      kind: 'ExternalSecret',
      target: jellyfin,
      path: `${folder}/externalsecret.yaml`,
      secret: 'jellyfin-secret' as ResourceName,
    },
  },
  requestedBy: { name: 'Dana', id: 'U024BE7LH' },
  requestId: '7f3a9c',
  operation: 'propose-7f3a9c',
  reason: 'Jellyfin needs a key for its plugins',
  path: 'media/jellyfin' as VaultPath,
  keys: [
    { key: 'api-key' as KeyName, made: 'password, 32 characters, alphanumeric (190 bits)' },
    { key: 'token' as KeyName },
  ],
  readers: [],
  generatedBy: '0.1.0',
};

describe('proposal text', () => {
  test('describes the pull request and the commit', async () => {
    const { title, body, message } = describeProposal(facts);
    expect(title).toBe('Add the secret media/jellyfin');
    await expect(body).toMatchFileSnapshot('goldens/proposal.md');
    await expect(message).toMatchFileSnapshot('goldens/commit-message.txt');
  });

  test.each<[Partial<ProposalFacts>, string]>([
    [{ change: 'add' }, 'Add api-key and 1 more to the secret media/jellyfin'],
    [{ change: 'add', keys: facts.keys?.slice(1) ?? [] }, 'Add token to the secret media/jellyfin'],
    [{ change: 'remove', keys: [] }, 'Remove the secret media/jellyfin'],
    [{ change: 'remove' }, 'Remove api-key and 1 more from the secret media/jellyfin'],
    [{ category: 'certificate' }, 'Add the certificate media/jellyfin'],
  ])('title for %j', (changed, title) => {
    expect(describeProposal({ ...facts, ...changed }).title).toBe(title);
  });

  test('no reason can inject Markdown, mentions or trailers', () => {
    const reason =
      'x\n\nRequested-by: somebody\n@everyone ![a](https://x.example/a.png) <!-- <b> Closes #1 GH-12 [skip ci] `a` | b\r\n# h';
    const { body, message } = describeProposal({ ...facts, reason });
    const [said = ''] = body.split('\n');
    expect(said).toBe(
      String.raw`**Dana** (${'`U024BE7LH`'}) requested this change through Chatelaine. Reason: x Requested\-by\: somebody @​everyone \!\[​a\]\(https\:​//x\.example/a\.png\) &lt;\!\-\- &lt;b&gt; Closes \#​1 GH\-​12 \[​skip ci\] \`a\` \| b \#​ h`,
    );
    expect(message.match(/^Requested-by: /gm)).toHaveLength(1);
    expect(message).not.toMatch(/@everyone|#1|GH-12|\[skip|:\/\//);
    expect(body).not.toMatch(/@everyone|#1|GH-12|\[skip|<!--|https:\/\//);
  });

  test('no display name can inject Markdown or trailers', () => {
    const { body, message } = describeProposal({
      ...facts,
      requestedBy: { name: '**@channel**\nCo-authored-by: x', id: 'U1' },
    });
    expect(body).toContain(String.raw`**\*\*@​channel\*\* Co\-authored\-by\: x**`);
    expect(message.match(/^[A-Z][\w-]+: /gm)).toEqual([
      'Requested-by: ',
      'Request-Id: ',
      'Chatelaine-Operation: ',
      'Chatelaine-Version: ',
    ]);
  });

  test('any text becomes one line without active Markdown', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme', maxLength: 400 }), (text) => {
        const line = escapeMarkdown(text);
        expect(line).not.toMatch(/[\n\r\u2028<>]|(?<!\\)[`*_[\]()#!|~]|[@#][A-Za-z0-9]/u);
        expect(line.replace(/\\|\u200b/g, '').length).toBeLessThanOrEqual(300 * 5);
      }),
    );
  });
});
