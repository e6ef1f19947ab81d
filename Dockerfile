# An image with the broker, CA certificates and license notices. See docs/deployment.md.
# cmd/internal/dist supplies the files, and reads the last stage to build the same image without a container engine.
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=
RUN CGO_ENABLED=0 go run ./cmd/internal/dist -version "$VERSION" -rootfs /rootfs && mkdir /data

FROM scratch
COPY --from=build /rootfs /
COPY --from=build --chown=65532:65532 /data /data
# These addresses are not loopback, so the broker starts only with WASMILL_AUTH or --auth.
ENV PATH=/usr/local/bin WASMILL_DATA=/data WASMILL_HTTP=0.0.0.0:8640 WASMILL_KAFKA=0.0.0.0:9092
USER 65532:65532
VOLUME /data
# HTTP, peers, Kafka
EXPOSE 8640 8641 9092
ENTRYPOINT ["wasmill"]
CMD ["serve"]
