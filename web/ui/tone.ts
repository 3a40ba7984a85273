import { CircleAlert, CircleCheck, type IconNode, Info, LoaderCircle, TriangleAlert } from 'lucide';

/** The meaning of a status, which determines its color. */
export type Tone = 'ok' | 'warn' | 'bad' | 'busy' | 'neutral';

export const TONE_ICONS: Readonly<Record<Tone, IconNode>> = {
  ok: CircleCheck,
  warn: TriangleAlert,
  bad: CircleAlert,
  busy: LoaderCircle,
  neutral: Info,
};
