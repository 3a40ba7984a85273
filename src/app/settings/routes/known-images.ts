/** Facts about well-known images and ports, for the inference of upstreams. */

/**
 * - `store`: a database, cache or broker. It never serves a site.
 * - `backing`: has an HTTP API for other services. It serves a site only if it is the whole app.
 * - `tool`: an administration tool, which is rarely the main site.
 * - `proxy`: a reverse proxy or web server.
 */
type ImageRole = 'store' | 'backing' | 'tool' | 'proxy' | 'app';

const words = (text: string): string[] => text.trim().split(/\s+/);

const STORES = new Set(
  words(`postgres postgresql postgis pgvector pgvecto-rs pgautoupgrade timescaledb timescaledb-ha pgbouncer
    mysql mysql-server mariadb percona percona-server mongo mongodb ferretdb redis redismod redis-stack-server
    valkey keydb dragonfly memcached cassandra scylla azure-sql-edge zookeeper cp-zookeeper kafka cp-kafka etcd
    nats eclipse-mosquitto postfix openssh-server docker-socket-proxy watchtower`),
);

/** The `STORES` whose published ports are meant for clients outside the app. */
const PUBLIC_SERVERS = new Set(words('kafka cp-kafka nats eclipse-mosquitto postfix openssh-server'));

/** Each entry is `IMAGE:PORT`, with the port on which the image serves HTTP by default. */
const WEB_IMAGES: Record<Exclude<ImageRole, 'store'>, string> = {
  backing: `elasticsearch:9200 opensearch:9200 meilisearch:7700 typesense:8108 solr:8983 qdrant:6333
    clickhouse:8123 clickhouse-server:8123 couchdb:5984 influxdb:8086 minio:9001 rabbitmq:15672
    gotenberg:3000 tika:9998 logstash:9600 cloudflared:2000 redpanda:8082 surrealdb:8000`,
  tool: `adminer:8080 phpmyadmin:80 pgadmin4:80 mongo-express:8081 redis-commander:8081 redisinsight:5540
    mailhog:8025 mailpit:8025 mailcatcher:1080 maildev:1080 dozzle:8080`,
  proxy: `nginx:80 nginx-unprivileged:8080 nginx-proxy:80 openresty:80 caddy:80 caddy-docker-proxy:80
    traefik:80 httpd:80 varnish:80`,
  app: `actual-server:5006 adguardhome:3000 audiobookshelf:80 bookstack:80 code-server:8080 dokuwiki:8080
    drupal:80 excalidraw:80 forgejo:3000 freshrss:80 ghost:2368 gitea:3000 gitlab-ce:80 gogs:3000
    grafana:3000 grafana-oss:3000 grafana-enterprise:3000 hedgedoc:3000 home-assistant:8123 homepage:3000
    immich-server:2283 it-tools:80 jellyfin:8096 jenkins:8080 joomla:80 kanboard:80 keycloak:8080
    kibana:5601 linkding:9090 listmonk:9000 matomo:80 mattermost-team-edition:8065 mealie:9000
    mediawiki:80 memos:5230 metabase:3000 miniflux:8080 n8n:5678 navidrome:4533 nextcloud:80 nocodb:8080
    node-red:1880 odoo:8069 open-webui:8080 outline:3000 paperless-ngx:8000 photoprism:2342 pihole:80
    plex:32400 portainer-ce:9000 prestashop:80 prometheus:9090 redmine:3000 registry:5000
    rocket.chat:3000 roundcubemail:80 searxng:8080 sonarqube:9000 synapse:8008 syncthing:8384 tomcat:8080
    umami:3000 uptime-kuma:3001 vaultwarden/server:80 vikunja:3456 wallabag:80 wg-easy:51821 whoami:80 wiki:3000
    wordpress:80`,
};

export interface KnownImage {
  role: ImageRole;
  port?: number;
}

const KNOWN_WEB_IMAGES = new Map(
  Object.entries(WEB_IMAGES).flatMap(([role, entries]) =>
    words(entries).map((entry): [string, KnownImage] => {
      const [name = '', port] = entry.split(':');
      return [name, { role: role as ImageRole, port: Number(port) }];
    }),
  ),
);

/** Returns the last part of an image's repository, such as `traefik` for `docker.io/traefik:3`. */
export const imageNameOf = (image: string | null | undefined): string =>
  (image ?? '').replace(/@.*/, '').split('/').at(-1)?.replace(/:.*/, '') ?? '';

/** Whether an image is a database or the like, which only the app's own services should reach. */
export const isPrivateStore = (image: string | null | undefined): boolean =>
  describeImage(image).role === 'store' && !PUBLIC_SERVERS.has(imageNameOf(image));

/** Returns what is known about an image. An unknown image has the role `app` and no port. */
export function describeImage(image: string | null | undefined): KnownImage {
  const [, repository = '', tag = ''] = /^(.*?)(?::([^:/@]*))?(?:@.*)?$/.exec(image ?? '') ?? [];
  const parts = repository.split('/');
  const [name, fullName] = [parts.at(-1) ?? '', parts.slice(-2).join('/')];
  if (STORES.has(name) || fullName === 'mssql/server') return { role: 'store' };
  // These variants speak FastCGI, or are command-line tools.
  if (/(^|-)(fpm|cli)(-|$)/.test(tag)) return { role: 'backing' };
  const known = KNOWN_WEB_IMAGES.get(fullName) ?? KNOWN_WEB_IMAGES.get(name) ?? { role: 'app' };
  // These publishers build their images with other ports.
  if (parts.includes('bitnami') || (parts.includes('linuxserver') && name === 'code-server'))
    return { role: known.role };
  return known;
}

const DATABASE_PORTS = new Set([1433, 1521, 3306, 5432, 6379, 6432, 9042, 11211, 26257, 27017, 33060]);

/** No domain leads to these ports unless it names them. */
const NEVER_INFERRED_PORTS = new Set(
  [
    [20, 21, 22, 23, 222, 2022, 2222, 9418], // FTP, SSH, Telnet, git
    [25, 110, 143, 465, 587, 993, 995, 1025, 2525, 4190], // mail, and mail catchers
    [53, 67, 68, 139, 389, 445, 514, 636, 853, 5044], // DNS, DHCP, SMB, LDAP, logs
    [2345, 9229, 9230], // debuggers
  ].flat(),
);

const OTHER_PROTOCOL_PORTS = new Set(
  [
    [1883, 2181, 4222, 5671, 5672, 8883, 9092, 9300, 29092], // brokers and cluster traffic
    [1935, 3389, 3478, 5060, 5061, 5222, 5269, 5349, 5900, 8554], // media and remote desktops
    [4317, 5005, 35729], // gRPC, Java's debugger, live reload
    [6881, 22000, 25565], // file sharing, games
  ].flat(),
);

/** Ports from here on are mostly those of peer-to-peer and media protocols. */
const FIRST_DYNAMIC_PORT = 49_152;

export const isDatabasePort = (port: number): boolean => DATABASE_PORTS.has(port);

/** Whether a container port may be a site's port if the app publishes no other. */
export const mayBeLastResort = (port: number): boolean =>
  !isDatabasePort(port) && !NEVER_INFERRED_PORTS.has(port);

/** Whether a container port may serve HTTP, because it is not that of another protocol. */
export const mayServeHttp = (port: number): boolean =>
  port < FIRST_DYNAMIC_PORT && mayBeLastResort(port) && !OTHER_PROTOCOL_PORTS.has(port);

/** Whether a container port serves HTTPS by convention. */
export const isHttpsPort = (port: number): boolean => [443, 4443, 8443, 9443].includes(port);
