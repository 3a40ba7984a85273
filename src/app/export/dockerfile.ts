import { z } from 'zod';

const texts = z.array(z.string()).nullish();
const keys = z.record(z.string(), z.unknown()).nullish();
const nanoseconds = z.number().optional();

/** The `Config` of `docker image inspect`. */
export const imageConfigSchema = z.object({
  Env: texts,
  Entrypoint: texts,
  Cmd: texts,
  User: z.string().optional(),
  WorkingDir: z.string().optional(),
  StopSignal: z.string().optional(),
  ExposedPorts: keys,
  Volumes: keys,
  Healthcheck: z
    .object({
      Test: texts,
      Interval: nanoseconds,
      Timeout: nanoseconds,
      StartPeriod: nanoseconds,
      Retries: z.int().optional(),
    })
    .nullish(),
});

type ImageConfig = z.output<typeof imageConfigSchema>;

/** A Dockerfile has no syntax for a line break in a value. */
const quote = (text: string): string => `"${text.replace(/["$\\]/g, '\\$&').replace(/[\r\n]/g, ' ')}"`;

function healthcheckOf({ Healthcheck: check }: ImageConfig): string | false {
  const [kind, ...command] = check?.Test ?? [];
  if (!check || command.length === 0) return false;
  const times = Object.entries({
    interval: check.Interval,
    timeout: check.Timeout,
    'start-period': check.StartPeriod,
  });
  const options = [
    ...times.flatMap(([name, time]) => (time ? `--${name}=${Math.ceil(time / 1e6)}ms` : [])),
    ...(check.Retries ? [`--retries=${check.Retries}`] : []),
  ];
  const argv = kind === 'CMD-SHELL' ? ['/bin/sh', '-c', ...command] : command;
  return ['HEALTHCHECK', ...options, 'CMD', JSON.stringify(argv)].join(' ');
}

/** Returns a Dockerfile that makes an image from its files in `rootfs.tar`. Compose can build, but it cannot load. */
export function dockerfileOf(config: ImageConfig): string {
  const { Env, Entrypoint, Cmd, User, WorkingDir, StopSignal, ExposedPorts, Volumes } = config;
  const lines = [
    'FROM scratch',
    'ADD rootfs.tar /',
    ...(Env ?? []).map((each) =>
      each.replace(/^([^=]*)=(.*)$/s, (_, name, value) => `ENV ${quote(name)}=${quote(value)}`),
    ),
    WorkingDir && `WORKDIR ${quote(WorkingDir)}`,
    User && `USER ${quote(User)}`,
    StopSignal && `STOPSIGNAL ${quote(StopSignal)}`,
    ...Object.keys(ExposedPorts ?? {}).map((port) => `EXPOSE ${quote(port)}`),
    ...Object.keys(Volumes ?? {}).map((path) => `VOLUME ${JSON.stringify([path])}`),
    healthcheckOf(config),
    Entrypoint?.length && `ENTRYPOINT ${JSON.stringify(Entrypoint)}`,
    Cmd?.length && `CMD ${JSON.stringify(Cmd)}`,
  ];
  return `${lines.filter(Boolean).join('\n')}\n`;
}
