FROM debian:12-slim
RUN apt-get update \
    && apt-get install --yes --no-install-recommends python3 python3-psycopg2 python3-redis \
    && rm -rf /var/lib/apt/lists
