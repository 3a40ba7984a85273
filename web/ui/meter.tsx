const [WARN_PERCENT, BAD_PERCENT] = [80, 95];

/** Shows how much of a resource is in use. */
export function Meter({ title, fraction, tooltip }: { title: string; fraction: number; tooltip?: string }) {
  const percent = Math.round(Math.min(1, Math.max(0, Number.isFinite(fraction) ? fraction : 0)) * 100);
  const tone = percent >= BAD_PERCENT ? 'bad' : percent >= WARN_PERCENT ? 'warn' : 'neutral';
  return (
    <div class="meter" data-tone={tone} title={tooltip}>
      <span>{title}</span>
      <progress max={100} value={percent} aria-hidden="true" />
      <span>{percent}%</span>
    </div>
  );
}
