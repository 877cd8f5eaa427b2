services:
  catalog:
    command:
    - serve
    - --title
    - Town library
    configs:
    - source: opening-hours
      target: /etc/hours.txt
    deploy:
      labels:
        tier: front
      placement:
        max_replicas_per_node: 1
        preferences:
        - spread: node.labels.branch
      replicas: 3
      resources:
        limits:
          cpus: "0.5"
          memory: "134217728"
        reservations:
          memory: "33554432"
      rollback_config:
        failure_action: continue
        parallelism: 3
      update_config:
        failure_action: rollback
        monitor: 30s
        order: start-first
        parallelism: 2
    environment:
      LATE_FEE: $$2
      LOAN_DAYS: "28"
      PUBLIC_URL: https://example.org/catalog
    healthcheck:
      interval: 5s
      retries: 2
      start_period: 20s
      test:
      - CMD
      - /catalog
      - check
    image: town/catalog:2.0
    logging:
      driver: json-file
      options:
        max-size: 5m
    networks:
      proxy: null
      shelves:
        aliases:
        - books
    ports:
    - mode: ingress
      protocol: tcp
      published: "8088"
      target: 80
    - mode: host
      protocol: udp
      published: "9125"
      target: 9125
    secrets:
    - source: mail-token
  db:
    deploy:
      endpoint_mode: dnsrr
      placement:
        constraints:
        - node.labels.disk == ssd
      restart_policy:
        condition: on-failure
        delay: 3s
        max_attempts: 4
        window: 2m0s
    image: town/db:9
    logging:
      driver: json-file
      options:
        max-size: 5m
    networks:
      shelves: null
    secrets:
    - mode: "0400"
      source: db-password
      target: password
      uid: "999"
    stop_grace_period: 1m30s
    user: "999"
    volumes:
    - source: loans
      target: /var/lib/db
      type: volume
  scanner:
    deploy:
      mode: global
    image: town/scanner:1
    volumes:
    - bind:
        create_host_path: false
      read_only: true
      source: /srv/scans
      target: /scans
      type: bind
networks:
  proxy:
    external: true
  shelves:
    internal: true
volumes:
  loans: {}
secrets:
  db-password:
    file: FOLDER/db-password
  mail-token:
    external: true
configs:
  opening-hours:
    external: true
