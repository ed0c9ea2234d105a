# A tag v1.2.3 publishes the image ghcr.io/OWNER/chatelaine:1.2.3 and the chart ghcr.io/OWNER/charts/chatelaine:1.2.3, where OWNER
# owns this repository. Both are signed with the identity of this workflow, so there is no signing key to steal. The npm
# package is attached to the GitHub release, and published to npm if the owner has switched that on. See scripts/PUBLISHING.md.
name: Release
on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']
permissions:
  contents: read
defaults:
  run:
    # Unlike the default shell, this enables `pipefail`.
    shell: bash
jobs:
  tests:
    uses: ./.github/workflows/tests.yaml
  publish:
    needs: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # the release and its notes
      packages: write # image and chart
      id-token: write # the identity that signs
      attestations: write # how they were built
    outputs:
      checksum: ${{ steps.pack.outputs.checksum }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        # Don't use a cache, because another workflow could have tampered with it.
        with: { node-version: 26, check-latest: true, package-manager-cache: false }
      - run: npm ci
      # This empties dist/, so it must run before the release files are written there.
      # package.json is private, so that nobody publishes a clone by accident. Provenance requires the repository's URL.
      # The dependencies are in the bundle, so an installation needn't fetch them.
      - id: pack
        run: |
          npm pack --pack-destination "$RUNNER_TEMP"
          cd "$RUNNER_TEMP"
          tar -xzf chatelaine-*.tgz
          cd package
          npm pkg delete private dependencies scripts
          npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npm pack --pack-destination ..
          cd ..
          echo "checksum=$(sha256sum chatelaine-*.tgz)" >> "$GITHUB_OUTPUT"
      # Registries accept only lowercase names.
      - id: names
        run: |
          registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          {
            echo "version=${GITHUB_REF_NAME#v}"
            echo "image=$registry/chatelaine"
            echo "charts=$registry/charts"
          } >> "$GITHUB_OUTPUT"
      # If the changelog has no section for this version, this step fails before anything is published.
      - run: npm run release -- "$VERSION" "$GITHUB_REPOSITORY"
        env:
          VERSION: ${{ steps.names.outputs.version }}

      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      - uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2

      - id: image
        uses: docker/build-push-action@53b7df96c91f9c12dcc8a07bcb9ccacbed38856a # v7.3.0
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          sbom: true
          provenance: mode=max
          tags: ${{ steps.names.outputs.image }}:${{ steps.names.outputs.version }}
          labels: |
            org.opencontainers.image.source=${{ github.server_url }}/${{ github.repository }}
            org.opencontainers.image.revision=${{ github.sha }}
            org.opencontainers.image.version=${{ steps.names.outputs.version }}
            org.opencontainers.image.licenses=Apache-2.0
      # The chart names the image by its digest.
      - id: chart
        run: |
          npm run release -- "$VERSION" "$GITHUB_REPOSITORY" "$DIGEST"
          helm package dist/release/chart --destination dist/release
          helm push "dist/release/chatelaine-$VERSION.tgz" "oci://$CHARTS" 2>&1 | tee push.log
          echo "digest=$(sed -n 's/^Digest: //p' push.log)" >> "$GITHUB_OUTPUT"
        env:
          VERSION: ${{ steps.names.outputs.version }}
          DIGEST: ${{ steps.image.outputs.digest }}
          CHARTS: ${{ steps.names.outputs.charts }}

      - name: Sign and verify the image and the chart
        run: |
          for artifact in "$IMAGE" "$CHART"; do
            cosign sign --yes "$artifact"
            cosign verify "$artifact" \
              --certificate-oidc-issuer https://token.actions.githubusercontent.com \
              --certificate-identity "https://github.com/$GITHUB_WORKFLOW_REF"
          done
        env:
          IMAGE: ${{ steps.names.outputs.image }}@${{ steps.image.outputs.digest }}
          CHART: ${{ steps.names.outputs.charts }}/chatelaine@${{ steps.chart.outputs.digest }}
      # In a private repository, attestations require GitHub Enterprise Cloud. Set the variable ATTEST_PRIVATE to true if you have it.
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: ${{ !github.event.repository.private || vars.ATTEST_PRIVATE == 'true' }}
        with:
          subject-name: ${{ steps.names.outputs.image }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: ${{ !github.event.repository.private || vars.ATTEST_PRIVATE == 'true' }}
        with:
          subject-name: ${{ steps.names.outputs.charts }}/chatelaine
          subject-digest: ${{ steps.chart.outputs.digest }}
          push-to-registry: true

      - run: |
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME" --notes-file dist/release/notes.md \
            dist/release/ocirepository.yaml "$RUNNER_TEMP/chatelaine-$VERSION.tgz#npm package"
        env:
          VERSION: ${{ steps.names.outputs.version }}
          GH_TOKEN: ${{ github.token }}
  # A separate job can be run again without publishing the image and the chart again.
  npm:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write # npm trusts this workflow's identity, so there is no token
    steps:
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with: { node-version: 26, check-latest: true, package-manager-cache: false }
      # Anyone with write access can replace a release's files, so check that this is the one that was built above.
      - name: Publish the CLI to npm
        run: |
          if [ "$PUBLISH_NPM" != true ]; then
            echo "::notice::Skipped publishing to npm, because the repository variable PUBLISH_NPM isn't true. See scripts/PUBLISHING.md."
            exit 0
          fi
          tarball=chatelaine-${GITHUB_REF_NAME#v}.tgz
          gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --pattern "$tarball"
          sha256sum --check <<< "$CHECKSUM"
          npm publish "./$tarball" --provenance --access public
        env:
          PUBLISH_NPM: ${{ vars.PUBLISH_NPM }}
          CHECKSUM: ${{ needs.publish.outputs.checksum }}
          GH_TOKEN: ${{ github.token }}
