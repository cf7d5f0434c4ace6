# Three servers in three containers, each of which represents a machine. Before the first start, run in this
# directory:
#   cargo build --release -p labserve && openssl rand -hex 32 >secret
# The C library of the image must be at least as new as the one used to build the program.
x-server: &server
  image: docker.io/library/debian:bookworm-slim
  restart: on-failure
  # Forwards signals, so that `docker compose stop` need not wait and kill.
  init: true
  entrypoint:
    - /labserve
    - --peers=host0:7000,host1:7000,host2:7000
    - --listen=0.0.0.0:7000
    - --redis=0.0.0.0:6379
    - --secret-file=/secret
    - --directory=/data

services:
  host0:
    <<: *server
    command: [--me=0]
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["../../../target/release/labserve:/labserve:ro", "./secret:/secret:ro", "data0:/data"]
  host1:
    <<: *server
    command: [--me=1]
    ports: ["127.0.0.1:6380:6379"]
    volumes: ["../../../target/release/labserve:/labserve:ro", "./secret:/secret:ro", "data1:/data"]
  host2:
    <<: *server
    command: [--me=2]
    ports: ["127.0.0.1:6381:6379"]
    volumes: ["../../../target/release/labserve:/labserve:ro", "./secret:/secret:ro", "data2:/data"]

volumes:
  data0:
  data1:
  data2:
