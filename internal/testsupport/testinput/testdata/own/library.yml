# An application for tests. It has only keys that `docker stack deploy` 20.10 knows, too.
version: "3.9"

x-logging: &logging
  driver: json-file
  options: {max-size: 5m}

services:
  catalog:
    image: town/catalog:1.4
    command: serve --title "Town library"
    environment:
      PUBLIC_URL: https://${DOMAIN}/catalog
      LOAN_DAYS: ${LOAN_DAYS:-21}
      LATE_FEE: $$2
    ports:
      - 8088:80
      - {target: 9125, published: 9125, protocol: udp, mode: host}
    networks:
      proxy:
      shelves: {aliases: [books]}
    configs:
      - {source: opening-hours, target: /etc/hours.txt}
    secrets: [mail-token]
    logging: *logging
    deploy:
      replicas: 2
      labels: {tier: front}
      placement:
        max_replicas_per_node: 1
        preferences: [{spread: node.labels.branch}]
      resources:
        limits: {cpus: "0.5", memory: 128M}
        reservations: {memory: 32M}

  db:
    image: town/db:9
    user: "999"
    stop_grace_period: 1m30s
    networks: [shelves]
    volumes: ["loans:/var/lib/db"]
    secrets:
      - {source: db-password, target: password, uid: "999", mode: 0400}
    logging: *logging
    deploy:
      endpoint_mode: dnsrr
      placement:
        constraints: [node.labels.disk == ssd]
      restart_policy: {condition: on-failure, delay: 3s, max_attempts: 4, window: 2m}

  scanner:
    image: town/scanner:1
    volumes: ["/srv/scans:/scans:ro"]
    deploy: {mode: global}

networks:
  proxy: {external: true}
  shelves: {internal: true}

volumes:
  loans:

configs:
  opening-hours: {external: true}

secrets:
  db-password: {file: ./db-password}
  mail-token: {external: true}
