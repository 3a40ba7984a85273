import { expect, it } from 'vitest';
import { copyExampleWithCaddyfile } from '../../support/caddyfile-examples.ts';
import { checkAsTenant, dir, type Files, useCheckout } from './checkout-fixture.ts';

useCheckout();

it.each([...['guestbook', 'wordpress', 'mediawiki', 'nextcloud', 'odoo', 'gitlab']])(
  'the example %s with a CADDYFILE passes the tenant policy',
  async (name) => {
    await copyExampleWithCaddyfile(name, dir);
    const { problems, release } = await checkAsTenant({}, { ports: [2_222, 2_222] });
    expect(problems).toEqual([]);
    expect(release?.urls.length).toBeGreaterThan(0);
  },
);

/**
 * Typical compose files of well-known apps, with covey's network, volume driver and CADDYFILE
 * added.
 */
const apps: Record<string, Files> = {
  nextcloud: {
    'compose.yaml': `
x-nextcloud: &nextcloud
  image: nextcloud:31-apache
  restart: always
  volumes: [nextcloud:/var/www/html]
  environment: &environment
    MYSQL_HOST: db
    MYSQL_PASSWORD_FILE: /run/secrets/password
    REDIS_HOST: redis
  secrets: [password]
services:
  db:
    image: mariadb:11
    restart: always
    command: --transaction-isolation=READ-COMMITTED
    volumes: [db:/var/lib/mysql]
    environment: { MARIADB_RANDOM_ROOT_PASSWORD: "1", MYSQL_PASSWORD_FILE: /run/secrets/password }
    secrets: [password]
  redis:
    image: redis:7-alpine
    restart: always
    tmpfs: ["/data:size=64m"]
    security_opt: ["no-new-privileges:true"]
  app:
    <<: *nextcloud
    depends_on: [db, redis]
    environment:
      <<: *environment
      CADDYFILE: |
        https://cloud.example.com {
            reverse_proxy http://$CONTAINER:80
        }
    networks: [default, cluster_default]
  cron:
    <<: *nextcloud
    entrypoint: /cron.sh
    depends_on: [db, redis]
volumes:
  db: { driver: "anybox/buttervolume:latest", labels: { covey.replicate: 5m } }
  nextcloud: { driver: "anybox/buttervolume:latest" }
secrets:
  password: { file: ./password }
networks:
  cluster_default: { external: true }
x-covey:
  backup:
    exclude: [nextcloud/data/cache]
    before: { service: db, command: [mariadb-dump, --all-databases, --result-file=/var/lib/mysql/all.sql] }
`,
    password: 'x',
  },
  odoo: {
    'docker-compose.yml': `
version: "3.8"
services:
  web:
    build: { context: ., args: { VERSION: "18" } }
    depends_on: { db: { condition: service_healthy } }
    env_file: [.env, odoo.env]
    volumes:
      - data:/var/lib/odoo
      - ./config:/etc/odoo:ro
      - ./addons:/mnt/extra-addons:ro
    ulimits: { nofile: 65536 }
    networks: [default, cluster_default]
    environment:
      CADDYFILE: |
        https://\${SITE} {
            reverse_proxy http://$CONTAINER:8069
        }
  db:
    image: postgres:17
    shm_size: 128m
    user: postgres
    stop_grace_period: 1m
    environment: [POSTGRES_DB=postgres, POSTGRES_PASSWORD=odoo, "PGDATA=/var/lib/postgresql/data/pgdata"]
    healthcheck: { test: [CMD, pg_isready], interval: 5s }
    volumes: [db:/var/lib/postgresql/data/pgdata]
volumes:
  data: { driver: "anybox/buttervolume:latest" }
  db: { driver: "anybox/buttervolume:latest" }
networks:
  cluster_default: { external: true }
`,
    '.env': 'SITE=odoo.example.com\n',
    'odoo.env': 'HOST=db\n',
    'config/odoo.conf': '',
    'addons/x': '',
    Dockerfile: 'FROM odoo:18\n',
  },
  'a forge with its own port': {
    'compose.yaml': `
services:
  gitlab:
    image: gitlab/gitlab-ce:18.0.0-ce.0
    restart: always
    hostname: forge
    shm_size: 256m
    mem_limit: 6g
    cpus: 4
    environment:
      GITLAB_OMNIBUS_CONFIG: "external_url 'https://forge.example.com'"
      CADDYFILE: |
        https://forge.example.com {
            reverse_proxy http://$CONTAINER:80
        }
      HAPROXY: |
        forge-ssh:
          frontend: { mode: tcp, bind: ["*:20022"] }
          backends: [{ name: forge-ssh, port: 22, peer_port: 20022 }]
    volumes: [config:/etc/gitlab, logs:/var/log/gitlab, data:/var/opt/gitlab]
    networks: [cluster_default]
volumes:
  config: { driver: "anybox/buttervolume:latest" }
  logs:
  data: { driver: "anybox/buttervolume:latest" }
networks:
  cluster_default: { external: true }
`,
  },
};

it.each(Object.entries(apps))('a typical compose file for %s passes the tenant policy', async (_, files) => {
  const limits = { allowDomain: ['*.example.com'], ports: [20_000, 20_099] as [number, number], cpus: 8 };
  const { problems, release } = await checkAsTenant(files, limits);
  expect(problems).toEqual([]);
  expect(release?.domains).toHaveLength(1);
});
