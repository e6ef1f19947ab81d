# Three brokers for clients on this machine, without TLS or authentication. See docs/deployment.md.
name: wasmill

x-broker: &broker
  image: wasmill
  pull_policy: never
  command:
    - serve
    - --auth=off # the ports are published only on loopback
    - --join=wasmill-1:8640,wasmill-2:8640,wasmill-3:8640
    - --cluster-size=3
    - --min-replication=3
  restart: unless-stopped
  stop_grace_period: 60s # longer than --shutdown-timeout
  mem_limit: 1g # the broker derives its memory budgets from this limit
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Reports the health of the whole cluster. Do not make one broker depend on another: they need a quorum to start.
  healthcheck:
    test: [CMD, wasmill, status]
    interval: 10s
    timeout: 10s
    start_period: 60s

services:
  wasmill-1:
    <<: *broker
    environment:
      WASMILL_BROKER_ID: "1"
      WASMILL_ADVERTISE: http://127.0.0.1:8640
      WASMILL_ADVERTISE_KAFKA: 127.0.0.1:9092
      WASMILL_ADVERTISE_PEER: wasmill-1:8641
    ports: ["127.0.0.1:8640:8640", "127.0.0.1:9092:9092"]
    volumes: ["data-1:/data"]

  wasmill-2:
    <<: *broker
    environment:
      WASMILL_BROKER_ID: "2"
      WASMILL_ADVERTISE: http://127.0.0.1:8650
      WASMILL_ADVERTISE_KAFKA: 127.0.0.1:9093
      WASMILL_ADVERTISE_PEER: wasmill-2:8641
    ports: ["127.0.0.1:8650:8640", "127.0.0.1:9093:9092"]
    volumes: ["data-2:/data"]

  wasmill-3:
    <<: *broker
    environment:
      WASMILL_BROKER_ID: "3"
      WASMILL_ADVERTISE: http://127.0.0.1:8660
      WASMILL_ADVERTISE_KAFKA: 127.0.0.1:9094
      WASMILL_ADVERTISE_PEER: wasmill-3:8641
    ports: ["127.0.0.1:8660:8640", "127.0.0.1:9094:9092"]
    volumes: ["data-3:/data"]

volumes:
  data-1:
  data-2:
  data-3:
