# Takes, charges and ships orders. system.toml is converted from this file.
name: orders

x-app: &app
  image: orders-python
  build: .
  working_dir: /app
  volumes: [./app:/app:ro]
  user: nobody
  restart: unless-stopped
  stop_grace_period: 30s
  environment:
    DATABASE_URL: postgres://postgres:for-tests-only@db
    BROKER_URL: redis://broker
    MISTAKE: ${MISTAKE:-none}
  depends_on:
    broker: { condition: service_healthy }
    migrate: { condition: service_completed_successfully }

services:
  proxy:
    image: nginx
    ports: ["8080:80"]
    volumes: [./nginx.conf:/etc/nginx/nginx.conf:ro]
    depends_on: [api]

  api:
    <<: *app
    command: python3 api.py
    expose: [8000]
    deploy: { replicas: 2 }

  worker:
    <<: *app
    command: python3 worker.py

  provider:
    image: orders-python
    build: .
    working_dir: /app
    command: python3 provider.py
    volumes: [./app:/app:ro]
    expose: [80]
    networks:
      default: { aliases: [api.pay.example] }

  db:
    image: postgres:15
    command: postgres -c shared_buffers=8MB
    environment:
      POSTGRES_PASSWORD: for-tests-only
      # These halve the time that a new database takes.
      POSTGRES_INITDB_ARGS: --no-sync --wal-segsize=1
      TZ: UTC
    volumes: [database:/var/lib/postgresql/data]
    stop_signal: SIGINT
    healthcheck:
      test: pg_isready --host localhost
      interval: 1s

  migrate:
    image: postgres:15
    command: psql postgres://postgres:for-tests-only@db --set ON_ERROR_STOP=1 --file /schema.sql
    volumes: [./schema.sql:/schema.sql:ro]
    depends_on:
      db: { condition: service_healthy }

  broker:
    image: redis:7
    command: redis-server --protected-mode no --appendonly yes --appendfsync always
    volumes: [queue:/data]
    healthcheck:
      test: [CMD, redis-cli, -e, ping]
      interval: 1s

volumes:
  database:
  queue:
