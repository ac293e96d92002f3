# Build the binary first, then the image, both in the root of the checkout:
#   npm run build:binary && docker build -f packaging/Dockerfile -t etcdkit .
# `npm run build:image` builds the same image without Docker. It reads ENV, USER and ENTRYPOINT from this file.
FROM debian:bookworm-slim AS build
COPY scripts/image-root.sh release/etcdkit-*-linux-*.tar.gz /build/
# With archives of several versions, the newest is used.
RUN arch=$(dpkg --print-architecture | sed s/amd64/x64/) \
 && sh /build/image-root.sh "$(ls -v /build/etcdkit-*-linux-$arch.tar.gz | tail -n 1)" /image

FROM scratch
COPY --from=build /image /
ENV PATH=/usr/local/bin:/usr/bin:/bin
USER 65532:65532
ENTRYPOINT ["etcdkit"]
