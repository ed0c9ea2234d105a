# The bundled bot on a small image. It runs as a non-root user, and needs no writable directory.
# The worker's Job uses the same image, and runs /app/worker.js instead of the entry point.
# Run it with a read-only root file system; it keeps no state of its own.
# Both base images must have a Node.js that `engines` in package.json allows, or the bot refuses to start. Distroless has no
# tag for a Node.js release, so build with --pull. Before you pin a digest, run `node --version` in that image.
# What is built here is the same for every processor, so it is built on the one at hand.
FROM --platform=$BUILDPLATFORM node:26.15.1-trixie-slim AS build
# The bundle hides which packages are in it: the list of a release (SBOM) is made of this stage, too.
ARG BUILDKIT_SBOM_SCAN_STAGE=true
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY tsconfig.json ./
COPY scripts ./scripts
COPY commands ./commands
COPY src ./src
# Without --playground, so that the image contains no simulated servers.
RUN node scripts/build.ts

# Some versions of Podman and Buildah pick the wrong platform for a later stage unless it names one.
FROM --platform=$TARGETPLATFORM gcr.io/distroless/nodejs26-debian13:nonroot
WORKDIR /app
COPY --from=build /src/dist/ ./
COPY LICENSE /
# For `chatelaine docs`, which looks next to the bundle's directory, as in the npm package.
COPY README.md SECURITY.md CHANGELOG.md /
COPY docs /docs
COPY manifests /manifests
ENV NODE_ENV=production CHATELAINE_CONFIG=/etc/chatelaine/chatelaine.yaml
# glibc gives back what was needed for the start only. What V8 keeps is limited in src/app/run/memory.ts.
ENV MALLOC_ARENA_MAX=2 MALLOC_MMAP_THRESHOLD_=65536 MALLOC_TRIM_THRESHOLD_=65536
USER 65532:65532
ENTRYPOINT ["/nodejs/bin/node", "/app/chatelaine.js"]
