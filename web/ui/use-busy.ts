import { useRef, useState } from 'preact/hooks';

/** Ignores a call while the previous one is still running, for example after a double click. */
export function useBusy(): { isBusy: boolean; runExclusive: (work: () => Promise<void>) => Promise<void> } {
  const busy = useRef(false);
  const [isBusy, setIsBusy] = useState(false);
  const runExclusive = async (work: () => Promise<void>) => {
    if (busy.current) return;
    busy.current = true;
    setIsBusy(true);
    try {
      await work();
    } finally {
      busy.current = false;
      setIsBusy(false);
    }
  };
  return { isBusy, runExclusive };
}
