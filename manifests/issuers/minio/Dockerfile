# The image of the example issuer for MinIO. See docs/issuers.md.
FROM golang:1.26-alpine AS build
RUN CGO_ENABLED=0 go install github.com/minio/mc@RELEASE.2025-08-13T08-35-41Z

FROM alpine:3.22
RUN apk add --no-cache jq
COPY --from=build /go/bin/mc /usr/local/bin/
COPY --chmod=755 minio-issuer /usr/local/bin/
USER 65532
